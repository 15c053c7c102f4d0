import { Duplex } from 'node:stream';
import { Fault, Rejection, unreachable } from '../../../src/base/errors.ts';
import { decodeError, encodeError } from '../../platform/libp2p/error-codec.ts';
import type { StreamFrame } from './frames.ts';

/** How much may be sent on a stream before its reader has accepted it. It is part of the protocol. */
export const WINDOW_BYTES = 256 * 1024;
/** Each busy stream queues one piece ahead of the renewals of the lease. With larger ones, slow links lose sessions. */
const PIECE_BYTES = 32 * 1024;

export interface StreamLink {
  /** Sends a frame, and calls `written` once it has left this process. */
  send(frame: StreamFrame, written?: () => void): void;
  closed(id: number): void;
}

/** One stream of a connection. A slow reader delays only the writer of this stream. */
export class ByteStream extends Duplex {
  readonly #link: StreamLink;
  readonly #id: number;
  #credit = WINDOW_BYTES;
  /** Received bytes for which the other side has no new credit yet. */
  #uncreditedBytes = 0;
  #resumeWrite: (() => void) | null = null;
  #remote: 'open' | 'ended' | 'gone' = 'open';

  constructor(link: StreamLink, id: number) {
    super();
    this.#link = link;
    this.#id = id;
    // The other side can cause an error before the owner listens, which must not crash the process.
    this.on('error', () => {});
  }

  /**
   * Handles a frame of the other side.
   * @throws Rejection when the other side breaks the protocol
   */
  receive(frame: StreamFrame): void {
    switch (frame.kind) {
      case 'data':
        return this.#receiveData(frame.data);
      case 'credit': {
        this.#credit = Math.min(WINDOW_BYTES, this.#credit + frame.bytes);
        const resume = this.#resumeWrite;
        this.#resumeWrite = null;
        return resume?.();
      }
      case 'end':
        this.#remote = 'ended';
        this.push(null);
        return;
      case 'reset':
        if (frame.error !== undefined) return this.abandon(decodeError(frame.error));
        return this.abandon(new Fault('peerUnreachable', 'the other side has closed the stream'), 'afterReading');
      default:
        unreachable(frame);
    }
  }

  /**
   * Ends the stream without informing the other side.
   * @param when with `afterReading`, what the other side has sent completely can still be read
   */
  abandon(error: Error, when: 'now' | 'afterReading' = 'now'): void {
    const isComplete = this.#remote === 'ended' && when === 'afterReading';
    this.#remote = 'gone';
    this.#link.closed(this.#id);
    if (!isComplete) this.destroy(error);
    else if (this.readableEnded) this.destroy();
    else this.once('end', () => this.destroy());
  }

  #receiveData(data: Uint8Array): void {
    this.#uncreditedBytes += data.length;
    if (this.#remote !== 'open' || this.#uncreditedBytes > WINDOW_BYTES)
      throw new Rejection('tooLarge', 'more was sent on a stream than its reader has allowed');
    // The data is copied, because a small piece would keep the whole buffer of the socket in memory.
    if (data.length > 0 && this.push(Buffer.from(data))) this._read();
  }

  override _read(): void {
    if (this.#uncreditedBytes < WINDOW_BYTES / 4 || this.#remote !== 'open') return;
    this.#link.send({ kind: 'credit', id: this.#id, bytes: this.#uncreditedBytes });
    this.#uncreditedBytes = 0;
  }

  override _write(chunk: Buffer, encoding: BufferEncoding, done: () => void): void {
    if (chunk.length === 0 || this.destroyed || this.#remote === 'gone') return done();
    if (this.#credit === 0) {
      this.#resumeWrite = () => this._write(chunk, encoding, done);
      return;
    }
    const data = chunk.subarray(0, Math.min(this.#credit, PIECE_BYTES));
    this.#credit -= data.length;
    this.#link.send({ kind: 'data', id: this.#id, data }, () =>
      this._write(chunk.subarray(data.length), encoding, done),
    );
  }

  override _final(done: () => void): void {
    if (this.#remote !== 'gone') this.#link.send({ kind: 'end', id: this.#id });
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    const isComplete = this.#remote === 'ended' && this.writableFinished;
    if (this.#remote !== 'gone' && !isComplete) {
      const isKnown = error instanceof Rejection || error instanceof Fault;
      this.#link.send({ kind: 'reset', id: this.#id, ...(isKnown && { error: encodeError(error) }) });
    }
    this.#link.closed(this.#id);
    done(error);
  }
}
