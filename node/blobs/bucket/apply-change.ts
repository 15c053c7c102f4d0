import type { Segment } from '../../../src/space/bucket.ts';
import type { BlobKeeping, CatalogChange, CatalogEntry } from './catalog-format.ts';

/**
 * Returns the entry of a blob after a change, or null if the catalog then has no such blob. All members must compute
 * the same result, so a new rule here needs a new cluster level.
 */
export function applyChange(
  entry: CatalogEntry | null,
  change: CatalogChange,
  { position, at }: Pick<Segment, 'position' | 'at'>,
): CatalogEntry | null {
  if (change.kind === 'add') {
    const { kind: _, ...added } = change;
    if (entry === null) return { ...added, position };
    // Two members may upload the same blob. Nothing refers to the second object then, so it is deleted later.
    return entry.isDamaged ? withUse({ ...added, position }, entry) : withUse(entry, added);
  }
  if (entry === null) return null;
  switch (change.kind) {
    case 'use':
      return withUse(entry, change);
    case 'release':
      return entry.lastUse === change.lastUse ? { ...entry, lastUse: change.at } : entry;
    case 'condemn':
      return entry.lastUse === change.lastUse && entry.condemnedAt === null ? { ...entry, condemnedAt: at } : entry;
    case 'drop':
      return entry.condemnedAt === change.condemnedAt ? null : entry;
    case 'move':
      return entry.object === change.from ? { ...entry, ...change.to, isDamaged: false } : entry;
    case 'check':
      return entry.object === change.object ? { ...entry, isDamaged: change.isDamaged } : entry;
  }
}

/**
 * Returns the entry after a use. A use never shortens the time for which a blob is kept, and it saves a condemned blob.
 */
function withUse(entry: CatalogEntry, use: BlobKeeping): CatalogEntry {
  if (use.lastUse <= entry.lastUse) return { ...entry, condemnedAt: null };
  return { ...entry, lastUse: use.lastUse, account: use.account ?? entry.account, condemnedAt: null };
}
