import type { Duty } from '../../server/index.ts';
import type { BackupContext } from './backup-context.ts';
import { BackupScheduler } from './backup-scheduler.ts';

/**
 * Returns the duty that makes the scheduled backups.
 * @param thread the entry file of the thread that makes a backup
 */
export function backupDuty(context: BackupContext, thread: URL): Duty {
  const scheduler = new BackupScheduler({
    ...context,
    now: Date.now,
    async backUp(schedule, signal) {
      const { backUpInThread } = await import('./backup-thread.ts');
      return await backUpInThread(thread, context, schedule, signal);
    },
  });
  const review = (): void => scheduler.review();
  return { start: review, changed: review, roleChanged: review, stop: () => scheduler.stop() };
}
