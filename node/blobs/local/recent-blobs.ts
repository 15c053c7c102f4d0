import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { BlobLimits } from '../bytes/limits.ts';

/**
 * Remembers which blobs with a retention were stored or reported as present in the last minutes. The index has only the
 * end of the retention, so an output with a short one would otherwise be evicted before the end of its job is
 * committed.
 */
export class RecentBlobs {
  readonly #now: () => number;
  readonly #limits: Pick<BlobLimits, 'recentBlobs'>;
  /** The times by hash, in two generations, so that old entries are dropped together. */
  #newer = new Map<string, number>();
  #older = new Map<string, number>();

  /** @param now returns the time in milliseconds since the epoch */
  constructor(now: () => number, limits: Pick<BlobLimits, 'recentBlobs'>) {
    this.#now = now;
    this.#limits = limits;
  }

  add({ hash }: BlobName): void {
    if (this.#newer.size >= this.#limits.recentBlobs) {
      this.#older = this.#newer;
      this.#newer = new Map();
    }
    this.#newer.set(hash, this.#now());
  }

  has({ hash }: BlobName, withinMs: number): boolean {
    const at = this.#newer.get(hash) ?? this.#older.get(hash);
    return at !== undefined && this.#now() - at < withinMs;
  }
}
