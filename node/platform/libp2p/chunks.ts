import type { Stream } from '@libp2p/interface';
import { Fault } from '../../../src/base/errors.ts';
import { decodeError } from './error-codec.ts';
import { BadFrame, FRAME_HEADER_BYTES, PeerFrameDecoder } from './framing.ts';
import type { NetworkLimits } from './limits.ts';
import type { TrafficMeter } from './traffic.ts';

/** The frames on an `open()` stream consist of a type (u8) and a payload. Type numbers are never reused. */
export const CHUNK_TYPES = { request: 0, chunk: 1, end: 2, error: 3 } as const;

const NOTHING = new Uint8Array(0);

/** Returns a complete frame, including its length. */
export function encodeChunk(
  type: (typeof CHUNK_TYPES)[keyof typeof CHUNK_TYPES],
  payload: Uint8Array = NOTHING,
): Uint8Array {
  const frame = Buffer.allocUnsafe(FRAME_HEADER_BYTES + 1 + payload.length);
  frame.writeUInt32BE(1 + payload.length, 0);
  frame.writeUInt8(type, FRAME_HEADER_BYTES);
  frame.set(payload, FRAME_HEADER_BYTES + 1);
  return frame;
}

/** The maximum size of an error frame in bytes, including its message. */
const ERROR_BYTES = 64 * 1024;

/** Reads chunks from a stream, which is paused while too many of them are unread. */
export class ChunkReader {
  readonly #stream: Stream;
  readonly #meter: TrafficMeter;
  readonly #limits: NetworkLimits;
  readonly #decoder: PeerFrameDecoder;
  #unread: Uint8Array[] = [];
  #unreadBytes = 0;
  #end: { readonly error: Error | null } | null = null;
  #wake: () => void = () => {};
  #isResuming = false;

  constructor(dependencies: { readonly stream: Stream; readonly meter: TrafficMeter }, limits: NetworkLimits) {
    const { stream, meter } = dependencies;
    this.#stream = stream;
    this.#meter = meter;
    this.#limits = limits;
    this.#decoder = new PeerFrameDecoder((frame) => this.#receive(frame), {
      maxFrameBytes: Math.max(limits.chunkBytes, ERROR_BYTES) + 1,
    });
    stream.addEventListener('message', ({ data }) => this.#decode(data));
    // Unlike `remoteCloseWrite`, `end` is emitted after all data that was held back by a pause.
    stream.addEventListener('end', () => this.#interrupt(null));
    stream.addEventListener('close', ({ error }) => {
      if (error !== undefined || stream.readBufferLength === 0) this.#interrupt(error ?? null);
    });
    if (stream.status !== 'open' && stream.readBufferLength === 0) this.#interrupt(null);
  }

  /** Ends the reading with this error, after the chunks that have already arrived. */
  fail(error: Error): void {
    this.#end ??= { error };
    this.#wake();
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const chunk = this.#nextChunk();
      if (chunk !== null) yield chunk;
      else if (this.#end === null) await new Promise<void>((resolve) => (this.#wake = resolve));
      else if (this.#end.error === null) return;
      else throw this.#end.error;
    }
  }

  #nextChunk(): Uint8Array | null {
    const chunk = this.#unread.shift();
    if (chunk === undefined) return null;
    this.#unreadBytes -= chunk.length;
    if (this.#unreadBytes * 2 <= this.#limits.unreadChunkBytes) this.#resume();
    return chunk;
  }

  #decode(data: Uint8Array | Iterable<Uint8Array>): void {
    try {
      for (const chunk of data instanceof Uint8Array ? [data] : data) {
        this.#meter.received(chunk.length);
        this.#decoder.push(chunk);
      }
    } catch (error) {
      if (!(error instanceof BadFrame)) throw error;
      this.fail(new Fault('peerUnreachable', 'the peer sent a malformed frame', { cause: error }));
      this.#stream.abort(error);
    }
    if (this.#unreadBytes > this.#limits.unreadChunkBytes) this.#pause();
  }

  #receive(frame: Uint8Array): void {
    if (this.#end !== null) return;
    const payload = frame.subarray(1);
    switch (frame[0]) {
      case CHUNK_TYPES.chunk:
        this.#unread.push(payload);
        this.#unreadBytes += payload.length;
        this.#wake();
        return;
      case CHUNK_TYPES.end:
        this.#end = { error: null };
        this.#wake();
        return;
      case CHUNK_TYPES.error:
        this.fail(decodeError(payload));
        return;
      default:
        throw new BadFrame('unknown frame type');
    }
  }

  /** Fails the reading unless it has ended already: a stream that closes without an end frame was interrupted. */
  #interrupt(cause: Error | null): void {
    if (this.#end !== null) return;
    this.fail(new Fault('peerUnreachable', 'the stream was interrupted', { cause: cause ?? undefined }));
  }

  #pause(): void {
    if (!this.#isResuming && this.#stream.readStatus === 'readable') this.#stream.pause();
  }

  #resume(): void {
    if (this.#stream.readStatus !== 'paused') return;
    // `resume` delivers the data that had arrived and then lets the peer continue. A pause in between would be undone,
    // and the stream reset once its read buffer is full.
    this.#isResuming = true;
    try {
      this.#stream.resume();
    } catch {
      // `resume` notifies the peer, which may be gone. The data that had arrived was delivered before.
    } finally {
      this.#isResuming = false;
    }
    if (this.#unreadBytes > this.#limits.unreadChunkBytes) this.#pause();
  }
}
