import { BACKUP_ERROR_LENGTH, ONLY_RECORD_KEY } from '../../backups/backups.ts';
import { isBoolean, isId, isName, isNodeId, isPositive, isTime, oneOf, orNull, textUpTo } from '../../base/checks.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { activeBackupSchedule, expectsCompleteBackups, recordFailure, recordSuccess } from '../cluster/backups.ts';
import { DONE } from '../tables/change-set.ts';
import { defineLogCommand } from './definition.ts';

/**
 * Records how a backup that a client made has ended. With both an id and an error, the backup is complete, but earlier
 * ones were not removed.
 */
export const noteBackup = defineLogCommand({
  kind: 'noteBackup',
  fields: {
    scope: oneOf('full', 'state'),
    target: isName,
    id: orNull(isId),
    error: orNull(textUpTo(BACKUP_ERROR_LENGTH)),
  },
  feature: 'backups',
  scope: 'admin',
  system: 'mayNot',
  audit: ({ id }) => ({ action: 'noteBackup', kind: 'cluster', objects: id === null ? [] : [id] }),
  apply(changes, { id, error, ...attempt }) {
    if (attempt.scope === 'state' && expectsCompleteBackups(changes)) return DONE;
    if (id !== null || error === null) recordSuccess(changes, attempt, id);
    if (error !== null) recordFailure(changes, attempt, error);
    return DONE;
  },
});

/** The maximum length of the encrypted settings, which are five texts with the escapes of JSON, in base64. */
const SEALED_LENGTH = 50 * LIMITS.nameLength;

/** Replaces the backup schedule. A running backup is stopped, and the first one with these settings is due at once. */
export const setBackupSchedule = defineLogCommand({
  kind: 'setBackupSchedule',
  fields: {
    cron: textUpTo(LIMITS.cronLength),
    timeZone: isName,
    target: isName,
    keep: orNull(isPositive),
    sealed: textUpTo(SEALED_LENGTH),
    hasPassphrase: isBoolean,
    hasCredentials: isBoolean,
  },
  feature: 'backups',
  featuresOfFields: ({ target }) => [target.startsWith('s3://') && target.includes('?') && 's3Options'],
  scope: 'admin',
  system: 'mayNot',
  audit: () => ({ action: 'setBackupSchedule', kind: 'cluster', objects: [] }),
  apply(changes, { cron, timeZone, target, keep, sealed, hasPassphrase, hasCredentials }) {
    const { state, now } = changes;
    if (state.cluster === null) return refuse('wrongState', 'there is no cluster yet');
    const settings = { cron, timeZone, target, keep, sealed, hasPassphrase, hasCredentials };
    const progress = { revision: now.index, dueAt: now.at, run: null, last: null, hasBackup: false, failures: 0 };
    changes.put(state.backupSchedules, ONLY_RECORD_KEY, {
      ...settings,
      clusterId: state.cluster.clusterId,
      ...progress,
    });
    return DONE;
  },
});

export const deleteBackupSchedule = defineLogCommand({
  kind: 'deleteBackupSchedule',
  fields: {},
  feature: 'backups',
  scope: 'admin',
  system: 'mayNot',
  audit: () => ({ action: 'deleteBackupSchedule', kind: 'cluster', objects: [] }),
  apply(changes) {
    const { backupSchedules } = changes.state;
    if (!backupSchedules.has(ONLY_RECORD_KEY)) return refuse('notFound', 'the cluster has no schedule for backups');
    changes.put(backupSchedules, ONLY_RECORD_KEY, null);
    return DONE;
  },
});

/** Records that the leader begins a scheduled backup. No other one can be started until it has ended. */
export const startBackup = defineLogCommand({
  kind: 'startBackup',
  fields: { revision: isPositive, dueAt: isTime, run: isId, node: isNodeId },
  feature: 'backups',
  scope: null,
  system: 'may',
  apply(changes, { revision, dueAt, run, node }) {
    const { state, now } = changes;
    const schedule = activeBackupSchedule(state);
    if (schedule?.revision !== revision || schedule.dueAt !== dueAt || schedule.run !== null)
      return refuse('wrongState', 'the schedule for backups has changed');
    changes.put(state.backupSchedules, ONLY_RECORD_KEY, { ...schedule, run: { id: run, node, startedAt: now.at } });
    return DONE;
  },
});

/**
 * Records the end of a scheduled backup. The leader also proposes this for a backup that its predecessor started. `id`
 * and `error` are as in `noteBackup`.
 */
export const endBackup = defineLogCommand({
  kind: 'endBackup',
  fields: { run: isId, id: orNull(isId), error: orNull(textUpTo(BACKUP_ERROR_LENGTH)), dueAt: orNull(isTime) },
  feature: 'backups',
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
    changes.put(state.backupSchedules, ONLY_RECORD_KEY, { ...schedule, dueAt, run: null, last, hasBackup, failures });
    return DONE;
  },
});
