import { spawnSync } from 'node:child_process';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { ExecEnd, ExecSession, TerminalSize } from '../../../../src/client/streams/exec-in-job.ts';
import { UnreachableError } from '../../../../src/client/http/client-error.ts';
import type { CommandContext, Input } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { exitCodeOfSignal } from '../../../client/job-exit.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import type { Output } from '../../terminal/output.ts';
import { errorFormat, printReport } from '../../terminal/report-error.ts';
import { jobIdOf } from '../../flags/resolve-id.ts';

export interface ExecFlags extends ConnectionOptions {
  readonly interactive?: true;
  readonly tty?: boolean;
}

/** Prefers bash, which not every image has. */
const SHELL = ['sh', '-c', 'if command -v bash >/dev/null; then exec bash; else exec sh; fi'];
/** What a node accepts. */
const TERMINAL_TYPE = /^[\w.+-]{1,64}$/;
/** For a terminal that is wanted where there is none, or one that does not know its size, such as a serial line. */
const USUAL_SIZE = { columns: 80, rows: 24 };

export async function exec(
  context: CommandContext,
  [job, command]: readonly [job: string, command: readonly string[]],
  { tty, interactive, ...options }: ExecFlags,
): Promise<number> {
  const client = connect(context, options);
  const streams = streamsOf(context, { tty, interactive });
  return useInJob(context, client, await jobIdOf(client, job), { command, streams, options });
}

export async function shell(
  context: CommandContext,
  [job]: readonly [job: string],
  options: ConnectionOptions,
): Promise<number> {
  const client = connect(context, options);
  const streams = streamsOf(context, { interactive: true });
  return useInJob(context, client, await jobIdOf(client, job), { command: SHELL, streams, options });
}

/** A terminal for the command by default if this program has one. */
export function streamsOf(
  { stdin, stdout }: Pick<CommandContext, 'stdin' | 'stdout'>,
  { tty, interactive }: { readonly tty?: boolean | undefined; readonly interactive?: true | undefined },
): Streams {
  const terminal = (tty ?? (stdin.isTTY === true && stdout.isTerminal)) ? 'wanted' : 'none';
  return { terminal, input: interactive === true || terminal === 'wanted' ? 'passed' : 'empty' };
}

/** What a command gets of this program. */
export interface Streams {
  readonly terminal: 'wanted' | 'none';
  readonly input: 'passed' | 'empty';
}

interface Wanted {
  readonly command: readonly string[];
  readonly streams: Streams;
  readonly options: ConnectionOptions;
  readonly role?: 'job';
  /**
   * Returns the exit code once the job has ended before the end of the command was seen. Left out: that of the command,
   * with a message.
   */
  readonly jobEnded?: () => Promise<number>;
}

/** Runs a command in a running job with the streams of this program, and returns its exit code. */
export async function useInJob(
  context: CommandContext,
  client: { readonly jobs: Pick<QuorateClient['jobs'], 'exec'> },
  id: string,
  { command, streams: { terminal, input }, options, role, jobEnded }: Wanted,
): Promise<number> {
  const size = (): TerminalSize => sizeOf(context.stdout);
  const type = context.env['TERM'] ?? '';
  const wanted = { ...size(), ...(TERMINAL_TYPE.test(type) && { type }) };
  const work = async (signal: AbortSignal): Promise<number> => {
    const session = await client.jobs.exec(id, {
      command,
      signal,
      ...(terminal === 'wanted' && { terminal: wanted }),
      ...(role !== undefined && { role }),
    });
    const giveBack = terminal === 'wanted' ? useTerminal(context, () => session.resize(size())) : () => undefined;
    const stopInput = input === 'passed' ? passInput(context.stdin, session) : () => undefined;
    if (input === 'empty') session.endInput();
    try {
      const end = await showOutput(context, session);
      giveBack();
      const exitCode = end.exitCode ?? exitCodeOfSignal(end.signal) ?? EXIT.failed;
      if (end.jobEnded !== true) return exitCode;
      if (jobEnded !== undefined) return await jobEnded();
      await context.stderr.line(`quorate: job ${id} has ended, and this command with it`);
      return exitCode;
    } catch (error) {
      giveBack();
      signal.throwIfAborted();
      if (!(error instanceof UnreachableError)) throw error;
      const what = 'the connection to the job was lost, which ends the command';
      const next = `quorate status ${id}, then start it again`;
      const report = { exitCode: EXIT.unreachable, what, code: error.code, next };
      return await printReport(context.stderr, report, errorFormat(options));
    } finally {
      stopInput();
      session.close();
    }
  };
  return untilInterrupted(context, work, async (exitCode) => exitCode);
}

function sizeOf({ columns, rows }: Pick<Output, 'columns' | 'rows'>): TerminalSize {
  if (columns === null || rows === null || columns === 0 || rows === 0) return USUAL_SIZE;
  return { columns, rows };
}

/** How a program ends that writes to a pipe without a reader. */
const NO_READER: ExecEnd = { exitCode: null, signal: 'SIGPIPE' };

/** Ends the command when nobody reads its output any more, unless it writes none. */
async function showOutput({ stdout, stderr }: CommandContext, session: ExecSession): Promise<ExecEnd> {
  let hasWritten = false;
  const stopChecking = stdout.onClosed(() => hasWritten && session.close());
  try {
    for (;;) {
      const { done, value } = await session.output.next();
      if (done === true) return value;
      await (value.stream === 'stdout' ? stdout : stderr).write(value.data);
      hasWritten ||= value.stream === 'stdout';
      if (hasWritten && stdout.closed) return NO_READER;
    }
  } catch (error) {
    if (hasWritten && stdout.closed) return NO_READER;
    throw error;
  } finally {
    stopChecking();
  }
}

/** Passes on each key as it is pressed. Returns what gives the terminal back as it was; it is also done at the end. */
function useTerminal({ stdin, stdout, onExit }: CommandContext, onResize: () => void): () => void {
  const leaveRaw = (): void => void (stdin.isTTY === true && stdin.setRawMode?.(false));
  const undo = [stdout.onResize(onResize), onExit(leaveRaw), leaveRaw];
  if (stdin.isTTY === true) {
    stdin.setRawMode?.(true);
    // Node.js lets the terminal still turn each line feed into two characters, which programs such as editors do not expect.
    spawnSync('stty', ['-opost'], { stdio: ['inherit', 'ignore', 'ignore'] });
  }
  return () => undo.splice(0).forEach((step) => step());
}

/** Returns what stops it. */
function passInput(stdin: Input, session: ExecSession): () => void {
  const pass = (data: Buffer): void => {
    stdin.pause();
    void session.write(data).then(() => isPassing && stdin.resume());
  };
  const end = (): void => session.endInput();
  let isPassing = true;
  stdin.on('data', pass).once('end', end);
  return () => {
    isPassing = false;
    stdin.off('data', pass).off('end', end).pause();
  };
}
