import type { CallOptions } from '../http/calls.ts';
import type { Transport } from '../http/transport.ts';
import { type ExecEnd, type RemoteCommand, startRemoteCommand, type TerminalSize } from './remote-command.ts';

export type { ExecEnd, TerminalSize };

export interface ExecOptions extends CallOptions {
  /** The program and its arguments. No shell interprets them. */
  readonly command: readonly string[];
  /** A terminal for the command, with its type for the variable TERM. When left out, it gets three pipes. */
  readonly terminal?: TerminalSize & { readonly type?: string };
  /** `job`: it does the work of the job, whose own command only waits for it. Its output is added to the log of the job. */
  readonly role?: 'job';
}

/** A command in a running job. */
export interface ExecSession {
  /**
   * Its output, in order. A terminal has no `stderr`. While it is not read, the command waits. Ends with the command.
   * A lost connection is replaced. UnreachableError or ApiError when that fails, which ends the command.
   */
  readonly output: AsyncGenerator<{ readonly stream: 'stdout' | 'stderr'; readonly data: Uint8Array }, ExecEnd>;
  /** Resolves when more can be written. */
  write(data: Uint8Array): Promise<void>;
  /** Closes standard input. With a terminal, send Ctrl-D instead. */
  endInput(): void;
  resize(size: TerminalSize): void;
  /** Ends the command. */
  close(): void;
}

/** @throws as the methods of the client; ApiError `wrongState` when the job has not started */
export async function execInJob(transport: Transport, id: string, options: ExecOptions): Promise<ExecSession> {
  const start = { type: 'start', command: options.command, terminal: options.terminal, role: options.role } as const;
  const command = await startRemoteCommand(transport, id, start, options.signal);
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
