import type { LRUCache } from 'lru-cache';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { createLru } from '../../platform/lru.ts';

/** Remembers for a short time the names for which a request failed, so that it is not repeated at once. */
export class MissCache {
  readonly #forMs: number;
  readonly #until: LRUCache<string, number>;

  constructor({ forMs, size }: { readonly forMs: number; readonly size: number }) {
    this.#forMs = forMs;
    this.#until = createLru(size);
  }

  add(name: BlobName, now: number): void {
    this.#until.set(formatName(name), now + this.#forMs);
  }

  has(name: BlobName, now: number): boolean {
    return (this.#until.peek(formatName(name)) ?? 0) > now;
  }

  remove(name: BlobName): void {
    this.#until.delete(formatName(name));
  }
}
