import { isFinalView, type JobView } from '../../../../src/api/views/views.ts';
import { formatCount } from '../../../../src/api/wording/format.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { JobState } from '../../../../src/jobs/job.ts';
import { describeEnd } from '../../../client/job-exit.ts';
import { awaitedJobs } from '../../../client/watch-waits.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { readDurationFlag } from '../../flags/flag-values.ts';
import { resolveJobId } from '../../flags/resolve-id.ts';
import { formatCounts } from '../../terminal/format-values.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { plain } from '../../terminal/plain-text.ts';
import { ProgressMeter } from '../../terminal/progress-meter.ts';
import { type ErrorReport, printReport } from '../../terminal/report-error.ts';
import { reportWaits } from '../../terminal/report-waits.ts';
import { type ActionContext, EXIT } from '../../terminal/result.ts';
import type { WAIT } from './job-commands.ts';

/** The maximum number of ids in a suggested command. If there are more, the command has a placeholder instead. */
const NAMED_MAX = 5;

/** The number of concurrent long polls. */
const POLLS = 16;

interface WaitForAllOptions {
  readonly signal: AbortSignal;
  /** When to give up, on the clock of `performance.now`. By default, there is no deadline. */
  readonly endsAt?: number;
  readonly progress: ProgressMeter;
  /** Receives each job when it ends, or its state at the timeout. */
  readonly onEnd: (job: JobView) => Promise<void>;
}

/** Prints the jobs in the order in which they were named, each as soon as it and those before it have ended. */
export const wait: Action<typeof WAIT> = async (context, { id: texts }, options) => {
  const client = connect(context, options);
  const { timeout, quiet } = options;
  const ids: string[] = [];
  for (const text of texts) ids.push(await resolveJobId(client, text));
  const endsAt = timeout === undefined ? {} : { endsAt: performance.now() + readDurationFlag('--timeout', timeout) };
  const progress = new ProgressMeter(context, { what: 'ended', total: ids.length, quiet });
  const ended = new Map<string, JobView>();
  let printed = 0;
  const printNext = async (): Promise<void> => {
    for (let job = ended.get(ids[printed] ?? ''); job !== undefined; job = ended.get(ids[printed] ?? '')) {
      printed += 1;
      progress.clear();
      await printJob(context, job);
    }
  };
  const work = async (signal: AbortSignal): Promise<number> => {
    try {
      // This first request fails at once if no node is reachable, whereas the long polls are retried for a while.
      await client.jobs.get(ids[0] ?? '', { signal });
      await waitForAll(context, client, [...new Set(ids)], {
        ...endsAt,
        signal,
        progress,
        onEnd(job) {
          ended.set(job.id, job);
          return printNext();
        },
      });
    } finally {
      progress.stop();
    }
    return [...ended.values()].every(({ state }) => state === 'succeeded') ? EXIT.done : EXIT.failed;
  };
  return untilInterrupted(context, work, (exitCode) => {
    const unfinished = ids.filter((id) => !ended.has(id));
    return printReport(context.stderr, interruptedWait(unfinished, exitCode), context.format);
  });
};

async function printJob({ print, stderr, format }: ActionContext, job: JobView): Promise<void> {
  if (isFinalView(job)) return print({ value: job, text: `${job.id} ${plain(describeEnd(job))}` });
  await print({ value: job });
  const what = `job ${job.id} is still ${job.state}`;
  await printReport(
    stderr,
    { what, code: 'timedOut', next: `quorate explain ${job.id}`, exitCode: EXIT.failed },
    format,
  );
}

/**
 * Returns the report for a wait that the user has interrupted.
 * @param unfinished the ids of the jobs that have not ended
 */
export function interruptedWait(unfinished: readonly string[], exitCode: number): ErrorReport {
  const named = unfinished.length <= NAMED_MAX ? unfinished.join(' ') : 'ID…';
  const what = `stopped waiting for ${formatCount(unfinished.length, 'job')}, which will continue`;
  return { what, code: 'interrupted', next: `quorate wait ${named}, or quorate job cancel ${named}`, exitCode };
}

/**
 * Waits until every job has ended, or until the deadline.
 * @throws the first error of a wait, which also ends the other waits
 */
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
  using _ = reportWaits(context, client, awaitedJobs(unfinished), progress);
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
