import { ApiError } from '../http/client-error.ts';
import type { CallOptions } from '../http/calls.ts';
import type { Transport } from '../http/transport.ts';
import { type RemoteCommand, startRemoteCommand } from './remote-command.ts';

export interface ConnectOptions extends CallOptions {
  /** A TCP port on the loopback interface of the job. */
  readonly port: number;
}

/** A TCP connection to a port of a running job. A lost connection to a node is replaced without a loss of data. */
export interface JobConnection {
  /**
   * The data that the job sends. The stream ends when the job closes its direction, and fails if data may be missing.
   */
  readonly readable: ReadableStream<Uint8Array>;
  /** The data that the job receives. Closing the stream closes only this direction. */
  readonly writable: WritableStream<Uint8Array>;
  /** Resolves when both directions are closed, or when the job has closed its own and ended. Otherwise it rejects. */
  readonly closed: Promise<void>;
  /** Resets the connection, as cancelling or aborting one of its streams does. Data in transit is lost. */
  close(): void;
}

/**
 * Implements `JobsClient.connect`.
 * @throws the errors of the client, including ApiError `wrongState` if the job has not started or nothing listens
 */
export async function connectToJob(
  transport: Transport,
  id: string,
  { port, signal }: ConnectOptions,
): Promise<JobConnection> {
  const command = await startRemoteCommand(transport, id, { type: 'connect', port }, { signal }).catch(explainOldNode);
  const closed = command.ended.then(() => {});
  // Avoid an unhandled rejection: a caller that uses only the streams gets the error from them.
  closed.catch(() => {});
  return { readable: outputOf(command), writable: inputOf(command), closed, close: () => command.close() };
}

function outputOf(command: RemoteCommand): ReadableStream<Uint8Array> {
  const output = command.output();
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await output.next();
      if (done === true) controller.close();
      else controller.enqueue(value.data);
    },
    cancel: () => command.close(),
  });
}

function inputOf(command: RemoteCommand): WritableStream<Uint8Array> {
  return new WritableStream({
    async write(data) {
      await command.write(data);
      if (!command.hasEnded) return;
      await command.ended;
      throw new Error('the job has ended, so it receives no more data');
    },
    close: () => command.endInput(),
    abort: () => command.close(),
  });
}

/**
 * Rethrows an error, and explains it if it comes from a node before version 0.5, which knows only one `type` of first
 * message.
 */
function explainOldNode(error: unknown): never {
  if (!(error instanceof ApiError) || error.problem.field !== 'type') throw error;
  const detail = 'the node is too old to connect to the port of a job: this needs version 0.5';
  throw new ApiError({ type: 'about:blank', title: 'Conflict', status: 409, code: 'needsUpgrade', detail }, error.url);
}
