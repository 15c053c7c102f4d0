// Compares a blob on a member's disk with its entry in the catalog.
import type { IndexedBlob } from '../local/blob-index.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { CatalogEntry } from './catalog-format.ts';

type Copy = Pick<IndexedBlob, 'lastUse'>;
type Limits = Pick<BlobLimits, 'bucketUseEveryMs'>;

/**
 * Returns whether the bucket keeps the blob at least as long as the copy on the disk promises, so that the copy is not
 * needed.
 */
export function isCovered(copy: Copy, entry: CatalogEntry | null, now: number, limits: Limits): boolean {
  if (entry === null || entry.isDamaged) return false;
  if (entry.condemnedAt !== null) return !wasUsedSince(copy, entry.condemnedAt, limits);
  return copy.lastUse <= Math.max(entry.lastUse, now);
}

/**
 * Returns whether the copy may have been used since `time`. The margin allows for the clocks of other members, and for
 * uses that the index of a disk does not record.
 */
export function wasUsedSince({ lastUse }: Copy, time: number, { bucketUseEveryMs }: Limits): boolean {
  return lastUse >= time - bucketUseEveryMs;
}

/**
 * Returns whether the copy's last use is so much later than the one in the catalog that the catalog should record it.
 */
export function isNewUse({ lastUse }: Copy, entry: CatalogEntry, { bucketUseEveryMs }: Limits): boolean {
  return lastUse - entry.lastUse >= bucketUseEveryMs;
}
