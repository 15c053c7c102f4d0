import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';

/** Blobs that are not removed as surplus copies until some time, because other nodes rely on them. */
export class Pins {
  readonly #now: () => number;
  /** The end of each pin in milliseconds since the epoch, by the name of its blob, oldest pin first. */
  readonly #until = new Map<string, number>();

  /** @param now returns the time in milliseconds since the epoch */
  constructor(now: () => number) {
    this.#now = now;
  }

  get size(): number {
    return this.#until.size;
  }

  add(name: BlobName, forMs: number): void {
    const now = this.#now();
    const key = formatName(name);
    const until = Math.max(now + forMs, this.#until.get(key) ?? 0);
    this.#until.delete(key);
    this.#until.set(key, until);
    for (const [oldest, end] of this.#until) {
      if (end > now) return;
      this.#until.delete(oldest);
    }
  }

  has(name: BlobName): boolean {
    return (this.#until.get(formatName(name)) ?? 0) > this.#now();
  }
}
