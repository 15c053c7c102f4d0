import type { Problem } from '../../api/views/views.ts';
import { ApiError, ProtocolError } from '../http/client-error.ts';
import { readEvents, type StreamEvent } from './event-stream.ts';
import { failureOf } from '../http/network-failure.ts';
import { readChunks } from '../http/read-body.ts';
import type { Transport } from '../http/transport.ts';

export interface EventSource {
  readonly transport: Transport;
  /** How long to try again while no node is reachable. */
  readonly reconnectMs: number;
  /** A connection is replaced when nothing has arrived for this long. A node sends something more often than that. */
  readonly silentMs: number;
}

export interface EventRequest {
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly accept: string;
  /** Whether the request waits for future events, and therefore also for a quorum. */
  readonly follow: boolean | undefined;
  readonly signal: AbortSignal | undefined;
}

/** How many connections in a row may fail without delivering anything new. */
export const CONNECTION_TRIES = 20;
/**
 * A connection that is cut after this time does not count as failed: proxies cut connections, and a stream may be quiet
 * for hours.
 */
const STABLE_MS = 1_000;

/** The connection broke, or its node cannot continue the stream. Another node may be able to. */
export class LostConnection extends Error {
  override readonly name = 'LostConnection';
  /** Whether the connection had been working for `STABLE_MS` when it was cut. */
  wasStable = false;
}

/**
 * Opens one connection, and yields its events.
 * @throws LostConnection when the connection ends; ApiError for an `error` event that is permanent
 */
export async function* readConnection(
  source: EventSource,
  { path, headers, accept, follow, signal }: EventRequest,
): AsyncGenerator<StreamEvent, never> {
  const stalled = new AbortController();
  const response = await source.transport.send(
    {
      method: 'GET',
      path,
      headers: { accept, ...headers },
      repeat: 'always',
      unreachableMs: source.reconnectMs,
      awaitsQuorumUntil: follow === true ? source.transport.followsUntil : undefined,
      signal: signal === undefined ? stalled.signal : AbortSignal.any([signal, stalled.signal]),
    },
    (answer) => answer,
  );
  const openedAt = performance.now();
  const events = readEvents(withIdleTimeout(readChunks(response), source.silentMs, stalled));
  try {
    for (;;) {
      const next = await events.next().catch((error: unknown) => {
        signal?.throwIfAborted();
        if (error instanceof ProtocolError) throw error;
        throw new LostConnection(failureOf(error).reason, { cause: error });
      });
      if (next.done === true) throw new LostConnection('the stream ended early');
      if (next.value.event === 'error') throwProblem(next.value, response.url);
      yield next.value;
    }
  } catch (error) {
    if (!(error instanceof LostConnection)) throw error;
    const wasCut = !stalled.signal.aborted && !(error.cause instanceof ApiError);
    error.wasStable = wasCut && performance.now() - openedAt >= STABLE_MS;
    source.transport.leave(response.url);
    throw error;
  } finally {
    await events.return();
  }
}

/**
 * Parses the data of an event.
 * @throws ProtocolError if it is not a JSON object
 */
export function parseObject(text: string): object {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === 'object' && value !== null) return value;
  } catch {
    throw new ProtocolError('an event is malformed');
  }
  throw new ProtocolError('an event is malformed');
}

function throwProblem(event: StreamEvent, url: string): never {
  const error = new ApiError(parseObject(event.data) as Problem, url);
  if (error.retryable) throw new LostConnection(error.message, { cause: error });
  throw error;
}

async function* withIdleTimeout(
  chunks: AsyncIterable<Uint8Array>,
  silentMs: number,
  stalled: AbortController,
): AsyncGenerator<Uint8Array, void> {
  const giveUp = () => stalled.abort(new DOMException('the stream stalled', 'TimeoutError'));
  let timer = setTimeout(giveUp, silentMs);
  try {
    for await (const chunk of chunks) {
      clearTimeout(timer);
      yield chunk;
      timer = setTimeout(giveUp, silentMs);
    }
  } finally {
    clearTimeout(timer);
  }
}
