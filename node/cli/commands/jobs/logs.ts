import { Readable } from 'node:stream';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { awaitedGroup, awaitedJobs } from '../../../client/watch-waits.ts';
import { connect } from '../../flags/connect.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { resolveGroupId, resolveJobId } from '../../flags/resolve-id.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import type { ProgramOutput } from '../../terminal/program-output.ts';
import { plain } from '../../terminal/plain-text.ts';
import { printReport, reportError } from '../../terminal/report-error.ts';
import { reportWaits } from '../../terminal/report-waits.ts';
import { type ActionContext, EXIT } from '../../terminal/result.ts';
import type { LOGS } from './job-commands.ts';
import { expectJobOrGroup, startedJobsOfGroup } from './jobs-of-group.ts';

type LogsOptions = OptionsOf<typeof LOGS>;

interface ShowOptions extends LogsOptions {
  readonly beforeChunk?: (data: Uint8Array) => Promise<void>;
}

interface StartedJob {
  readonly id: string;
  readonly name: string | null;
}

const NEWLINE = 0x0a;

/**
 * The maximum number of jobs of a group that are followed at once. Further jobs wait for a free slot. No output is lost
 * meanwhile, because the cluster stores it.
 */
const FOLLOWED_AT_ONCE = 32;

/** Copies the job's two streams to those of this program. With --json, it prints one event per line. */
export const logs: Action<typeof LOGS> = async (context, { id: text }, options) => {
  expectJobOrGroup('logs', text, options.group);
  const client = connect(context, options);
  if (text === undefined)
    return options.follow === true
      ? followLogsOfGroup(context, client, options)
      : logsOfGroup(context, client, options);
  const id = await resolveJobId(client, text);
  using _ = options.follow === true ? reportWaits(context, client, awaitedJobs([id])) : null;
  return await untilInterrupted(
    context,
    (signal) => untilClosed(context.stdout, signal, (either) => printLog(context, client, id, options, either)),
    async (exitCode) => {
      if (options.follow !== true) return exitCode;
      const next = `quorate logs -f ${id}, quorate job cancel ${id}`;
      const report = { what: `stopped following job ${id}, which continues`, code: 'interrupted', next, exitCode };
      return printReport(context.stderr, report, context.format);
    },
  );
};

/** Prints each job's output under a heading. A log that cannot be read is reported and skipped. */
function logsOfGroup(context: ActionContext, client: QuorateClient, options: LogsOptions): Promise<number> {
  const { stdout, stderr } = context;
  const work = async (signal: AbortSignal): Promise<number> => {
    let code: number = EXIT.done;
    for (const { id, spec } of await startedJobsOfGroup(client, options.group ?? '')) {
      signal.throwIfAborted();
      await context.print({ text: jobHeading({ id, name: spec.name ?? null }) });
      try {
        await printLog(context, client, id, options, signal);
      } catch (error) {
        if (signal.aborted || !(error instanceof ApiError)) throw error;
        code = await reportError(stderr, error, { format: context.format, command: 'logs' });
      }
    }
    return code;
  };
  return untilInterrupted(
    context,
    (signal) => untilClosed(stdout, signal, work),
    async (exitCode) => exitCode,
  );
}

/** Interleaves the output of all jobs, with a heading whenever the job changes. */
async function followLogsOfGroup(context: ActionContext, client: QuorateClient, options: LogsOptions): Promise<number> {
  const { stdout, stderr } = context;
  const group = await resolveGroupId(client, options.group ?? '');
  let code: number = EXIT.done;
  let last: string | null = null;
  let lineIsOpen = false;
  const work = async (signal: AbortSignal): Promise<number> => {
    using _ = reportWaits(context, client, awaitedGroup(client, group));
    const follow = async (job: StartedJob): Promise<void> => {
      const beforeChunk = async (data: Uint8Array): Promise<void> => {
        const heading = last === job.id ? '' : `${lineIsOpen ? '\n' : ''}${jobHeading(job)}`;
        last = job.id;
        lineIsOpen = data.at(-1) !== NEWLINE;
        if (heading !== '') await context.print({ text: heading });
      };
      try {
        await printLog(context, client, job.id, { ...options, beforeChunk }, signal);
      } catch (error) {
        if (signal.aborted || !(error instanceof ApiError)) throw error;
        code = await reportError(stderr, error, { format: context.format, command: 'logs' });
      }
    };
    await Readable.from(startedJobs(client, group, signal)).forEach(follow, { concurrency: FOLLOWED_AT_ONCE, signal });
    return code;
  };
  return untilInterrupted(
    context,
    (signal) => untilClosed(stdout, signal, work),
    (exitCode) => {
      const next = `quorate logs -f --group ${group}, quorate group cancel ${group}`;
      const what = `stopped following group ${group}, whose jobs continue`;
      return printReport(stderr, { what, code: 'interrupted', next, exitCode }, context.format);
    },
  );
}

function jobHeading({ id, name }: StartedJob): string {
  return `==> ${id}${name === null ? '' : ` ${plain(name)}`} <==`;
}

/** Runs the work, and aborts it without an error when standard output is closed. */
async function untilClosed(
  stdout: ProgramOutput,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<number>,
): Promise<number> {
  const closed = new AbortController();
  const stopChecking = stdout.onClosed(() => closed.abort());
  try {
    return await work(AbortSignal.any([signal, closed.signal]));
  } catch (error) {
    if (!closed.signal.aborted) throw error;
    return EXIT.done;
  } finally {
    stopChecking();
  }
}

async function printLog(
  { stdout, stderr, format, print }: ActionContext,
  client: QuorateClient,
  id: string,
  options: ShowOptions,
  signal: AbortSignal,
): Promise<number> {
  // This first request fails at once if no node is reachable, whereas requests for the log are retried for a while.
  await client.jobs.get(id, { signal });
  const chunks = client.jobs.logs(id, {
    stream: options.stdout === true ? 'stdout' : options.stderr === true ? 'stderr' : 'both',
    follow: options.follow === true,
    ...omitUndefined({ tail: options.tail, attempt: options.attempt }),
    signal,
  });
  for await (const { data, ...event } of chunks) {
    // With --stderr, that stream goes to standard output, so that it can be piped.
    const to = event.stream === 'stderr' && options.stderr !== true ? stderr : stdout;
    // Both writes start at once, so that no chunk of another job comes between them.
    const before = options.beforeChunk?.(data);
    const written =
      format === 'json'
        ? print({ value: { ...(options.group && { job: id }), ...event, base64: data.toBase64() } })
        : to.write(data);
    await Promise.all([before, written]);
    if (event.truncated === true) {
      await print({
        note: `quorate: ${event.stream} of attempt ${event.attempt} exceeded the log limit and was truncated`,
      });
    }
    if (stdout.closed) break;
  }
  return EXIT.done;
}

/** Yields each job of the group once, in the order in which the jobs start, until the group is finished. */
async function* startedJobs(
  client: QuorateClient,
  group: string,
  signal: AbortSignal,
): AsyncGenerator<StartedJob, void> {
  const seen = new Set<string>();
  let after: string | null = null;
  for (;;) {
    const { state, index } = await client.groups.get(group, { signal });
    for (const { id, spec } of await startedJobsOfGroup(client, group)) {
      if (seen.has(id)) continue;
      seen.add(id);
      yield { id, name: spec.name ?? null };
    }
    if (state === 'finished') return;
    const events = client.events.follow({ group, kinds: ['job', 'group'], after: after ?? String(index), signal });
    for await (const item of events) {
      // Jobs may have started in the gap, so the list is read again.
      if (item.kind === 'gap') {
        after = item.gap.resumed;
        break;
      }
      const { event } = item;
      if (event.kind === 'group' && (event.group === null || event.group.state === 'finished')) return;
      if (event.kind !== 'job' || event.job === null || event.job.attempt === 0 || seen.has(event.job.id)) continue;
      seen.add(event.job.id);
      yield event.job;
    }
    signal.throwIfAborted();
  }
}
