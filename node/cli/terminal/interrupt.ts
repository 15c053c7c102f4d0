import type { CommandContext, StopSignal } from './command-context.ts';
import { EXIT } from '../../client/exit-codes.ts';
import { exitCodeOfSignal } from '../../client/job-exit.ts';

/**
 * Does work that can be interrupted at any time. The first signal aborts it and calls `reportLeft`; the second one ends
 * the program at once.
 * @param reportLeft reports what continues and how to follow it. It receives the exit code of the signal, and returns
 *   that of the program
 */
export async function untilInterrupted(
  context: CommandContext,
  work: (signal: AbortSignal) => Promise<number>,
  reportLeft: (exitCode: number) => Promise<number>,
): Promise<number> {
  const leave = new AbortController();
  const interrupted: { by: StopSignal | null } = { by: null };
  const stopListening = context.onSignal((signal) => {
    if (interrupted.by !== null) process.exit(codeOf(signal));
    interrupted.by = signal;
    leave.abort(new DOMException('interrupted', 'AbortError'));
  });
  try {
    const code = await work(leave.signal);
    if (interrupted.by === null) return code;
  } catch (error) {
    if (interrupted.by === null) throw error;
  } finally {
    stopListening();
  }
  return reportLeft(codeOf(interrupted.by));
}

/** The user gave up, and what was under way is undone. */
export class Interrupted extends Error {
  readonly exitCode: number;

  /** @param left what there is of it now */
  constructor(left: string, signal: StopSignal) {
    super(left);
    this.exitCode = codeOf(signal);
  }
}

/**
 * Does work that undoes itself when it is aborted, as it is by the first signal; the second ends the program at once.
 * @param left the message of the error that is thrown then
 * @throws Interrupted; what the work throws
 */
export async function undoneByInterrupt<Result>(
  context: Pick<CommandContext, 'onSignal'>,
  left: string,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const leave = new AbortController();
  const stopListening = context.onSignal((signal) => {
    if (leave.signal.aborted) process.exit(codeOf(signal));
    leave.abort(new Interrupted(left, signal));
  });
  try {
    return await work(leave.signal);
  } catch (error) {
    leave.signal.throwIfAborted();
    throw error;
  } finally {
    stopListening();
  }
}

function codeOf(signal: StopSignal): number {
  return exitCodeOfSignal(signal) ?? EXIT.failed;
}
