import type { Stream } from '@libp2p/interface';
import { asError } from '../../../src/base/errors.ts';
import { BadFrame, FRAME_HEADER_BYTES, PeerFrameDecoder, prefixLength } from './framing.ts';
import type { TrafficMeter } from './traffic.ts';

export interface FrameStreamDependencies {
  readonly stream: Stream;
  readonly meter: TrafficMeter;
  readonly onFrame: (frame: Uint8Array) => void;
  /** Called once. `error` is null when the peer closed the stream normally. */
  readonly onClose: (error: Error | null) => void;
}

export interface FrameStreamOptions {
  readonly maxFrameBytes: number;
  /** The maximum number of bytes that are buffered here while the peer or the network is too slow. */
  readonly maxBufferedBytes: number;
}

/**
 * Sends and receives frames on a libp2p stream. `send` never waits: a limited number of bytes is buffered while the
 * stream is full.
 */
export class FrameStream {
  readonly stream: Stream;
  readonly #meter: TrafficMeter;
  readonly #onClose: FrameStreamDependencies['onClose'];
  readonly #options: FrameStreamOptions;
  readonly #decoder: PeerFrameDecoder;
  #closed = false;

  constructor(dependencies: FrameStreamDependencies, options: FrameStreamOptions) {
    this.stream = dependencies.stream;
    this.#meter = dependencies.meter;
    this.#onClose = dependencies.onClose;
    this.#options = options;
    this.#decoder = new PeerFrameDecoder((frame) => this.#closed || dependencies.onFrame(frame), options);
    this.stream.addEventListener('message', (event) => this.#receive(event.data));
    this.stream.addEventListener('remoteCloseWrite', () => this.#remoteClosed());
    this.stream.addEventListener('close', (event) => this.#finish(event.error ?? null));
    // The stream may have closed before the listeners were added, so its status is checked too.
    if (this.stream.status !== 'open') queueMicrotask(() => this.#finish(new Error(`stream ${this.stream.status}`)));
  }

  get open(): boolean {
    return !this.#closed;
  }

  send(frame: Uint8Array): 'sent' | 'closed' | 'full' | 'tooLarge' {
    if (this.#closed) return 'closed';
    if (frame.length > this.#options.maxFrameBytes || frame.length === 0) return 'tooLarge';
    const bytes = frame.length + FRAME_HEADER_BYTES;
    if (this.stream.writeBufferLength + bytes > this.#options.maxBufferedBytes) return 'full';
    try {
      this.stream.send(prefixLength(frame));
    } catch (error) {
      // The abort is deferred, because the sender does not expect `onClose` during its call.
      queueMicrotask(() => this.abort(asError(error)));
      return 'closed';
    }
    this.#meter.sent(bytes);
    return 'sent';
  }

  /** Closes the stream at once and notifies the peer. */
  abort(reason: Error): void {
    this.stream.abort(reason);
    this.#finish(reason);
  }

  /** Sends the buffered frames, then closes the stream normally. The signal limits how long this takes. */
  async close(signal: AbortSignal): Promise<void> {
    if (this.#closed) return;
    try {
      await this.stream.close({ signal });
    } catch (error) {
      this.stream.abort(asError(error));
    }
    this.#finish(null);
  }

  #receive(data: Uint8Array | Iterable<Uint8Array>): void {
    try {
      if (data instanceof Uint8Array) this.#decode(data);
      else for (const chunk of data) this.#decode(chunk);
    } catch (error) {
      if (!(error instanceof BadFrame)) throw error;
      this.abort(error);
    }
  }

  #decode(chunk: Uint8Array): void {
    this.#meter.received(chunk.length);
    this.#decoder.push(chunk);
  }

  /**
   * Closes this side after the peer has closed its own. These streams are used in both directions, so a half-closed one
   * is useless.
   */
  #remoteClosed(): void {
    const reason = this.#decoder.partialBytes > 0 ? new Error('the stream ended inside a frame') : null;
    if (reason === null) void this.stream.close().catch((error) => this.stream.abort(asError(error)));
    else this.stream.abort(reason);
    this.#finish(reason);
  }

  #finish(error: Error | null): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#onClose(error);
  }
}
