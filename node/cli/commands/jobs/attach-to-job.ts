import { isFinalView, type JobView } from '../../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { onceStarted } from '../../../../src/client/streams/once-started.ts';
import { describeEnd, exitCodeOfJob } from '../../../client/job-exit.ts';
import { untilRunning } from '../../../../src/client/until-running.ts';
import { awaitedJobs } from '../../../client/watch-waits.ts';
import { printConsoleLink } from '../../terminal/console-link.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { plain } from '../../terminal/plain-text.ts';
import { reportWaits } from '../../terminal/report-waits.ts';
import type { ActionContext } from '../../terminal/result.ts';
import { execInJob, type AttachedCommand } from './exec.ts';

/** How long the job may take to end after its command. */
const END_MS = 2_000;

/**
 * Waits until a reservation job runs, and starts its command with the streams or the terminal of this program.
 * The job ends when this program exits.
 */
export function attachToJob(
  context: ActionContext,
  client: QuorateClient,
  id: string,
  request: Pick<AttachedCommand, 'command' | 'streams' | 'resume'>,
): Promise<number> {
  printConsoleLink(context, client, `jobs/${id}`);
  // Cancelling is only a clean-up, so its failure must not replace the result of the command.
  const cancel = (): Promise<unknown> => client.jobs.cancel(id).catch(() => undefined);
  const work = async (signal: AbortSignal): Promise<number> => {
    const waits = reportWaits(context, client, awaitedJobs([id]));
    const job = await untilRunning(client, id, signal).finally(() => waits[Symbol.dispose]());
    if (isFinalView(job)) {
      await reportEnd(context, job);
      return exitCodeOfJob(job);
    }
    try {
      const jobEnded = async (): Promise<number> => {
        const job = await client.jobs.wait(id, { signal });
        if (job.exitCode === null || job.reason !== null) await reportEnd(context, job);
        return exitCodeOfJob(job);
      };
      const exitCode = await onceStarted(() => execInJob(context, client, id, { ...request, role: 'job', jobEnded }));
      const ended = await client.jobs.wait(id, { timeoutMs: END_MS, signal });
      // If the job has not ended, the command never started. The job is cancelled, because it would keep waiting.
      if (!isFinalView(ended)) await cancel();
      return exitCode;
    } catch (error) {
      // If the cluster has refused a request, the job is cancelled, because it would hold its resources unused.
      if (error instanceof ApiError) await cancel();
      throw error;
    }
  };
  return untilInterrupted(context, work, async (exitCode) => {
    await cancel();
    return exitCode;
  });
}

function reportEnd({ print }: ActionContext, job: JobView): Promise<void> {
  return print({ note: `quorate: job ${job.id} ${plain(describeEnd(job))}` });
}
