import type { JobView } from '../../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { JobState } from '../../../../src/jobs/job.ts';
import { formatCounts } from '../../terminal/format-values.ts';
import type { Progress } from '../../terminal/progress.ts';
import { awaitedJobs } from '../../../client/watch-waits.ts';
import { reportWaits } from '../../terminal/report-waits.ts';
import type { ActionContext } from '../../terminal/result.ts';

/** The number of concurrent long polls. */
const POLLS = 16;

export interface WaitForAllOptions {
  readonly signal: AbortSignal;
  /** When to give up, on the clock of `performance.now`; by default never. */
  readonly endsAt?: number;
  readonly progress: Progress;
  /** Receives each job when it ends, or its state at the timeout. */
  readonly onEnd: (job: JobView) => Promise<void>;
}

/** Waits until every job has ended, or until the timeout. @throws the first error; the other waits end with it */
export async function waitForAll(
  context: ActionContext,
  client: QuorateClient,
  ids: readonly string[],
  { signal, endsAt, progress, onEnd }: WaitForAllOptions,
): Promise<void> {
  const finished = new AbortController();
  const counts: Partial<Record<JobState, number>> = {};
  let ended = 0;
  const remaining = ids.values();
  const unfinished = new Set(ids);
  using _ = reportWaits(context, client, awaitedJobs(unfinished), { progress, endsAt });
  async function poll(): Promise<void> {
    for (const id of remaining) {
      const timeout = endsAt === undefined ? {} : { timeoutMs: Math.max(0, endsAt - performance.now()) };
      const job = await client.jobs.wait(id, { ...timeout, signal: AbortSignal.any([signal, finished.signal]) });
      unfinished.delete(id);
      ended += 1;
      counts[job.state] = (counts[job.state] ?? 0) + 1;
      progress.set(ended, { detail: formatCounts(counts) });
      await onEnd(job);
    }
  }
  try {
    await Promise.all(Array.from({ length: Math.min(POLLS, ids.length) }, poll));
  } finally {
    finished.abort();
  }
}
