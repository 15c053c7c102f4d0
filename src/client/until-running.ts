import { isFinalView, type JobView } from '../api/views/views.ts';
import { sleep } from '../async/sleep.ts';
import type { QuorateClient } from './client.ts';

/** The interval of polling a job that has not started grows from the first value to the last. */
const POLL_MS = { first: 10, last: 500 };

/**
 * Waits until the job runs or is final, and returns it.
 * @param onPlaced is called, possibly several times, once the job has a runner
 */
export async function untilRunning(
  client: QuorateClient,
  id: string,
  signal: AbortSignal,
  onPlaced: () => void = () => undefined,
): Promise<JobView> {
  // Node.js loads its WebSocket client at the first use, which takes 70 ms. That overlaps with the job's start here.
  Reflect.get(globalThis, 'WebSocket');
  for (let pauseMs = POLL_MS.first; ; pauseMs = Math.min(pauseMs * 1.2, POLL_MS.last)) {
    const job = await client.jobs.get(id, { signal });
    if (job.attempts.length > 0) onPlaced();
    if (job.state === 'running' || isFinalView(job)) return job;
    await sleep(pauseMs, { signal });
  }
}
