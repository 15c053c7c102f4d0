// Finds out from the objects alone which blobs a bucket has, for a journal that is lost or that another cluster wrote.
import type { Timestamp } from '../../../src/base/time.ts';
import { formatName } from '../../../src/content/cas/digest.ts';
import { keepingOf } from '../local/stored-keeping.ts';
import type { BucketObjects } from './bucket-objects.ts';
import { additionOf, type CatalogChange, type CatalogedBlob, endOf, type ObjectLocation } from './catalog-format.ts';
import { JOURNAL_READS_AT_ONCE, readChanges, readIndex } from './read-objects.ts';
import { type OwnedObjects, unlessUnreadable } from './single-failures.ts';

const INDEX_READS_AT_ONCE = 32;

/**
 * Yields changes that add every blob whose bytes the bucket lists, some of them repeatedly.
 * The order of the journal is not needed, because its deletions are ignored: a blob that returns expires again.
 *
 * The indexes suffice, but the remains of the journal also cover objects without one.
 * @param known further blobs, such as those of an outdated catalog
 */
export async function* rebuildCatalog(
  objects: Pick<BucketObjects, 'listEither' | 'get'> & OwnedObjects,
  now: Timestamp,
  known: AsyncIterable<readonly CatalogedBlob[]> | readonly never[] = [],
): AsyncGenerator<readonly CatalogChange[], void> {
  const sizes = new Map(await Array.fromAsync(objects.listEither('content'), ({ id, size }) => [id, size] as const));
  const isStored = (blob: CatalogedBlob): boolean => (sizes.get(blob.object) ?? -1) >= endOf(blob);
  const journal = newestFirst(await Array.fromAsync(objects.listEither('catalog'), ({ id }) => id));
  const indexed = newestFirst(await Array.fromAsync(objects.listEither('index'), ({ id }) => id)).filter((id) =>
    sizes.has(id),
  );

  // An index has the last use at the time of the upload. Later ones are unknown, so the rebuild counts as a use.
  const asUsed = (blob: CatalogedBlob): CatalogChange => additionOf({ ...blob, lastUse: Math.max(blob.lastUse, now) });
  const hasIndex = new Set<string>();
  // The first addition of a blob counts. A later object is preferred, because it may replace a damaged one.
  for await (const blobs of readEach(
    indexed,
    (id) => unlessUnreadable(objects, () => readIndex(objects, id)),
    INDEX_READS_AT_ONCE,
  )) {
    for (const { object } of blobs) hasIndex.add(object);
    yield blobs.filter(isStored).map(asUsed);
  }

  // The journal is read three times, and the read of a broken object can take a minute.
  const unreadable = new Set<string>();
  const readSegment = async (id: string): Promise<readonly CatalogChange[] | null> => {
    const changes = unreadable.has(id) ? null : await unlessUnreadable(objects, () => readChanges(objects, id));
    if (changes === null) unreadable.add(id);
    return changes;
  };
  const readJournal = (): AsyncIterable<readonly CatalogChange[]> =>
    readEach(journal, readSegment, JOURNAL_READS_AT_ONCE);
  const moves = new Map<string, ObjectLocation>();
  for await (const changes of readJournal()) {
    for (const change of changes) {
      if (change.kind === 'move' && sizes.has(change.to.object) && !hasIndex.has(change.to.object))
        moves.getOrInsert(formatName(change.name), change.to);
    }
  }
  const additionsOf = (blobs: readonly CatalogedBlob[]): readonly CatalogChange[] =>
    blobs
      .map((blob) => ({ ...blob, ...moves.get(formatName(blob.name)) }))
      .filter((blob) => isStored(blob) && !hasIndex.has(blob.object))
      .map(asUsed);
  const knownDamage: CatalogChange[] = [];
  for await (const blobs of known) {
    knownDamage.push(...blobs.flatMap(damageOf));
    yield additionsOf(blobs);
  }
  for await (const changes of readJournal()) yield additionsOf(changes.filter((change) => change.kind === 'add'));
  for await (const changes of readJournal())
    yield changes.flatMap((change) => [
      ...retentionOfLog(change, now),
      ...('isDamaged' in change ? damageOf(change) : []),
    ]);
  yield knownDamage;
}

/** Keeps a mark of damage, which the size of an object may not show. The next repair clears it if it is outdated. */
function damageOf({
  name,
  object,
  isDamaged,
}: Pick<CatalogedBlob, 'name' | 'object' | 'isDamaged'>): readonly CatalogChange[] {
  return isDamaged ? [{ kind: 'check', name, object, isDamaged }] : [];
}

/**
 * Returns the retention that a change gives to a log. The plans of pipelines and the events of builds count as logs, and
 * no job in the state has their retention.
 */
function retentionOfLog(change: CatalogChange, now: Timestamp): readonly CatalogChange[] {
  if (change.kind !== 'add' && change.kind !== 'use') return [];
  const { kind, keepUntil } = keepingOf(change, now);
  return kind === 'logs' && keepUntil !== null
    ? [{ kind: 'use', name: change.name, lastUse: keepUntil, account: change.account }]
    : [];
}

function newestFirst(ids: readonly string[]): readonly string[] {
  return [...new Set(ids)].toSorted().toReversed();
}

/** Reads objects concurrently, and yields their items in order. An object that cannot be decoded has none. */
async function* readEach<Item>(
  ids: readonly string[],
  read: (id: string) => Promise<readonly Item[] | null>,
  atOnce: number,
): AsyncGenerator<readonly Item[], void> {
  for (let from = 0; from < ids.length; from += atOnce)
    yield (await Promise.all(ids.slice(from, from + atOnce).map(read))).flatMap((items) => items ?? []);
}
