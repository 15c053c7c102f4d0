import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { isatty } from 'node:tty';
import { errorCode } from '../../../../src/base/errors.ts';
import { exitCodeOfSignal } from '../../../client/job-exit.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { plain } from '../../terminal/plain-text.ts';
import { type ActionContext, EXIT } from '../../terminal/result.ts';

/** The exit codes with which a shell reports that it cannot run a command. */
const NOT_FOUND = 127;
const NOT_EXECUTABLE = 126;
const STANDARD_DESCRIPTORS = [0, 1, 2];

interface LocalCommandOptions {
  readonly env: CommandContext['env'];
  /** When this signal aborts, the command is sent SIGTERM. */
  readonly stop: AbortSignal;
}

/**
 * Runs a command with the streams of this program. After a signal, it still waits for the command to end, so that the
 * command can clean up.
 * @returns the command's exit code, as a shell reports it
 */
export async function runLocalCommand(
  context: ActionContext,
  [program = '', ...args]: readonly string[],
  { env, stop }: LocalCommandOptions,
): Promise<number> {
  using cleanup = new DisposableStack();
  try {
    const child = spawn(program, args, { env, stdio: 'inherit' });
    const hasTerminal = STANDARD_DESCRIPTORS.some((descriptor) => isatty(descriptor));
    cleanup.defer(
      context.onSignal((signal) => {
        // A terminal already sends SIGINT to the command. It is not forwarded then, because many programs skip their
        // clean-up after a second SIGINT.
        if (signal !== 'SIGINT' || !hasTerminal) child.kill(signal);
      }),
    );
    stop.addEventListener('abort', () => child.kill('SIGTERM'));
    await once(child, 'exit');
    return child.exitCode ?? exitCodeOfSignal(child.signalCode) ?? EXIT.failed;
  } catch (error) {
    await context.print({ note: `quorate: cannot run ${plain(program)} (${errorCode(error)})` });
    return errorCode(error) === 'ENOENT' ? NOT_FOUND : NOT_EXECUTABLE;
  }
}
