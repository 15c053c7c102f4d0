// Compares a blob on a member's disk with its entry in the catalog.
import { type Listing, whyUncovered } from '../../../src/space/verdict.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { keepingOf, type StoredKeeping } from '../local/stored-keeping.ts';
import type { CatalogEntry } from './catalog-format.ts';

type Limits = Pick<BlobLimits, 'bucketUseEveryMs'>;

export function listingOf(entry: CatalogEntry | null, now: number): Listing | null {
  if (entry === null) return null;
  return { keeping: keepingOf(entry, now), condemnedAt: entry.condemnedAt, isDamaged: entry.isDamaged };
}

/** Returns whether the catalog promises to keep the blob at least as long as the copy on the disk does. */
export function isCovered(copy: StoredKeeping, entry: CatalogEntry | null, now: number, limits: Limits): boolean {
  return whyUncovered(keepingOf(copy, now), listingOf(entry, now), limits) === null;
}

/**
 * Returns whether the copy's last use is so much later than the one in the catalog that the catalog should record it.
 */
export function isNewUse({ lastUse }: StoredKeeping, entry: CatalogEntry, { bucketUseEveryMs }: Limits): boolean {
  return lastUse - entry.lastUse >= bucketUseEveryMs;
}
