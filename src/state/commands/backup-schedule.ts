import { BACKUP_ERROR_LENGTH, type BackupSettings, ONLY } from '../../backups/backups.ts';
import type { NodeId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import { isId, isName, isPositive, isTime, oneOf, orNull, textOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { activeBackupSchedule, recordFailure, recordSuccess } from '../cluster/backups.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Replaces the schedule. A running backup is stopped, and the first one with these settings is due at once. */
export interface SetBackupScheduleCommand extends BackupSettings {
  readonly kind: 'setBackupSchedule';
}

export interface DeleteBackupScheduleCommand {
  readonly kind: 'deleteBackupSchedule';
}

/** From the leader, before it makes a backup. Only one can be started until it has ended. */
export interface StartBackupCommand {
  readonly kind: 'startBackup';
  readonly revision: number;
  readonly dueAt: Timestamp;
  readonly run: string;
  readonly node: NodeId;
}

/** From the leader, also for a backup that its predecessor had started. `id` and `error` are as in `noteBackup`. */
export interface EndBackupCommand {
  readonly kind: 'endBackup';
  readonly run: string;
  readonly id: string | null;
  readonly error: string | null;
  readonly dueAt: Timestamp | null;
}

/** Five texts, with the escapes of JSON, in base64. */
const SEALED_LENGTH = 50 * LIMITS.nameLength;

export const setBackupSchedule: CommandDefinition<SetBackupScheduleCommand> = {
  kind: 'setBackupSchedule',
  feature: 'backups',
  featuresOfFields: ({ target }) => [target.startsWith('s3://') && target.includes('?') && 's3Options'],
  isValid: fieldsOf<SetBackupScheduleCommand>({
    cron: textOf(LIMITS.cronLength),
    timeZone: isName,
    target: isName,
    keep: orNull(isPositive),
    sealed: textOf(SEALED_LENGTH),
    hasPassphrase: oneOf(true, false),
    hasCredentials: oneOf(true, false),
  }),
  scope: 'admin',
  system: 'mayNot',
  audit: () => ({ action: 'setBackupSchedule', kind: 'cluster', objects: [] }),
  apply(changes, { cron, timeZone, target, keep, sealed, hasPassphrase, hasCredentials }) {
    const { state, now } = changes;
    if (state.cluster === null) return refuse('wrongState', 'there is no cluster yet');
    const settings = { cron, timeZone, target, keep, sealed, hasPassphrase, hasCredentials };
    const progress = { revision: now.index, dueAt: now.at, run: null, last: null, hasBackup: false, failures: 0 };
    changes.put(state.backupSchedules, ONLY, { ...settings, clusterId: state.cluster.clusterId, ...progress });
    return DONE;
  },
};

export const deleteBackupSchedule: CommandDefinition<DeleteBackupScheduleCommand> = {
  kind: 'deleteBackupSchedule',
  feature: 'backups',
  isValid: fieldsOf<DeleteBackupScheduleCommand>({}),
  scope: 'admin',
  system: 'mayNot',
  audit: () => ({ action: 'deleteBackupSchedule', kind: 'cluster', objects: [] }),
  apply(changes) {
    const { backupSchedules } = changes.state;
    if (!backupSchedules.has(ONLY)) return refuse('notFound', 'the cluster has no schedule for backups');
    changes.put(backupSchedules, ONLY, null);
    return DONE;
  },
};

export const startBackup: CommandDefinition<StartBackupCommand> = {
  kind: 'startBackup',
  feature: 'backups',
  isValid: fieldsOf<StartBackupCommand>({ revision: isPositive, dueAt: isTime, run: isId, node: isId }),
  scope: null,
  system: 'may',
  apply(changes, { revision, dueAt, run, node }) {
    const { state, now } = changes;
    const schedule = activeBackupSchedule(state);
    if (schedule?.revision !== revision || schedule.dueAt !== dueAt || schedule.run !== null)
      return refuse('wrongState', 'the schedule for backups has changed');
    changes.put(state.backupSchedules, ONLY, { ...schedule, run: { id: run, node, startedAt: now.at } });
    return DONE;
  },
};

export const endBackup: CommandDefinition<EndBackupCommand> = {
  kind: 'endBackup',
  feature: 'backups',
  isValid: fieldsOf<EndBackupCommand>({
    run: isId,
    id: orNull(isId),
    error: orNull(textOf(BACKUP_ERROR_LENGTH)),
    dueAt: orNull(isTime),
  }),
  scope: null,
  system: 'may',
  apply(changes, { run, id, error, dueAt }) {
    const { state, now } = changes;
    const schedule = activeBackupSchedule(state);
    if (schedule?.run?.id !== run) return refuse('wrongState', 'this backup has already ended');
    const attempt = { scope: 'full', target: schedule.target } as const;
    if (id !== null) recordSuccess(changes, attempt, id);
    if (error !== null) recordFailure(changes, attempt, error);
    const failures = id === null ? schedule.failures + 1 : 0;
    const last = { at: now.at, id, error };
    const hasBackup = schedule.hasBackup || id !== null;
    changes.put(state.backupSchedules, ONLY, { ...schedule, dueAt, run: null, last, hasBackup, failures });
    return DONE;
  },
};
