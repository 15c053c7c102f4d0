import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { writeDurably } from '../../platform/fs/files.ts';
import type { RemoteAssignments } from './remote-assignments.ts';
import type { WorkerConfig } from './worker-config.ts';

/**
 * The file that records a drain. quorate-worker.service does not start while the data folder has it. It is empty, so
 * that it fits on a full disk.
 */
const DRAINED_FILE = 'drained';

/**
 * Records in the data folder whether the worker is being drained, because the cluster forgets a worker that leaves.
 * Disposing waits for pending writes.
 */
export function recordDrain(
  { assignments, logger }: { readonly assignments: RemoteAssignments; readonly logger: Logger },
  { dataDir, maxJobs }: Pick<WorkerConfig, 'dataDir' | 'maxJobs'>,
): AsyncDisposable {
  const file = join(dataDir, DRAINED_FILE);
  let recorded: boolean | undefined;
  let isOver = false;
  let writing = Promise.resolve();
  const changed = (): void => {
    const { isDraining, jobsLeft } = assignments;
    const mayBeUsedUp = jobsLeft === undefined ? maxJobs !== undefined : jobsLeft === 0;
    // Changes after disposal are ignored, because leaving removes the runner, which then no longer counts as draining.
    if (isOver) return;
    if (isDraining === recorded || (isDraining && mayBeUsedUp)) return;
    recorded = isDraining;
    writing = writing
      .then(() => (isDraining ? writeDurably(file, '', 0o600) : rm(file, { force: true })))
      .catch((err: unknown) => logger.error({ err, file }, 'the state of the drain could not be stored'));
  };
  assignments.listen({ dropped() {}, changed });
  changed();
  return {
    [Symbol.asyncDispose]() {
      isOver = true;
      return writing;
    },
  };
}
