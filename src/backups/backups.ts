import type { NodeId } from '../base/ids.ts';
import type { Timestamp } from '../base/time.ts';
import type { StoredCredentials } from './s3-address.ts';

/** The maximum length of the recorded error of a backup. */
export const BACKUP_ERROR_LENGTH = 1000;
/** For this long after a full backup has succeeded or failed, backups without content are not recorded. */
export const COMPLETE_BACKUP_MS = 31 * 24 * 60 * 60 * 1000;
/** The tables of `LastBackups` and of `BackupSchedule` each hold a single record, which has this key. */
export const ONLY_RECORD_KEY = 'cluster';
/** The name under which the secrets of the schedule are encrypted. No real project begins with a blank. */
export const BACKUP_SECRETS_NAME = { project: ' backups', name: 'schedule' } as const;

export interface BackupAttempt {
  /** What the backup contains. `state` is a single file without content. */
  readonly scope: 'full' | 'state';
  readonly target: string;
}

export interface BackupSuccess extends BackupAttempt {
  readonly at: Timestamp;
  /** The id of the backup, or null if it is a single file. */
  readonly id: string | null;
}

export interface BackupFailure extends BackupAttempt {
  readonly at: Timestamp;
  readonly error: string;
}

/** The last successful and the last failed backup, whether manual or scheduled. */
export interface LastBackups {
  /** The cluster that made these backups. A restored or recovered cluster has another id, and thus no backup yet. */
  readonly clusterId: string;
  readonly success: BackupSuccess | null;
  readonly failure: BackupFailure | null;
}

export interface BackupSettings {
  readonly cron: string;
  readonly timeZone: string;
  readonly target: string;
  /** The number of backups to keep, or null to keep all. */
  readonly keep: number | null;
  /** `BackupSecrets` as JSON, encrypted. */
  readonly sealed: string;
  readonly hasPassphrase: boolean;
  readonly hasCredentials: boolean;
}

export interface BackupSecrets {
  readonly passphrase?: string | undefined;
  /** The credentials for S3. If they are absent, the member uses those that it finds on its machine. */
  readonly credentials?: StoredCredentials | undefined;
}

export interface BackupSchedule extends BackupSettings {
  /**
   * The cluster that set the schedule. A restored or recovered copy has another id, and must not write to the target of
   * the original.
   */
  readonly clusterId: string;
  /** The log index at which the schedule was set. */
  readonly revision: number;
  /**
   * When the next backup is due, or null if the cron expression has no more times. The time does not advance until
   * the backup has ended, so that a new leader sees that the backup is still due.
   */
  readonly dueAt: Timestamp | null;
  readonly run: ScheduledRun | null;
  /** The result of the last backup, or null until the first backup of this revision has ended. */
  readonly last: { readonly at: Timestamp; readonly id: string | null; readonly error: string | null } | null;
  /** Whether a backup of this revision was completed, so that the target must exist. */
  readonly hasBackup: boolean;
  /** How many backups in a row were not completed. */
  readonly failures: number;
}

export interface ScheduledRun {
  readonly node: NodeId;
  readonly startedAt: Timestamp;
  /** The id of the run, which the member chooses. */
  readonly id: string;
}
