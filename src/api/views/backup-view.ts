import { z } from 'zod';
import { ONLY_RECORD_KEY } from '../../backups/backups.ts';
import { activeBackupSchedule, type ClusterState, lastBackupsOf } from '../../state/index.ts';
import { time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';

export const backupScope = z
  .enum(['full', 'state'])
  .describe('What the backup contains. `state` is a single file without content.');

const attempt = z.object({ at: time.describe('When the backup ended.'), scope: backupScope, target: z.string() });

export const backupScheduleView = z
  .object({
    cron: z.string(),
    timeZone: z.string(),
    target: z.string(),
    keep: z.int().nullable().describe('The number of backups that are kept, or null if all are kept.'),
    hasPassphrase: z.boolean().describe('Whether the backups contain secrets.'),
    hasCredentials: z
      .boolean()
      .describe('Whether the schedule has its own credentials. If not, the leader uses those of its machine.'),
    state: z
      .enum(['waiting', 'running', 'paused'])
      .describe(
        'The state of the schedule. `paused` means that the cluster was restored or recovered, and the schedule must be set again.',
      ),
    node: z.string().nullable().describe('The member that is making a backup, or null if none is running.'),
    nextAt: time.nullable().describe('When the next backup starts; null while none is planned.'),
    last: z
      .object({ at: time, id: z.string().nullable(), error: z.string().nullable() })
      .nullable()
      .describe(
        'The last result since the schedule was set, or null if there is none. If it has both `id` and `error`, only the removal of older backups failed.',
      ),
  })
  .meta({ id: 'BackupSchedule' });
export type BackupScheduleView = Wire<typeof backupScheduleView>;

export const backupsView = z
  .object({
    lastSuccess: attempt
      .extend({ id: z.string().nullable().describe('The id of the backup; null for a single file.') })
      .nullable(),
    lastFailure: attempt.extend({ error: z.string() }).nullable(),
    schedule: backupScheduleView.nullable(),
  })
  .meta({ id: 'Backups' });
export type BackupsView = Wire<typeof backupsView>;

export function toBackupsView(state: ClusterState): BackupsView {
  const { success, failure } = lastBackupsOf(state);
  return {
    lastSuccess: success === null ? null : { ...success, at: timeText(success.at) },
    lastFailure: failure === null ? null : { ...failure, at: timeText(failure.at) },
    schedule: toBackupScheduleView(state),
  };
}

export function toBackupScheduleView(state: ClusterState): BackupScheduleView | null {
  const schedule = state.backupSchedules.get(ONLY_RECORD_KEY);
  if (schedule === undefined) return null;
  const { cron, timeZone, target, keep, hasPassphrase, hasCredentials, run, dueAt, last } = schedule;
  const settings = { cron, timeZone, target, keep, hasPassphrase, hasCredentials };
  if (activeBackupSchedule(state) === null)
    return { ...settings, state: 'paused', node: null, nextAt: null, last: null };
  return {
    ...settings,
    state: run === null ? 'waiting' : 'running',
    node: run?.node ?? null,
    nextAt: run === null && dueAt !== null ? timeText(dueAt) : null,
    last: last === null ? null : { ...last, at: timeText(last.at) },
  };
}

function timeText(at: number): string {
  return new Date(at).toISOString();
}
