import { exitCodeOfSignal } from '../../client/job-exit.ts';
import type { CommandContext, StopSignal } from './command-context.ts';
import { EXIT } from './result.ts';

/**
 * Runs work that can be interrupted at any time. The first signal aborts the work, after which `onInterrupted` is
 * called. A second signal ends the program at once.
 * @param onInterrupted reports what continues and how to follow it. It receives the exit code of the signal, and
 * returns the exit code of the program.
 */
export async function untilInterrupted(
  context: CommandContext,
  work: (signal: AbortSignal) => Promise<number>,
  onInterrupted: (exitCode: number) => Promise<number>,
): Promise<number> {
  const controller = new AbortController();
  const interrupted: { by: StopSignal | null } = { by: null };
  const stopListening = context.onSignal((signal) => {
    if (interrupted.by !== null) process.exit(interruptExitCode(signal));
    interrupted.by = signal;
    controller.abort(new DOMException('interrupted', 'AbortError'));
  });
  try {
    const code = await work(controller.signal);
    if (interrupted.by === null) return code;
  } catch (error) {
    if (interrupted.by === null) throw error;
  } finally {
    stopListening();
  }
  return onInterrupted(interruptExitCode(interrupted.by));
}

/** The user interrupted the command, and its partial work was undone. */
export class Interrupted extends Error {
  readonly exitCode: number;

  constructor(message: string, signal: StopSignal) {
    super(message);
    this.exitCode = interruptExitCode(signal);
  }
}

/**
 * Runs work that undoes itself when it is aborted. The first signal aborts the work, and a second one ends the program
 * at once.
 * @param message the message of the error that is thrown after an interrupt
 * @throws Interrupted; what the work throws
 */
export async function undoneByInterrupt<Result>(
  context: Pick<CommandContext, 'onSignal'>,
  message: string,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController();
  const stopListening = context.onSignal((signal) => {
    if (controller.signal.aborted) process.exit(interruptExitCode(signal));
    controller.abort(new Interrupted(message, signal));
  });
  try {
    return await work(controller.signal);
  } catch (error) {
    controller.signal.throwIfAborted();
    throw error;
  } finally {
    stopListening();
  }
}

/** Returns the exit code that a shell reports for a process that this signal has ended. */
export function interruptExitCode(signal: StopSignal | 'SIGPIPE'): number {
  return exitCodeOfSignal(signal) ?? EXIT.failed;
}
