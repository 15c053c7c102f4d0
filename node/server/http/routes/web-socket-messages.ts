import type { WebSocket } from 'ws';
import { ConditionVariable } from '../../../../src/async/wait.ts';

export type WebSocketMessage =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'binary'; readonly data: Buffer };

/** Yields the messages of a client until it is gone. While the messages are not read, the client cannot send more. */
export async function* messagesOf(socket: WebSocket): AsyncGenerator<WebSocketMessage, void> {
  const waiting: WebSocketMessage[] = [];
  const changed = new ConditionVariable();
  const receive = (data: unknown, isBinary: boolean): void => {
    // The library passes one Buffer, unless it was configured otherwise.
    const bytes = data as Buffer;
    waiting.push(isBinary ? { kind: 'binary', data: bytes } : { kind: 'text', text: bytes.toString() });
    // Pausing does not hold back the messages that have arrived in the same piece, so they are queued.
    socket.pause();
    changed.notify();
  };
  const closed = (): void => changed.notify();
  socket.on('message', receive).on('close', closed);
  try {
    for (;;) {
      const message = waiting.shift();
      if (message !== undefined) {
        yield message;
      } else if (socket.readyState !== socket.OPEN) {
        return;
      } else {
        const next = changed.next();
        socket.resume();
        await next;
      }
    }
  } finally {
    socket.off('message', receive).off('close', closed);
    socket.resume();
  }
}

interface SilenceOptions {
  readonly pingMs: number;
  readonly silentMs: number;
}

/**
 * Cuts the connection of a client that answers no ping for a while. Browsers and libraries answer by themselves, unless
 * their program is stopped. If the network fails silently, TCP usually detects it earlier, because the pings are
 * not acknowledged; it does not if a proxy keeps the connection open.
 * @returns a function that stops the pings
 */
export function closeWhenSilent(socket: WebSocket, { pingMs, silentMs }: SilenceOptions): () => void {
  let unanswered = 0;
  const heard = (): void => void (unanswered = 0);
  socket.on('pong', heard).on('message', heard);
  const timer = setInterval(() => {
    // Answers cannot arrive while the socket is paused, so that time does not count as silence.
    if (socket.isPaused) heard();
    if (unanswered * pingMs >= silentMs) return socket.terminate();
    unanswered += 1;
    socket.ping();
  }, pingMs);
  return () => {
    clearInterval(timer);
    socket.off('pong', heard).off('message', heard);
  };
}

/** Distinguishes the answer to the last ping from those to earlier ones. */
const LAST_PING = Buffer.from('last');

/**
 * Resolves when the client has received everything that was sent, or is gone, or when the signal is aborted. A
 * completed write only means that the kernel has buffered the data. So this sends a ping, which the client answers only
 * after it has read all earlier data.
 */
export async function untilReceived(socket: WebSocket, signal: AbortSignal): Promise<void> {
  if (socket.readyState !== socket.OPEN || signal.aborted) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const done = (): void => resolve();
  const answered = (data: Buffer): void => {
    if (data.equals(LAST_PING)) resolve();
  };
  socket.on('pong', answered).on('close', done);
  signal.addEventListener('abort', done);
  socket.ping(LAST_PING);
  await promise;
  socket.off('pong', answered).off('close', done);
  signal.removeEventListener('abort', done);
}

/** Sends a message, and resolves when the connection accepts more or is gone. */
export async function sendMessage(
  socket: WebSocket,
  data: string | Uint8Array,
  bufferedBytesMax: number,
): Promise<void> {
  if (socket.readyState !== socket.OPEN) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  socket.send(data, () => resolve());
  if (socket.bufferedAmount > bufferedBytesMax) await promise;
}
