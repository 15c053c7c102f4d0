// Finds copies of blobs in objects that the catalog does not name for them: second uploads, and the objects that a move
// or the rewriting of a pack has left.
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import type { BucketObjects } from './bucket-objects.ts';
import type { CatalogedBlob, CatalogEntry, ObjectLocation } from './catalog-format.ts';
import type { Journal } from './journal.ts';
import { JOURNAL_READS_AT_ONCE, readChanges, readIndex } from './read-objects.ts';
import { expectSingleFailure } from './single-failures.ts';

export interface SpareCopyDependencies {
  readonly objects: BucketObjects;
  readonly journal: Pick<Journal, 'findLatest'>;
}

/** A blob in another object than the one that its entry in the catalog names. */
export interface SpareCopy extends CatalogedBlob {
  readonly entry: CatalogEntry;
}

export interface SpareSearch {
  /** The objects to look in. */
  readonly ids: readonly string[];
  /** The blobs whose copies are wanted. */
  readonly blobs: 'damaged' | 'all';
  readonly signal: AbortSignal | undefined;
}

interface LocatedBlob extends ObjectLocation {
  readonly name: BlobName;
}

const OBJECTS_AT_ONCE = 8;

/**
 * Passes the spare copies in each object to `visit`. An object's index names them. Objects of version 0.5 have none, so
 * the remains of the journal are searched for those.
 * @param visit returns whether the object must stay for a later search
 * @returns the objects that a later search still needs, also because a request has failed
 */
export async function forEachSpare(
  { objects, journal }: SpareCopyDependencies,
  { ids, blobs: wanted, signal }: SpareSearch,
  visit: (copies: readonly SpareCopy[]) => Promise<boolean>,
): Promise<ReadonlySet<string>> {
  const unexamined = new Set<string>();
  const examineAll = (all: readonly string[], atOnce: number, examine: (id: string) => Promise<void>): Promise<void> =>
    forEachAtOnce(all, atOnce, async (id) => {
      signal?.throwIfAborted();
      try {
        await examine(id);
      } catch (error) {
        await expectSingleFailure(objects, error);
        unexamined.add(id);
      }
    });
  const sparesAmong = async (blobs: readonly LocatedBlob[]): Promise<readonly SpareCopy[]> => {
    const entries = await journal.findLatest(blobs.map(({ name }) => name));
    const spares = blobs.flatMap((blob, at) => spareOf(blob, entries[at] ?? null));
    return spares.filter(({ entry }) => wanted === 'all' || entry.isDamaged);
  };

  const withoutIndex = new Map<string, Map<string, SpareCopy>>();
  await examineAll(ids, OBJECTS_AT_ONCE, async (id) => {
    const blobs = await readIndex(objects, id);
    if (blobs === null) withoutIndex.set(id, new Map());
    else if (await visit(await sparesAmong(blobs))) unexamined.add(id);
  });
  if (withoutIndex.size === 0) return unexamined;

  const remains = await Array.fromAsync(objects.listEither('catalog'), ({ id }) => id);
  await examineAll(remains, JOURNAL_READS_AT_ONCE, async (id) => {
    const located = (await locationsIn(objects, id)).filter(({ object }) => withoutIndex.has(object));
    for (const copy of await sparesAmong(located)) withoutIndex.get(copy.object)?.set(formatName(copy.name), copy);
  });
  await examineAll([...withoutIndex.keys()], OBJECTS_AT_ONCE, async (id) => {
    if (await visit([...(withoutIndex.get(id)?.values() ?? [])])) unexamined.add(id);
  });
  // These objects and the journal that describes them are only of use together.
  const together = [...withoutIndex.keys(), ...remains];
  return together.some((id) => unexamined.has(id)) ? unexamined.union(new Set(together)) : unexamined;
}

function spareOf({ object, offset, checksums }: LocatedBlob, entry: CatalogEntry | null): readonly SpareCopy[] {
  return entry === null || entry.object === object ? [] : [{ ...entry, object, offset, checksums, entry }];
}

/** Returns each place at which an object of the journal has put a blob. */
async function locationsIn(objects: BucketObjects, id: string): Promise<readonly LocatedBlob[]> {
  const changes = (await readChanges(objects, id)) ?? [];
  return changes.flatMap((change): readonly LocatedBlob[] => {
    if (change.kind === 'move') return [{ name: change.name, ...change.to }];
    return change.kind === 'add' ? [change] : [];
  });
}
