import { Duplex } from 'node:stream';
import type { Stream } from '@libp2p/interface';
import { asError } from '../../../src/base/errors.ts';
import { FRAME_HEADER_BYTES, prefixLength } from './framing.ts';
import type { NetworkLimits } from './limits.ts';
import type { TrafficMeter } from './traffic.ts';

/** Wraps a libp2p stream as a duplex stream of Node.js, with back-pressure in both directions. */
export class DuplexStream extends Duplex {
  readonly #stream: Stream;
  readonly #meter: TrafficMeter;
  #isResuming = false;
  /** Whether `_read` was called since the last data. */
  #isWanted = false;
  #onDrain: (() => void) | null = null;

  constructor(dependencies: { readonly stream: Stream; readonly meter: TrafficMeter }, limits: NetworkLimits) {
    super({ readableHighWaterMark: limits.unreadChunkBytes, writableHighWaterMark: limits.chunkBytes });
    const { stream, meter } = dependencies;
    this.#stream = stream;
    this.#meter = meter;
    stream.addEventListener('message', ({ data }) => this.#receive(data));
    // Unlike `remoteCloseWrite`, `end` is emitted after all data that was held back by a pause.
    stream.addEventListener('end', () => this.push(null));
    stream.addEventListener('drain', () => this.#drained());
    stream.addEventListener('close', ({ error }) => {
      if (error !== undefined) this.destroy(error);
      this.#drained();
    });
    if (stream.status !== 'open') queueMicrotask(() => this.destroy(new Error(`the stream is ${stream.status}`)));
  }

  override _read(): void {
    this.#isWanted = true;
    if (this.#stream.readStatus !== 'paused' || this.#isResuming) return;
    // `resume` delivers what had arrived and then lets the peer continue. A pause in between would be undone.
    this.#isResuming = true;
    try {
      this.#stream.resume();
    } catch {
      // `resume` notifies the peer, and throws if the peer is gone. The `close` event reports that.
    } finally {
      this.#isResuming = false;
    }
    this.#pauseIfFull();
  }

  override _write(chunk: Uint8Array, _encoding: BufferEncoding, done: (error?: Error) => void): void {
    try {
      this.#stream.send(chunk);
      this.#meter.sent(chunk.length);
    } catch (error) {
      return done(asError(error));
    }
    if (this.#stream.writableNeedsDrain) this.#onDrain = done;
    else done();
  }

  override _final(done: (error?: Error) => void): void {
    void this.#close(done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // This has no effect on a stream that has already ended normally.
    this.#stream.abort(error ?? new Error('the stream is no longer needed'));
    done(error);
  }

  async #close(done: (error?: Error) => void): Promise<void> {
    let failure: Error | undefined;
    try {
      await this.#stream.close();
    } catch (error) {
      failure = asError(error);
    }
    done(failure);
  }

  #receive(data: Uint8Array | Iterable<Uint8Array>): void {
    for (const chunk of data instanceof Uint8Array ? [data] : data) {
      this.#meter.received(chunk.length);
      this.#isWanted = false;
      // `push` may call `_read` synchronously, so `#isWanted` is reset first.
      this.push(chunk);
    }
    if (!this.#isResuming) this.#pauseIfFull();
  }

  /**
   * Pauses the stream if the read buffer is full and no data is wanted. It must not pause while `_read` awaits data,
   * because Node.js does not call `_read` again before something has arrived.
   */
  #pauseIfFull(): void {
    const isFull = !this.#isWanted && this.readableLength >= this.readableHighWaterMark;
    if (isFull && this.#stream.readStatus === 'readable') this.#stream.pause();
  }

  #drained(): void {
    const done = this.#onDrain;
    this.#onDrain = null;
    done?.();
  }
}

/** Writes a frame that `readFirstFrame` returns at the other side. */
export function writeFirstFrame(stream: Duplex, body: Uint8Array): void {
  stream.write(prefixLength(body));
}

/**
 * Reads the first frame, and leaves the rest in the stream.
 * @throws Error if the stream ends before the frame does, or the frame is too long
 */
export async function readFirstFrame(stream: Duplex, maxBytes: number, signal: AbortSignal): Promise<Uint8Array> {
  const header = await readBytes(stream, FRAME_HEADER_BYTES, signal);
  const length = header.readUInt32BE();
  if (length === 0 || length > maxBytes) throw new Error(`a frame of ${length} bytes`);
  return await readBytes(stream, length, signal);
}

function readBytes(stream: Duplex, length: number, signal: AbortSignal): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const settle = (finish: () => void): void => {
      stream.off('readable', tryRead).off('close', fail).off('end', fail);
      signal.removeEventListener('abort', fail);
      finish();
    };
    const fail = (): void => settle(() => reject(new Error('the stream ended before its first frame')));
    const tryRead = (): void => {
      const bytes = stream.read(length) as Buffer | null;
      if (bytes !== null && bytes.length === length) settle(() => resolve(bytes));
    };
    stream.on('readable', tryRead).on('close', fail).on('end', fail);
    signal.addEventListener('abort', fail);
    if (signal.aborted || stream.destroyed) fail();
    else tryRead();
  });
}
