import { isFinalView, type JobView } from '../../../../src/api/views/views.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { durationOf } from '../../flags/duration-flag.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { formatCount } from '../../../client/format.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { describeEnd } from '../../../client/job-exit.ts';
import type { ConnectionOptions, QuietOption } from '../../flags/options.ts';
import { plain } from '../../../client/plain-text.ts';
import { Progress } from '../../terminal/progress.ts';
import { errorFormat, printReport } from '../../terminal/report-error.ts';
import { waitForAll } from './wait-for-all.ts';
import { jobIdOf } from '../../flags/resolve-id.ts';

export interface WaitCommandOptions extends ConnectionOptions, QuietOption {
  readonly timeout?: string;
}

/** Prints the jobs in the order in which they were named, each as soon as it and those before it have ended. */
export async function wait(
  context: CommandContext,
  [texts]: readonly [ids: readonly string[]],
  options: WaitCommandOptions,
): Promise<number> {
  const client = connect(context, options);
  const { timeout, quiet } = options;
  const ids: string[] = [];
  for (const text of texts) ids.push(await jobIdOf(client, text));
  const endsAt = timeout === undefined ? {} : { endsAt: performance.now() + durationOf('--timeout', timeout) };
  const progress = new Progress(context, { what: 'ended', total: ids.length, ...(quiet === true ? { quiet } : {}) });
  const ended = new Map<string, JobView>();
  let printed = 0;
  const printNext = async (): Promise<void> => {
    for (let job = ended.get(ids[printed] ?? ''); job !== undefined; job = ended.get(ids[printed] ?? '')) {
      printed += 1;
      await printJob(context, options, progress, job);
    }
  };
  const work = async (signal: AbortSignal): Promise<number> => {
    try {
      // The first request fails at once if no node is reachable. The later ones are repeated for a while.
      await client.jobs.get(ids[0] ?? '', { signal });
      await waitForAll(client, [...new Set(ids)], {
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
    const left = ids.filter((id) => !ended.has(id));
    return printReport(context.stderr, leftWaiting(left, exitCode), errorFormat(options));
  });
}

async function printJob(
  { stdout, stderr }: CommandContext,
  options: WaitCommandOptions,
  progress: Progress,
  job: JobView,
): Promise<void> {
  if (options.json === true) await progress.line(stdout, JSON.stringify(job));
  else if (isFinalView(job)) await progress.line(stdout, `${job.id} ${plain(describeEnd(job))}`);
  if (isFinalView(job)) return;
  progress.clear();
  const what = `job ${job.id} is still ${job.state}`;
  await printReport(
    stderr,
    { what, code: 'timedOut', next: `quorate explain ${job.id}`, exitCode: EXIT.failed },
    errorFormat(options),
  );
}

/** Longer commands are not suggested: they contain a placeholder instead of the ids. */
const NAMED_MAX = 5;

/** @param left the ids of the jobs that have not ended; they continue without the wait */
export function leftWaiting(left: readonly string[], exitCode: number) {
  const named = left.length <= NAMED_MAX ? left.join(' ') : 'ID…';
  const what = `stopped waiting for ${formatCount(left.length, 'job')}, which go${left.length === 1 ? 'es' : ''} on`;
  return { what, code: 'interrupted', next: `quorate wait ${named}, or quorate cancel ${named}`, exitCode };
}
