import { spawnSync } from 'node:child_process';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { UnreachableError } from '../../../../src/client/http/client-error.ts';
import type { ExecEnd, ExecSession, TerminalSize } from '../../../../src/client/streams/exec-in-job.ts';
import { exitCodeOfSignal } from '../../../client/job-exit.ts';
import { connect } from '../../flags/connect.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { resolveJobId } from '../../flags/resolve-id.ts';
import type { CommandContext, ProgramInput } from '../../terminal/command-context.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import type { ProgramOutput } from '../../terminal/program-output.ts';
import { printReport } from '../../terminal/report-error.ts';
import { type ActionContext, EXIT } from '../../terminal/result.ts';
import type { EXEC, SHELL } from './job-commands.ts';

/** The command that `quorate shell` runs. It prefers bash, and falls back to sh in images without bash. */
const SHELL_COMMAND = ['sh', '-c', 'if command -v bash >/dev/null; then exec bash; else exec sh; fi'];
/** The values of TERM that a node accepts. */
const TERMINAL_TYPE = /^[\w.+-]{1,64}$/;
/** The size for `--tty` if there is no terminal, or if the terminal does not know its size, as on a serial line. */
const DEFAULT_SIZE = { columns: 80, rows: 24 };

export const exec: Action<typeof EXEC> = async (context, { id, command }, options) => {
  const client = connect(context, options);
  return execInJob(context, client, await resolveJobId(client, id), { command, streams: streamsOf(context, options) });
};

export const shell: Action<typeof SHELL> = async (context, { id }, options) => {
  const client = connect(context, options);
  const streams = streamsOf(context, { interactive: true });
  return execInJob(context, client, await resolveJobId(client, id), { command: SHELL_COMMAND, streams });
};

/** Decides how to attach the command. By default, the command gets a terminal if this program has one. */
export function streamsOf(
  { stdin, stdout }: Pick<CommandContext, 'stdin' | 'stdout'>,
  { tty, interactive }: Pick<OptionsOf<typeof EXEC>, 'tty' | 'interactive'>,
): ExecStreams {
  const terminal = (tty ?? (stdin.isTTY === true && stdout.isTerminal)) ? 'allocated' : 'none';
  return { terminal, input: interactive === true || terminal === 'allocated' ? 'forwarded' : 'empty' };
}

/** How a command in a job is attached to this program. */
export interface ExecStreams {
  readonly terminal: 'allocated' | 'none';
  readonly input: 'forwarded' | 'empty';
}

export interface AttachedCommand {
  readonly command: readonly string[];
  readonly streams: ExecStreams;
  readonly role?: 'job';
  /** See `ExecOptions.resume`. */
  readonly resume?: boolean | undefined;
  /**
   * Returns the exit code if the job ends before the end of the command is seen. By default, a message is printed and
   * the command fails.
   */
  readonly jobEnded?: () => Promise<number>;
}

/** Runs a command in a running job with the streams of this program, and returns its exit code. */
export async function execInJob(
  context: ActionContext,
  client: { readonly jobs: Pick<QuorateClient['jobs'], 'exec'> },
  id: string,
  { command, streams: { terminal, input }, role, resume, jobEnded }: AttachedCommand,
): Promise<number> {
  const size = (): TerminalSize => sizeOf(context.stdout);
  const type = context.env['TERM'] ?? '';
  const settings = { ...size(), ...(TERMINAL_TYPE.test(type) && { type }) };
  const work = async (signal: AbortSignal): Promise<number> => {
    const session = await client.jobs.exec(id, {
      command,
      signal,
      resume,
      ...(terminal === 'allocated' && { terminal: settings }),
      ...(role !== undefined && { role }),
    });
    const restoreTerminal =
      terminal === 'allocated' ? enterRawMode(context, () => session.resize(size())) : () => undefined;
    const stopInput = input === 'forwarded' ? forwardInput(context.stdin, session) : () => undefined;
    if (input === 'empty') session.endInput();
    try {
      const end = await showOutput(context, session);
      restoreTerminal();
      const exitCode = end.exitCode ?? exitCodeOfSignal(end.signal) ?? EXIT.failed;
      if (end.jobEnded !== true) return exitCode;
      if (jobEnded !== undefined) return await jobEnded();
      await context.print({ note: `quorate: job ${id} has ended, which also ended this command` });
      // Machines before version 0.4 report 0 for a command that has handled TERM, so 0 is turned into a failure.
      return exitCode === 0 ? EXIT.failed : exitCode;
    } catch (error) {
      restoreTerminal();
      signal.throwIfAborted();
      if (!(error instanceof UnreachableError)) throw error;
      const what = 'the connection to the job was lost, which ends the command';
      const next = `quorate job show ${id}, then start it again`;
      const report = { exitCode: EXIT.unreachable, what, code: error.code, next };
      return await printReport(context.stderr, report, context.format);
    } finally {
      stopInput();
      session.close();
    }
  };
  return untilInterrupted(context, work, async (exitCode) => exitCode);
}

function sizeOf({ columns, rows }: Pick<ProgramOutput, 'columns' | 'rows'>): TerminalSize {
  if (columns === null || rows === null || columns === 0 || rows === 0) return DEFAULT_SIZE;
  return { columns, rows };
}

/** The result that is reported if standard output is closed: SIGPIPE, as for a local program. */
const NO_READER: ExecEnd = { exitCode: null, signal: 'SIGPIPE' };

/**
 * Copies the output of the command to the streams of this program, and returns how the command ended. If standard
 * output is closed, the command is ended, unless it has written nothing there.
 */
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

/**
 * Puts the terminal into raw mode, in which each key is read as it is pressed. Returns a function that restores the
 * terminal. The terminal is also restored when the process exits.
 */
function enterRawMode({ stdin, stdout, onExit }: CommandContext, onResize: () => void): () => void {
  const leaveRaw = (): void => {
    if (stdin.isTTY === true) stdin.setRawMode?.(false);
  };
  const undo = [stdout.onResize(onResize), onExit(leaveRaw), leaveRaw];
  if (stdin.isTTY === true) {
    stdin.setRawMode?.(true);
    // In the raw mode of Node.js, the terminal still turns LF into CRLF. Programs such as editors do not expect that,
    // so output processing is turned off too.
    spawnSync('stty', ['-opost'], { stdio: ['inherit', 'ignore', 'ignore'] });
  }
  return () => undo.splice(0).forEach((step) => step());
}

/** Forwards standard input to the command, and returns a function that stops the forwarding. */
function forwardInput(stdin: ProgramInput, session: ExecSession): () => void {
  const forward = (data: Buffer): void => {
    stdin.pause();
    void session.write(data).then(() => isForwarding && stdin.resume());
  };
  const end = (): void => session.endInput();
  let isForwarding = true;
  stdin.on('data', forward).once('end', end);
  return () => {
    isForwarding = false;
    stdin.off('data', forward).off('end', end).pause();
  };
}
