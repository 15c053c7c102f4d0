import type { BackupScheduleView, BackupsView } from '../../../../src/api/views/backup-view.ts';
import { formatAge } from '../../terminal/format-values.ts';
import { plain } from '../../terminal/plain-text.ts';

type Field = readonly [string, string];

/** Returns the lines about backups in `cluster status`. A failure is shown until a later backup has succeeded. */
export function backupFields({ lastSuccess, lastFailure, schedule }: BackupsView): readonly Field[] {
  const scope = lastSuccess?.scope === 'state' ? ' (without content)' : '';
  const last = lastSuccess === null ? 'none' : `${ageOf(lastSuccess.at)} to ${plain(lastSuccess.target)}${scope}`;
  const fields: Field[] = [['last backup', last]];
  if (lastFailure !== null && lastFailure.at >= (lastSuccess?.at ?? ''))
    fields.push(['failed backup', `${ageOf(lastFailure.at)}: ${plain(lastFailure.error)}`]);
  if (schedule !== null) fields.push(['next backup', nextBackupText(schedule)]);
  return fields;
}

export function nextBackupText({ state, node, nextAt, target, last }: BackupScheduleView): string {
  if (state === 'paused') return 'none: after a restore or recovery, run quorate backup schedule set again';
  const when = state === 'running' ? `running at ${node}` : nextAt;
  if (when === null) return 'none: the cron expression has no further times';
  return `${when}, to ${plain(target)}${last?.id === null ? '; the last attempt failed' : ''}`;
}

function ageOf(at: string): string {
  return formatAge(Date.now() - Date.parse(at));
}
