import { Fault } from '../../../src/base/errors.ts';

/** Reads a stream of chunks in portions of other sizes. */
export class ByteFeed {
  readonly #open: () => Promise<AsyncIterable<Uint8Array>>;
  #chunks: AsyncIterator<Uint8Array> | null = null;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(open: () => Promise<AsyncIterable<Uint8Array>>) {
    this.#open = open;
  }

  /** Returns between one and `max` bytes. @throws Fault `corrupt` when there are no more */
  async take(max: number): Promise<Uint8Array> {
    this.#chunks ??= (await this.#open())[Symbol.asyncIterator]();
    while (this.#rest.length === 0) {
      const next = await this.#chunks.next();
      if (next.done === true) throw new Fault('corrupt', 'a blob is shorter than the logs that it contains');
      this.#rest = next.value;
    }
    const taken = this.#rest.subarray(0, max);
    this.#rest = this.#rest.subarray(taken.length);
    return taken;
  }

  async close(): Promise<void> {
    await this.#chunks?.return?.();
  }
}
