import { Fault } from '../../../src/base/errors.ts';
import { fromPlain, type PlainError, toPlain } from './plain-error.ts';

/** The maximum number of bytes of one stream that are in transit between the threads. */
const WINDOW_BYTES = 1024 * 1024;
/** Chunks are combined up to this size, to send fewer and larger messages. */
const GATHER_BYTES = 256 * 1024;
/** A stream that is still unread after this time is closed, because its reader is gone. */
const UNREAD_MS = 60_000;

/** The messages between two threads about a stream. The bytes are transferred, not copied. */
export type StreamMessage =
  | { readonly kind: 'chunk'; readonly stream: number; readonly bytes: Uint8Array<ArrayBuffer> }
  /** The sender has no more chunks. `error` is null if the stream ended normally. */
  | { readonly kind: 'end'; readonly stream: number; readonly error: PlainError | null }
  /** The receiver has read this many bytes. */
  | { readonly kind: 'taken'; readonly stream: number; readonly bytes: number }
  /** The receiver has closed the stream. */
  | { readonly kind: 'leave'; readonly stream: number };

type Post = (message: StreamMessage, transfer: ArrayBuffer[]) => void;

/** The streams at one side of a port. Each side chooses the ids of the streams that it sends. */
export class ThreadStreams {
  readonly #post: Post;
  readonly #sending = new Map<number, Sending>();
  readonly #receiving = new Map<number, Receiving>();

  constructor(post: Post) {
    this.#post = post;
  }

  /**
   * Sends the chunks of the source, limited by the speed of the receiver.
   * @param source every chunk must have an ArrayBuffer of its own, which is transferred
   * @param onLeave called if the stream is closed before its end
   * @returns null when the stream has ended or the receiver closed it, or the error of the source. Never rejects
   */
  async send(stream: number, source: AsyncIterable<Uint8Array<ArrayBuffer>>, onLeave = () => {}): Promise<unknown> {
    const sending = new Sending(onLeave, () => {
      const error = toPlain(new Fault('timedOut', 'a stream between threads was not read in time'));
      this.#post({ kind: 'end', stream, error }, []);
    });
    this.#sending.set(stream, sending);
    let failure: unknown = null;
    try {
      for await (const bytes of source) {
        const { length } = bytes;
        if (length > 0) this.#post({ kind: 'chunk', stream, bytes }, [bytes.buffer]);
        if ((await sending.sent(length)) === 'left') return null;
      }
    } catch (error) {
      failure = error;
    } finally {
      this.#sending.delete(stream);
    }
    const error = failure === null ? null : toPlain(failure);
    if (!sending.left) this.#post({ kind: 'end', stream, error }, []);
    return failure;
  }

  /**
   * Returns the chunks of an incoming stream. Call this before the first chunk arrives. Leaving the loop early closes
   * the stream.
   * @param onEnd called when the reader has finished or left
   */
  receive(stream: number, onEnd = () => {}): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    const receiving = new Receiving();
    this.#receiving.set(stream, receiving);
    return this.#readChunks(stream, receiving, onEnd);
  }

  /** Closes a stream that will not be read, and notifies the sender. */
  leave(stream: number): void {
    if (this.#receiving.delete(stream)) this.#post({ kind: 'leave', stream }, []);
  }

  stopSending(stream: number): void {
    this.#sending.get(stream)?.leave();
  }

  onMessage(message: StreamMessage): void {
    switch (message.kind) {
      case 'chunk':
        this.#receiving.get(message.stream)?.push(message.bytes);
        return;
      case 'end':
        this.#receiving.get(message.stream)?.end(message.error === null ? null : fromPlain(message.error));
        return;
      case 'taken':
        this.#sending.get(message.stream)?.taken(message.bytes);
        return;
      case 'leave':
        this.stopSending(message.stream);
        return;
      default:
        message satisfies never;
    }
  }

  /** Ends all streams, because the other side is gone. */
  fail(error: Error): void {
    for (const receiving of this.#receiving.values()) receiving.end(error);
    for (const sending of this.#sending.values()) sending.leave();
  }

  async *#readChunks(
    stream: number,
    receiving: Receiving,
    onEnd: () => void,
  ): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    try {
      for (;;) {
        const bytes = await receiving.next();
        if (bytes === null) return;
        this.#post({ kind: 'taken', stream, bytes: bytes.length }, []);
        yield bytes;
      }
    } finally {
      onEnd();
      if (this.#receiving.delete(stream) && !receiving.ended) this.#post({ kind: 'leave', stream }, []);
    }
  }
}

class Sending {
  left = false;
  #inTransit = 0;
  #isRead = false;
  #wake: () => void = () => {};
  readonly #onLeave: () => void;
  readonly #onUnread: () => void;

  constructor(onLeave: () => void, onUnread: () => void) {
    this.#onUnread = onUnread;
    this.#onLeave = onLeave;
  }

  async sent(bytes: number): Promise<'open' | 'left'> {
    this.#inTransit += bytes;
    while (!this.left && this.#inTransit >= WINDOW_BYTES) await this.#waitForRoom();
    return this.left ? 'left' : 'open';
  }

  taken(bytes: number): void {
    this.#isRead = true;
    this.#inTransit -= bytes;
    this.#wake();
  }

  leave(): void {
    this.left = true;
    this.#onLeave();
    this.#wake();
  }

  #expire(): void {
    this.#onUnread();
    this.leave();
  }

  async #waitForRoom(): Promise<void> {
    const timer = this.#isRead ? undefined : setTimeout(() => this.#expire(), UNREAD_MS);
    await new Promise<void>((resolve) => (this.#wake = resolve));
    clearTimeout(timer);
  }
}

class Receiving {
  readonly #chunks: Uint8Array<ArrayBuffer>[] = [];
  #end: { readonly error: Error | null } | null = null;
  #wake: () => void = () => {};

  get ended(): boolean {
    return this.#end !== null;
  }

  push(bytes: Uint8Array<ArrayBuffer>): void {
    this.#chunks.push(bytes);
    this.#wake();
  }

  end(error: Error | null): void {
    this.#end ??= { error };
    this.#wake();
  }

  /** Returns the next chunk, or null at the end of the stream. */
  async next(): Promise<Uint8Array<ArrayBuffer> | null> {
    for (;;) {
      const bytes = this.#chunks.shift();
      if (bytes !== undefined) return bytes;
      if (this.#end?.error) throw this.#end.error;
      if (this.#end !== null) return null;
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }
}

/**
 * Combines chunks into larger ones, each with an ArrayBuffer of its own. The last chunk may be shorter. If the source
 * fails, the bytes that it has yielded come first, and then its error.
 */
export async function* gathered(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
  let buffer = new Uint8Array(new ArrayBuffer(GATHER_BYTES));
  let filled = 0;
  try {
    for await (const chunk of source) {
      for (let at = 0; at < chunk.length;) {
        const taken = Math.min(buffer.length - filled, chunk.length - at);
        buffer.set(chunk.subarray(at, at + taken), filled);
        filled += taken;
        at += taken;
        if (filled < buffer.length) continue;
        yield buffer;
        buffer = new Uint8Array(new ArrayBuffer(GATHER_BYTES));
        filled = 0;
      }
    }
  } catch (error) {
    if (filled > 0) yield buffer.slice(0, filled);
    throw error;
  }
  if (filled > 0) yield buffer.slice(0, filled);
}
