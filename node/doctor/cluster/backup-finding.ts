import type { BackupScheduleView, BackupsView } from '../../../src/api/backups/backup-view.ts';
import { formatDuration } from '../../client/format.ts';
import { type Finding, ok, problem, repair, skipped, warning, word } from '../report/finding.ts';

/** A weekly schedule stays below it. */
const OLD_MS = 8 * 24 * 60 * 60 * 1000;

export function backupFinding(backups: BackupsView | undefined, now: number): Finding {
  if (backups === undefined) return skipped('backup', 'the cluster records backups only from level 3 on');
  const { lastSuccess, lastFailure, schedule } = backups;
  const ago = (at: string): string => `${formatDuration(now - Date.parse(at))} ago`;
  const setSchedule = repair('let the cluster make complete backups', scheduleCommand(schedule));
  // A later backup by hand does not repair the schedule.
  if (typeof schedule?.last?.error === 'string') {
    const { id, at, error } = schedule.last;
    const detail = `the scheduled backup to ${schedule.target} ${id === null ? 'failed' : 'had an error'} ${ago(at)}: ${error}`;
    return problem('backup', detail, {
      ...setSchedule,
      how: 'remove the cause, or correct the target or its credentials',
    });
  }
  if (lastFailure !== null && (lastSuccess === null || lastFailure.at >= lastSuccess.at)) {
    const { at, scope, target, error } = lastFailure;
    const again = `quorate backup ${scope === 'full' ? '--full ' : ''}${word(target)}`;
    const detail = `the backup to ${target} ${at === lastSuccess?.at ? 'had an error' : 'failed'} ${ago(at)}: ${error}`;
    return problem('backup', detail, repair('remove the cause, and make it again', again));
  }
  if (schedule?.state === 'paused') {
    return warning('backup', 'the schedule is paused, because the cluster was restored or recovered', setSchedule);
  }
  if (lastSuccess === null) {
    const first = repair('make the first one now', 'quorate backup --full TARGET');
    return warning('backup', 'no backup of this cluster is recorded', schedule === null ? setSchedule : first);
  }
  const last = `the last backup was made ${ago(lastSuccess.at)}, to ${lastSuccess.target}`;
  if (now - Date.parse(lastSuccess.at) > OLD_MS) return warning('backup', last, setSchedule);
  if (lastSuccess.scope === 'state' && schedule === null) {
    return warning('backup', `${last}, and has no images, caches, logs or outputs`, setSchedule);
  }
  return ok('backup', last);
}

/** Repeats all settings of an existing schedule, because the command replaces them. */
function scheduleCommand(schedule: BackupScheduleView | null): string {
  if (schedule === null) return 'quorate backup schedule set TARGET --cron @daily --keep 7 --passphrase-file FILE';
  const { target, cron, timeZone, keep, hasPassphrase, hasCredentials } = schedule;
  return [
    `quorate backup schedule set ${word(target)} --cron ${word(cron)} --time-zone ${word(timeZone)}`,
    ...(keep === null ? [] : [`--keep ${keep}`]),
    ...(hasPassphrase ? ['--passphrase-file FILE'] : []),
    ...(target.startsWith('s3:') && !hasCredentials ? ['--member-credentials'] : []),
  ].join(' ');
}
