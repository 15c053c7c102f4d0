import type { JobSpec } from '../../src/api/fields/job-spec.ts';
import { isFinalView, type JobView } from '../../src/api/views/views.ts';
import { sleep } from '../../src/async/sleep.ts';
import type { QuorateClient } from '../../src/client/client.ts';

/** A job that only holds a place on a machine for the commands of a client, and ends when that client is gone. */

/** Through this pipe, the job learns whether its command still runs, and how it ended. Jobs may share TMPDIR. */
const PIPE = 'pipe="${TMPDIR:-/tmp}/quorate-$QUORATE_JOB_ID"';
/** How long the job waits for its command: its client may be gone before it started. */
const CLIENT_SECONDS = 60;
/** The exit code of a job whose client is gone: that of a process that HUP ended. */
const HUNG_UP = 129;

/** The job itself: it ends after its command, with the exit code of that. */
const JOB = `${PIPE}
mkfifo "$pipe" || exit
(sleep ${CLIENT_SECONDS}; [ -p "$pipe" ] && : >"$pipe") >/dev/null 2>&1 &
{ rm -f "$pipe"; read -r code && read -r end; } <"$pipe"
exit "\${code:-${HUNG_UP}}"`;

/** The job lives as long as the shell that runs this. That shell writes the job's exit code to descriptor 9. */
export const HOLD = `${PIPE}
until [ -p "$pipe" ]; do sleep 0.1; done
exec 9>"$pipe"`;

/** The interval of polling a job that has not started grows from the first value to the last. */
const POLL_MS = { first: 10, last: 500 };

/** Retries are disabled, because no command would attach to them. The entrypoint of an image applies to the command. */
export function holderOf({ image, ...spec }: Omit<JobSpec, 'command'>): JobSpec {
  const named = typeof image === 'string' ? { name: image } : image;
  return { retry: 'never', ...spec, ...(named && { image: { ...named, entrypoint: [] } }), command: ['sh', '-c', JOB] };
}

/** The job once it runs or is final. @param onPlaced called, maybe several times, when it has a runner */
export async function untilRunning(
  client: QuorateClient,
  id: string,
  signal: AbortSignal,
  onPlaced: () => void = () => undefined,
): Promise<JobView> {
  // Node loads its WebSocket client at the first use. That takes 70 ms, which the job needs to start anyway.
  void globalThis.WebSocket;
  for (let pauseMs = POLL_MS.first; ; pauseMs = Math.min(pauseMs * 1.2, POLL_MS.last)) {
    const job = await client.jobs.get(id, { signal });
    if (job.attempts.length > 0) onPlaced();
    if (job.state === 'running' || isFinalView(job)) return job;
    await sleep(pauseMs, { signal });
  }
}
