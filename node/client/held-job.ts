import type { JobSpec } from '../../src/api/fields/job-spec.ts';
import { isFinalView, type JobView } from '../../src/api/views/views.ts';
import { sleep } from '../../src/async/sleep.ts';
import type { QuorateClient } from '../../src/client/client.ts';

// A held job only reserves resources on a machine for the commands of a client, and ends when that client is gone.

/**
 * Sets the path of the pipe through which the job learns whether its command still runs, and how it ended. The path
 * contains the job's id, because jobs may share TMPDIR.
 */
const PIPE = 'pipe="${TMPDIR:-/tmp}/quorate-$QUORATE_JOB_ID"';
/** How long the job waits for its command to start. The client may be gone before it has started one. */
const CLIENT_SECONDS = 60;
/** The exit code of a job whose client is gone, which is that of a process ended by SIGHUP. */
const HUNG_UP = 129;

/** The script of the job itself. It ends after the client's command, with that command's exit code. */
const JOB = `${PIPE}
mkfifo "$pipe" || exit
(sleep ${CLIENT_SECONDS}; [ -p "$pipe" ] && : >"$pipe") >/dev/null 2>&1 &
{ rm -f "$pipe"; read -r code && read -r end; } <"$pipe"
exit "\${code:-${HUNG_UP}}"`;

/**
 * A shell fragment for the client's command, which keeps the held job alive until that shell exits. It opens the job's
 * pipe as descriptor 9, to which the shell must write the exit code for the job.
 */
export const KEEP_ALIVE_SCRIPT = `${PIPE}
until [ -p "$pipe" ]; do sleep 0.1; done
exec 9>"$pipe"`;

/** The interval of polling a job that has not started grows from the first value to the last. */
const POLL_MS = { first: 10, last: 500 };

/**
 * Returns the spec of a held job. Retries are off by default, because no command would attach to a retry. The
 * entrypoint of an image is cleared, because it applies to the client's command instead.
 */
export function heldJobSpec({ image, ...spec }: Omit<JobSpec, 'command'>): JobSpec {
  const named = typeof image === 'string' ? { name: image } : image;
  return { retry: 'never', ...spec, ...(named && { image: { ...named, entrypoint: [] } }), command: ['sh', '-c', JOB] };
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
