// Finds a second writer that runs version 0.5, as when an operator rehearses an upgrade on a copy of the disks. That
// version writes neither marks nor indexes, so only its objects show it.
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import type { BucketObjects } from './bucket-objects.ts';
import { type CatalogChange, endOf } from './catalog-format.ts';
import type { BucketInventory } from './inventory.ts';
import type { Journal } from './journal.ts';
import { JOURNAL_READS_AT_ONCE, readChanges } from './read-objects.ts';

export interface UnmarkedWriterDependencies {
  readonly objects: BucketObjects;
  readonly journal: Pick<Journal, 'findLatest'>;
  /** Returns whether a member or the bucket has an intact copy of a blob. */
  readonly exists: (name: BlobName) => Promise<boolean>;
}

/**
 * Looks for a blob that only another cluster can have uploaded: an unused object of the journal adds it, none drops it,
 * and neither the catalog nor a member has it. A member whose own upload has failed still has its blobs.
 * @throws Fault if an object of the journal cannot be read, or a member that may have such a blob is away
 */
export async function hasUnmarkedWriter(
  dependencies: UnmarkedWriterDependencies,
  inventory: BucketInventory,
): Promise<boolean> {
  const { objects, exists } = dependencies;
  const unlisted = await findUnlistedBlobs(dependencies, inventory);
  if (unlisted.size === 0) return false;
  const listed = await Array.fromAsync(objects.list('catalog'), ({ id }) => id);
  // A list may lack the latest segments.
  const committed = inventory.view.segments.map(({ id }) => id);
  await readJournal(objects, [...new Set([...listed, ...committed])], async (changes) => {
    for (const { kind, name } of changes) if (kind === 'drop') unlisted.delete(formatName(name));
  });
  for (const name of unlisted.values()) if (!(await exists(name))) return true;
  return false;
}

/** Returns the blobs of unused objects without an index that the catalog does not list, by their formatted names. */
async function findUnlistedBlobs(
  { objects, journal }: UnmarkedWriterDependencies,
  { unused, view }: BucketInventory,
): Promise<Map<string, BlobName>> {
  const sizes = new Map(unused.flatMap(({ folder, id, size }) => (folder === 'content' ? [[id, size] as const] : [])));
  for (const { folder, id } of unused) if (folder === 'index') sizes.delete(id);
  const unlisted = new Map<string, BlobName>();
  if (sizes.size === 0) return unlisted;
  // The target of a move may have begun as an outdated copy, which lacks later drops.
  const { movedIn = 0 } = view;
  const remains = unused.flatMap(({ folder, id, round }) => (folder === 'catalog' && round >= movedIn ? [id] : []));
  await readJournal(objects, remains, async (changes) => {
    const stored = changes.filter((blob) => blob.kind === 'add' && (sizes.get(blob.object) ?? -1) >= endOf(blob));
    if (stored.length === 0) return;
    const entries = await journal.findLatest(stored.map(({ name }) => name));
    for (const [at, { name }] of stored.entries()) if (entries[at] === null) unlisted.set(formatName(name), name);
  });
  return unlisted;
}

async function readJournal(
  objects: BucketObjects,
  ids: readonly string[],
  visit: (changes: readonly CatalogChange[]) => Promise<void>,
): Promise<void> {
  await forEachAtOnce(ids, JOURNAL_READS_AT_ONCE, async (id) => visit((await readChanges(objects, id)) ?? []));
}
