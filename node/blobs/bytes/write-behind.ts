import { assert } from '../../../src/base/errors.ts';

/**
 * Writes bytes in order while the caller receives and hashes the next ones. What arrives during a write is combined
 * into the next write. The bytes are copied into two alternating buffers, so the caller may reuse its own.
 *
 * Without this class, gRPC writes a large blob a third slower in messages of 16 KiB, and equally fast in messages of 1
 * MiB.
 */
export class WriteBehind {
  readonly #write: (bytes: Uint8Array) => Promise<void>;
  readonly #maxBytes: number;
  #filling: Uint8Array = EMPTY;
  #spare: Uint8Array = EMPTY;
  #filled = 0;
  #added = 0;
  /** The write in progress. After a failure, the rejected promise stays here so that later calls report it. */
  #writing: Promise<void> | null = null;
  #state: 'open' | 'failed' | 'stopped' = 'open';

  /**
   * @param write must be done with the bytes when it resolves
   * @param maxBytes the maximum size of one write
   */
  constructor(write: (bytes: Uint8Array) => Promise<void>, maxBytes: number) {
    this.#write = write;
    this.#maxBytes = maxBytes;
  }

  /**
   * Adds bytes, and resolves once they are copied. Calls must not overlap.
   * @throws the error of an earlier write
   */
  async add(bytes: Uint8Array): Promise<void> {
    const { length } = bytes;
    this.#added += length;
    for (let at = 0; at < length;) {
      if (this.#state === 'failed' || (this.#filled > 0 && this.#filled === this.#filling.length)) await this.#writing;
      // The buffers grow with the blob, so that a small one takes little memory.
      const wanted = Math.min(this.#added, this.#maxBytes);
      if (this.#filled === 0 && this.#filling.length < wanted) this.#filling = Buffer.allocUnsafeSlow(wanted);
      const part = bytes.subarray(at, at + this.#filling.length - this.#filled);
      assert(part.length > 0, 'the bytes stay valid until they are copied');
      this.#filling.set(part, this.#filled);
      this.#filled += part.length;
      at += part.length;
      if (this.#writing === null) this.#start();
    }
  }

  /**
   * Resolves once all bytes are written.
   * @throws the error of a write
   */
  async flush(): Promise<void> {
    while (this.#writing !== null) await this.#writing;
  }

  /** Discards the bytes that wait. Resolves once no write is in progress, and never rejects. */
  async stop(): Promise<void> {
    this.#state = 'stopped';
    // `add` and `flush` report a failed write. Once the bytes are discarded, the failure no longer matters.
    await this.#writing?.catch(() => {});
  }

  #start(): void {
    const bytes = this.#filling.subarray(0, this.#filled);
    [this.#filling, this.#spare] = [this.#spare, this.#filling];
    this.#filled = 0;
    this.#writing = this.#writeAndContinue(bytes);
    this.#writing.catch(() => (this.#state = 'failed'));
  }

  async #writeAndContinue(bytes: Uint8Array): Promise<void> {
    await this.#write(bytes);
    this.#writing = null;
    if (this.#filled > 0 && this.#state === 'open') this.#start();
  }
}

const EMPTY = new Uint8Array(0);
