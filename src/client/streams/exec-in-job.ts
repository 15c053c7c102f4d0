import type { CallOptions } from '../http/calls.ts';
import type { Transport } from '../http/transport.ts';
import { type ExecEnd, type RemoteCommand, startRemoteCommand, type TerminalSize } from './remote-command.ts';

export type { ExecEnd, TerminalSize };

export interface ExecOptions extends CallOptions {
  /** The program and its arguments. No shell interprets them. */
  readonly command: readonly string[];
  /** Gives the command a terminal, whose `type` is the value of the variable TERM. By default it gets three pipes. */
  readonly terminal?: TerminalSize & { readonly type?: string };
  /**
   * With `job`, the command does the work of the job, whose own command only waits for it. Its output is added to the
   * log of the job.
   */
  readonly role?: 'job';
  /** With false, the command ends as soon as its connection is lost, instead of waiting for a new one. */
  readonly resume?: boolean | undefined;
}

/** A command in a running job. */
export interface ExecSession {
  /**
   * Yields the output of the command in order, and returns how it ended. A terminal has no `stderr`. While the output
   * is not read, the command waits.
   *
   * A lost connection is replaced. If that fails, the command ends, and this throws UnreachableError or ApiError.
   */
  readonly output: AsyncGenerator<{ readonly stream: 'stdout' | 'stderr'; readonly data: Uint8Array }, ExecEnd>;
  /** Writes to standard input, and resolves when more can be written. */
  write(data: Uint8Array): Promise<void>;
  /** Closes standard input. With a terminal, send Ctrl-D instead. */
  endInput(): void;
  /** Changes the size of the terminal. */
  resize(size: TerminalSize): void;
  /** Ends the command. */
  close(): void;
}

/**
 * Implements `JobsClient.exec`.
 * @throws the errors of the client, including ApiError `wrongState` if the job has not started
 */
export async function execInJob(transport: Transport, id: string, options: ExecOptions): Promise<ExecSession> {
  const start = { type: 'start', command: options.command, terminal: options.terminal, role: options.role } as const;
  const command = await startRemoteCommand(transport, id, start, options);
  return {
    output: outputOf(command),
    write: (data) => command.write(data),
    endInput: () => command.endInput(),
    resize: ({ columns, rows }) => command.control({ type: 'resize', columns, rows }),
    close: () => command.close(),
  };
}

async function* outputOf(command: RemoteCommand): ExecSession['output'] {
  try {
    yield* command.output();
    return await command.ended;
  } finally {
    command.close();
  }
}
