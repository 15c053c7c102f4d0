import { withTimeout } from '../../../src/async/with-timeout.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';

/** Concurrent puts of the same blob: later ones wait a while for the first, instead of all writing the same file. */
export class SharedPuts {
  readonly #waitMs: number;
  readonly #running = new Map<string, Promise<void>>();

  constructor(waitMs: number) {
    this.#waitMs = waitMs;
  }

  async waitForAnother(name: BlobName): Promise<void> {
    const other = this.#running.get(formatName(name));
    if (other === undefined) return;
    await withTimeout(other, this.#waitMs);
  }

  async run<Result>(name: BlobName, put: () => Promise<Result>): Promise<Result> {
    const key = formatName(name);
    const { promise, resolve } = Promise.withResolvers<void>();
    if (!this.#running.has(key)) this.#running.set(key, promise);
    try {
      return await put();
    } finally {
      if (this.#running.get(key) === promise) this.#running.delete(key);
      resolve();
    }
  }
}
