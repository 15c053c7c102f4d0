import {
  type BackupAttempt,
  type BackupSchedule,
  COMPLETE_BACKUP_MS,
  type LastBackups,
  ONLY_RECORD_KEY,
} from '../../backups/backups.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import type { ClusterState } from '../tables/state.ts';

/**
 * Returns the last successful and the last failed backup of this cluster. Backups of a cluster from which it was
 * restored or recovered do not count.
 */
export function lastBackupsOf({ lastBackups, cluster }: Pick<ClusterState, 'lastBackups' | 'cluster'>): LastBackups {
  const clusterId = cluster?.clusterId ?? '';
  const known = lastBackups.get(ONLY_RECORD_KEY);
  return known?.clusterId === clusterId ? known : { clusterId, success: null, failure: null };
}

/**
 * Returns the backup schedule, or null if there is none. The schedule of a cluster from which this one was restored or
 * recovered does not count.
 */
export function activeBackupSchedule(state: Pick<ClusterState, 'backupSchedules' | 'cluster'>): BackupSchedule | null {
  const schedule = state.backupSchedules.get(ONLY_RECORD_KEY);
  return schedule !== undefined && schedule.clusterId === state.cluster?.clusterId ? schedule : null;
}

/**
 * Returns whether complete backups are scheduled or were attempted recently. In that case a backup without content must
 * not hide that the complete ones fail or have stopped.
 */
export function expectsCompleteBackups({ state, now }: ChangeSet): boolean {
  const { success, failure } = lastBackupsOf(state);
  const isRecent = [success, failure].some((last) => last?.scope === 'full' && now.at - last.at < COMPLETE_BACKUP_MS);
  return isRecent || activeBackupSchedule(state) !== null;
}

export function recordSuccess(changes: ChangeSet, { scope, target }: BackupAttempt, id: string | null): void {
  const { state, now } = changes;
  changes.put(state.lastBackups, ONLY_RECORD_KEY, {
    ...lastBackupsOf(state),
    success: { at: now.at, scope, target, id },
  });
}

export function recordFailure(changes: ChangeSet, { scope, target }: BackupAttempt, error: string): void {
  const { state, now } = changes;
  changes.put(state.lastBackups, ONLY_RECORD_KEY, {
    ...lastBackupsOf(state),
    failure: { at: now.at, scope, target, error },
  });
}
