import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';

/**
 * Remembers for a short time which blobs no member has, so that many requests for the same blob do not all ask every
 * member.
 */
export class MissCache {
  readonly #options: { readonly forMs: number; readonly size: number };
  readonly #until = new Map<string, number>();

  constructor(options: { readonly forMs: number; readonly size: number }) {
    this.#options = options;
  }

  add(name: BlobName, now: number): void {
    const { forMs, size } = this.#options;
    // Entries are in insertion order, so the first one is the oldest.
    for (const key of this.#until.keys()) {
      if (this.#until.size < size) break;
      this.#until.delete(key);
    }
    this.#until.set(formatName(name), now + forMs);
  }

  has(name: BlobName, now: number): boolean {
    const key = formatName(name);
    if ((this.#until.get(key) ?? 0) > now) return true;
    this.#until.delete(key);
    return false;
  }

  remove(name: BlobName): void {
    this.#until.delete(formatName(name));
  }

  clear(): void {
    this.#until.clear();
  }
}
