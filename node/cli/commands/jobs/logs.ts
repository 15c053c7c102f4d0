import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { followGroup, type StartedJob } from './follow-group.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { expectJobOrGroup, jobsOfGroup } from './jobs-of-group.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import type { Output } from '../../terminal/output.ts';
import { plain } from '../../../client/plain-text.ts';
import { groupIdOf, jobIdOf } from '../../flags/resolve-id.ts';
import { errorFormat, printReport, reportError } from '../../terminal/report-error.ts';

export interface LogsOptions extends ConnectionOptions {
  readonly follow?: true;
  readonly stdout?: true;
  readonly stderr?: true;
  readonly tail?: number;
  readonly attempt?: number;
  readonly group?: string;
}

const NEWLINE = 0x0a;

/** The job's output as it was written, standard error to standard error; with --json an event in a line. */
export async function logs(
  context: CommandContext,
  [text]: readonly [id: string | undefined],
  options: LogsOptions,
): Promise<number> {
  expectJobOrGroup('logs', text, options.group);
  const client = connect(context, options);
  if (text === undefined)
    return options.follow === true
      ? followLogsOfGroup(context, client, options)
      : logsOfGroup(context, client, options);
  const id = await jobIdOf(client, text);
  return untilInterrupted(
    context,
    (signal) => untilClosed(context.stdout, signal, (either) => show(context, client, id, options, either)),
    async (exitCode) => {
      if (options.follow !== true) return exitCode;
      const next = `quorate logs -f ${id}, quorate cancel ${id}`;
      const report = { what: `stopped following job ${id}, which goes on`, code: 'interrupted', next, exitCode };
      return printReport(context.stderr, report, errorFormat(options));
    },
  );
}

/** Each job's output under a line with its id. What cannot be read is reported, and the others follow. */
function logsOfGroup(context: CommandContext, client: QuorateClient, options: LogsOptions): Promise<number> {
  const { stdout, stderr } = context;
  const work = async (signal: AbortSignal): Promise<number> => {
    let code: number = EXIT.done;
    for (const { id, spec } of await jobsOfGroup(client, options.group ?? '')) {
      signal.throwIfAborted();
      if (options.json !== true) await stdout.line(headingOf({ id, name: spec.name ?? null }));
      try {
        await show(context, client, id, options, signal);
      } catch (error) {
        if (signal.aborted || !(error instanceof ApiError)) throw error;
        code = await reportError(stderr, error, { format: errorFormat(options), command: 'logs' });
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

/** The output of all jobs as they write it, under a line with the id where another job continues. */
async function followLogsOfGroup(
  context: CommandContext,
  client: QuorateClient,
  options: LogsOptions,
): Promise<number> {
  const { stdout, stderr } = context;
  const group = await groupIdOf(client, options.group ?? '');
  let code: number = EXIT.done;
  let last: string | null = null;
  let lineIsOpen = false;
  const work = async (signal: AbortSignal): Promise<number> => {
    await followGroup(client, group, signal, async (job) => {
      const beforeChunk = async (data: Uint8Array): Promise<void> => {
        const heading = last === job.id ? '' : `${lineIsOpen ? '\n' : ''}${headingOf(job)}\n`;
        last = job.id;
        lineIsOpen = data.at(-1) !== NEWLINE;
        if (heading !== '' && options.json !== true) await stdout.write(heading);
      };
      try {
        await show(context, client, job.id, { ...options, beforeChunk }, signal);
      } catch (error) {
        if (signal.aborted || !(error instanceof ApiError)) throw error;
        code = await reportError(stderr, error, { format: errorFormat(options), command: 'logs' });
      }
    });
    return code;
  };
  return untilInterrupted(
    context,
    (signal) => untilClosed(stdout, signal, work),
    (exitCode) => {
      const next = `quorate logs -f --group ${group}, quorate group cancel ${group}`;
      const what = `stopped following the group ${group}, whose jobs continue`;
      return printReport(stderr, { what, code: 'interrupted', next, exitCode }, errorFormat(options));
    },
  );
}

function headingOf({ id, name }: StartedJob): string {
  return `==> ${id}${name === null ? '' : ` ${plain(name)}`} <==`;
}

/** Ends the work without an error when nobody reads the output any more. */
async function untilClosed(
  stdout: Output,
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

interface ShowOptions extends LogsOptions {
  readonly beforeChunk?: (data: Uint8Array) => Promise<void>;
}

async function show(
  { stdout, stderr }: CommandContext,
  client: QuorateClient,
  id: string,
  options: ShowOptions,
  signal: AbortSignal,
): Promise<number> {
  // The first request fails at once if no node is reachable. The later ones are repeated for a while.
  await client.jobs.get(id, { signal });
  const chunks = client.jobs.logs(id, {
    stream: options.stdout === true ? 'stdout' : options.stderr === true ? 'stderr' : 'both',
    follow: options.follow === true,
    ...(options.tail === undefined ? {} : { tail: options.tail }),
    ...(options.attempt === undefined ? {} : { attempt: options.attempt }),
    signal,
  });
  for await (const { data, ...event } of chunks) {
    // What is asked for alone goes where it can be piped on.
    const to = event.stream === 'stderr' && options.stderr !== true ? stderr : stdout;
    // Both writes start at once, so that no chunk of another job comes between them.
    const before = options.beforeChunk?.(data);
    const written =
      options.json === true
        ? stdout.json({ ...(options.group && { job: id }), ...event, base64: data.toBase64() })
        : to.write(data);
    await Promise.all([before, written]);
    if (event.truncated === true && options.json !== true) {
      await stderr.write(
        `quorate: ${event.stream} of attempt ${event.attempt} was longer than is kept; the rest of it was dropped\n`,
      );
    }
    if (stdout.closed) break;
  }
  return EXIT.done;
}
