import { readFileSync } from 'node:fs';
import type { JobSpec } from '../../src/api/fields/job-spec.ts';
import { isFinalView, type JobView } from '../../src/api/views/views.ts';
import { sleep } from '../../src/async/sleep.ts';
import { shellCode } from '../../src/base/shell-code.ts';
import type { QuorateClient } from '../../src/client/client.ts';

// A held job only reserves resources on a machine for the commands of a client, and ends when that client is gone.

/**
 * Sets the path of the pipe through which the job learns whether its command still runs, and how it ended. The path
 * contains the job's id, because jobs may share TMPDIR.
 */
const PIPE = 'pipe="${TMPDIR:-/tmp}/quorate-$QUORATE_JOB_ID"';
const HELD_JOB = shellCode(readFileSync(new URL('./held-job.sh', import.meta.url), 'utf8'));
const KEEP_ALIVE = shellCode(readFileSync(new URL('./keep-alive.sh', import.meta.url), 'utf8'));

/**
 * A shell fragment for the client's command, which keeps the held job alive until that shell exits. It opens the job's
 * pipe as descriptor 9, to which the shell must write the exit code for the job.
 */
export const KEEP_ALIVE_SCRIPT = `${PIPE}\n${KEEP_ALIVE}`;

/** The interval of polling a job that has not started grows from the first value to the last. */
const POLL_MS = { first: 10, last: 500 };

/**
 * Returns the spec of a held job. Retries are off by default, because no command would attach to a retry. The
 * entrypoint of an image is cleared, because it applies to the client's command instead.
 */
export function heldJobSpec({ image, ...spec }: Omit<JobSpec, 'command'>): JobSpec {
  const named = typeof image === 'string' ? { name: image } : image;
  const command = ['sh', '-c', `${PIPE}\n${HELD_JOB}`];
  return { retry: 'never', ...spec, ...(named && { image: { ...named, entrypoint: [] } }), command };
}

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
  void globalThis.WebSocket;
  for (let pauseMs = POLL_MS.first; ; pauseMs = Math.min(pauseMs * 1.2, POLL_MS.last)) {
    const job = await client.jobs.get(id, { signal });
    if (job.attempts.length > 0) onPlaced();
    if (job.state === 'running' || isFinalView(job)) return job;
    await sleep(pauseMs, { signal });
  }
}
