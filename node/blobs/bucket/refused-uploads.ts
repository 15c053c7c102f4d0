import { LRUCache } from 'lru-cache';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import type { BucketFailure } from '../api/bucket.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { continuedFailure } from './bucket-failures.ts';

interface Refusal {
  readonly count: number;
  /** When the blob is tried again, by the monotonic clock. */
  readonly retryAt: number;
}

export interface RefusedUploadsDependencies {
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/**
 * Remembers the blobs whose objects could not be written although the bucket accepts others, as when a proxy limits the
 * size of requests. They are retried after growing pauses, so that they do not hold up the others.
 */
export class RefusedUploads {
  readonly #dependencies: RefusedUploadsDependencies;
  readonly #limits: BlobLimits;
  readonly #refusals: LRUCache<string, Refusal>;
  #failure: BucketFailure | null = null;

  constructor(dependencies: RefusedUploadsDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
    this.#refusals = new LRUCache({ maxSize: limits.bucketLeftBlobs, sizeCalculation: () => 1 });
  }

  /** The latest error, or null if no blob has been refused since the last `clear`. */
  get failure(): BucketFailure | null {
    return this.#failure;
  }

  add(names: readonly BlobName[], error: unknown): void {
    const { clock, now } = this.#dependencies;
    const { retryMs, bucketRefusedMs } = this.#limits;
    this.#failure = continuedFailure(this.#failure, error, now());
    for (const name of names) {
      const count = this.countOf(name);
      const retryAt = clock() + Math.min(retryMs * 2 ** count, bucketRefusedMs);
      this.#refusals.set(formatName(name), { count: count + 1, retryAt });
    }
  }

  countOf(name: BlobName): number {
    return this.#refusals.get(formatName(name))?.count ?? 0;
  }

  mustWait(name: BlobName): boolean {
    return (this.#refusals.get(formatName(name))?.retryAt ?? -Infinity) > this.#dependencies.clock();
  }

  clear(): void {
    this.#refusals.clear();
    this.#failure = null;
  }
}
