// Compares the objects that the catalog and the journal refer to with those that the bucket lists.
import type { JournalView } from '../../../src/space/bucket.ts';
import type { BucketLog } from '../api/bucket.ts';
import { concat } from '../bytes/blob-bytes.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BucketObjects, ListedObject } from './bucket-objects.ts';
import { type CatalogEntry, endOf } from './catalog-format.ts';
import type { Journal } from './journal.ts';

export interface InventoryDependencies {
  readonly log: Pick<BucketLog, 'read'>;
  readonly objects: BucketObjects;
  readonly journal: Pick<Journal, 'scanAfter'>;
}

/** An object with content that the catalog refers to. */
export interface UsedObject {
  /** The total size of the listed blobs. */
  bytes: number;
  /** The size that it must have for its blobs that do not count as damaged, or null if there are none. */
  end: number | null;
  hasDamagedBlobs: boolean;
  /** The size according to the bucket, or null if the bucket does not list it. */
  size: number | null;
  hasIndex: boolean;
}

export interface BucketInventory {
  readonly view: JournalView;
  readonly used: ReadonlyMap<string, Readonly<UsedObject>>;
  /** The objects that nothing refers to, those with content first. */
  readonly unused: readonly ListedObject[];
  readonly isJournalWhole: boolean;
}

/** @throws Fault `bucketUnavailable`, also if the prefix does not belong to this cluster */
export async function takeInventory({ log, objects, journal }: InventoryDependencies): Promise<BucketInventory> {
  const view = await log.read(0);
  const used = new Map<string, UsedObject>();
  // The catalog is read first, so that each of its objects was complete before the list began.
  for await (const { entries } of journal.scanAfter(view)) {
    for (const entry of entries) {
      const object = used.getOrInsertComputed(entry.object, unlistedObject);
      object.bytes += entry.size;
      if (entry.isDamaged) object.hasDamagedBlobs = true;
      else object.end = Math.max(object.end ?? 0, endOf(entry));
    }
  }
  await objects.expectOwner();
  const unused: ListedObject[] = [];
  for (const folder of ['content', 'index'] as const) {
    for await (const listed of objects.list(folder)) {
      const object = used.get(listed.id);
      if (object === undefined) unused.push(listed);
      else if (folder === 'content') object.size = listed.size;
      else object.hasIndex = true;
    }
  }
  const ofJournal = await compareJournal(objects, view);
  return { view, used, unused: unused.concat(ofJournal.unused), isJournalWhole: ofJournal.isWhole };
}

/** Lists only the objects of the journal, which are few. The view must have been read from the beginning. */
export async function compareJournal(
  objects: Pick<BucketObjects, 'list' | 'get'>,
  { segments, checkpoint }: JournalView,
): Promise<{ readonly isWhole: boolean; readonly unused: readonly ListedObject[] }> {
  const sizes = new Map([...segments, ...(checkpoint?.parts ?? [])].map(({ id, bytes }) => [id, bytes]));
  const lacking = new Set(sizes.keys());
  const unused: ListedObject[] = [];
  for await (const listed of objects.list('catalog')) {
    if (!sizes.has(listed.id)) unused.push(listed);
    else if (listed.size === sizes.get(listed.id)) lacking.delete(listed.id);
  }
  // A list may lag, so a read confirms the loss.
  for (const id of lacking) {
    const end = await objects.get('catalog', id, { offset: (sizes.get(id) ?? 1) - 1, length: 1 }, 'current');
    if (end === null || (await concat(end)).length === 0) return { isWhole: false, unused };
  }
  return { isWhole: true, unused };
}

/** Returns whether the bucket lists an object too short for its undamaged blobs, or not at all. */
export function isLacking({ end, size }: UsedObject): boolean {
  return end !== null && (size === null || size < end);
}

/** Returns whether the bucket lists an object with damaged blobs, which a later read may find intact. */
export function isDamagedButListed({ size, hasDamagedBlobs }: UsedObject): boolean {
  return hasDamagedBlobs && size !== null;
}

export function lacksIndex({ size, hasIndex }: UsedObject): boolean {
  return size !== null && !hasIndex;
}

export function idsOf({ used }: BucketInventory, where: (object: UsedObject) => boolean): readonly string[] {
  return [...used].flatMap(([id, object]) => (where(object) ? [id] : []));
}

/**
 * Yields the entries of these objects, one list for each object, in batches that fit into memory. Each batch costs a
 * scan of the catalog.
 */
export async function* entriesOfObjects(
  journal: InventoryDependencies['journal'],
  view: JournalView,
  ids: readonly string[],
  limits: Pick<BlobLimits, 'bucketRepackedPacks' | 'bucketRepackedBlobs'>,
): AsyncGenerator<readonly (readonly CatalogEntry[])[], void> {
  const left = [...ids];
  while (left.length > 0) {
    const found = new Map(left.splice(-limits.bucketRepackedPacks).map((id) => [id, [] as CatalogEntry[]]));
    let count = 0;
    for await (const { entries } of journal.scanAfter(view)) {
      for (const entry of entries) if (found.get(entry.object)?.push(entry) !== undefined) count += 1;
      for (const [id, postponed] of found) {
        if (count <= limits.bucketRepackedBlobs || found.size === 1) break;
        count -= postponed.length;
        found.delete(id);
        left.push(id);
      }
    }
    yield [...found.values()].filter(({ length }) => length > 0);
  }
}

function unlistedObject(): UsedObject {
  return { bytes: 0, end: null, hasDamagedBlobs: false, size: null, hasIndex: false };
}
