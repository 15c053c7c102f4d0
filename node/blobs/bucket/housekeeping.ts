import type { Logger } from 'pino';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { CatalogObject, JournalView } from '../../../src/space/bucket.ts';
import { verdictOn } from '../../../src/space/verdict.ts';
import type { BucketLog } from '../api/bucket.ts';
import { inBatches } from '../bytes/blob-batch.ts';
import { concat } from '../bytes/blob-bytes.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BucketObjects, ListedObject, ObjectFolder } from './bucket-objects.ts';
import type { BucketReader } from './bucket-reader.ts';
import type { CatalogChange, CatalogEntry } from './catalog-format.ts';
import type { BucketCatalog, CatalogHead, CatalogPage } from './bucket-catalog.ts';
import type { Journal } from './journal.ts';
import { writeChanges, writePack } from './write-objects.ts';

export interface HousekeepingDependencies {
  readonly log: Pick<BucketLog, 'read' | 'append' | 'checkpoint'>;
  readonly objects: BucketObjects;
  readonly catalog: BucketCatalog;
  readonly journal: Journal;
  readonly reader: Pick<BucketReader, 'readFromPacks'>;
  readonly logger: Logger;
}

const REQUESTS_AT_ONCE = 8;
/** A pack is rewritten once less than this fraction of it is in use. */
const SPARSE_PART = 1 / 2;

/** Frees the space of what the catalog no longer lists, and keeps the journal short. Only the leader does this. */
export class Housekeeping {
  readonly #dependencies: HousekeepingDependencies;
  readonly #limits: BlobLimits;

  constructor(dependencies: HousekeepingDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** Replaces the journal by a checkpoint once it has many segments, or more bytes than the last checkpoint. */
  async shortenJournal(): Promise<void> {
    const view = await this.#dependencies.log.read(0);
    const { checkpoint, segments } = view;
    const isLong =
      segments.length >= this.#limits.bucketJournalSegments || bytesOf(segments) > bytesOf(checkpoint?.parts);
    if (!isLong) return;
    await this.#writeCheckpoint(view);
  }

  /**
   * Deletes the objects that nothing refers to, reports those that are missing, and moves the blobs out of sparse
   * packs.
   *
   * This is safe for a former leader too. The state refuses new references to objects of old rounds, so an old object
   * that the journal does not refer to at one moment is never referred to again.
   */
  async deleteUnused(): Promise<void> {
    const { log, objects } = this.#dependencies;
    const view = await log.read(0);
    const { bucketUploadMs, bucketRepackedPacks } = this.#limits;
    const closedBefore = view.round - bucketUploadMs;
    const usedBytes = new Map<string, number>();
    // This set starts with every object that holds an undamaged blob. Objects that the bucket lists are removed below,
    // which leaves the ones that may be missing.
    const unlisted = new Set<string>();
    for await (const { entries } of this.#scanAfter(view)) {
      for (const { object, size, isDamaged } of entries) {
        usedBytes.set(object, (usedBytes.get(object) ?? 0) + size);
        if (!isDamaged) unlisted.add(object);
      }
    }
    await objects.expectOwner();

    const sparse = new Set<string>();
    const isGarbage = (round: Timestamp, isReferenced: boolean): boolean =>
      !verdictOn({ remover: 'object', isReferenced, round }, view.round, this.#limits).stays;
    await this.#deleteFrom('content', ({ id, size, round }) => {
      const used = usedBytes.get(id);
      if (used === undefined) return isGarbage(round, false);
      if (unlisted.delete(id) && used < size * SPARSE_PART && sparse.size < bucketRepackedPacks) sparse.add(id);
      return false;
    });
    const described = new Set([...view.segments, ...(view.checkpoint?.parts ?? [])].map(({ id }) => id));
    const unlistedOfJournal = new Set(described);
    await this.#deleteFrom('catalog', ({ id, round }) => {
      unlistedOfJournal.delete(id);
      return isGarbage(round, described.has(id));
    });
    if (unlistedOfJournal.size > 0) await this.#replaceJournal(view.round);
    if (unlisted.size > 0) await this.#reportMissing(unlisted, view);
    if (sparse.size > 0) await this.#repack(await this.#entriesIn(sparse, view), view.round);
    await objects.removeUnfinished(closedBefore);
  }

  /**
   * Replaces a journal whose objects are missing by a checkpoint. No new member could load that journal, but this
   * member still has the whole catalog.
   */
  async #replaceJournal(round: Timestamp): Promise<void> {
    const { log, objects, logger } = this.#dependencies;
    logger.warn('the bucket does not list all objects of its catalog, so they are written again');
    // A checkpoint needs a later position than the previous one, so an empty segment is appended first.
    await log.append((await writeChanges(objects, round, [])).object, round);
    await this.#writeCheckpoint(await log.read(0));
  }

  async #writeCheckpoint(view: JournalView): Promise<void> {
    const { log, objects } = this.#dependencies;
    const { round } = view;
    const parts: CatalogObject[] = [];
    let changes: CatalogChange[] = [];
    let head: CatalogHead | null = null;
    for await (const page of this.#scanAfter(view)) {
      head = page.head;
      for (const { position: _, ...blob } of page.entries) changes.push({ kind: 'add', ...blob });
      if (changes.length < this.#limits.bucketCheckpointPartBlobs) continue;
      parts.push((await writeChanges(objects, round, changes)).object);
      changes = [];
    }
    if (changes.length > 0) parts.push((await writeChanges(objects, round, changes)).object);
    if (head !== null && head.segment !== null)
      await log.checkpoint({ position: head.position, segment: head.segment, parts }, round);
  }

  async #deleteFrom(folder: ObjectFolder, isUnused: (object: ListedObject) => boolean): Promise<void> {
    const { objects } = this.#dependencies;
    await forEachAtOnce(objects.list(folder), REQUESTS_AT_ONCE, async (object) => {
      if (isUnused(object)) await objects.delete(folder, object.id);
    });
  }

  /**
   * Marks the blobs of missing objects as damaged. Members may still have copies of them, and would remove those if the
   * catalog did not record the loss.
   */
  async #reportMissing(unlisted: ReadonlySet<string>, view: JournalView): Promise<void> {
    const { objects, journal, logger } = this.#dependencies;
    const missing = new Set<string>();
    await forEachAtOnce(unlisted.values().take(this.#limits.bucketRepackedPacks), REQUESTS_AT_ONCE, async (id) => {
      // The listings of some services are only eventually consistent, so a read confirms that the object is missing.
      const found = await objects.get('content', id, { offset: 0, length: 1 });
      if (found === null) missing.add(id);
      else await concat(found);
    });
    if (missing.size === 0) return;
    await objects.expectOwner();
    const entries = await this.#entriesIn(missing, view);
    if (entries.length === 0) return;
    logger.error({ objects: missing.size, object: entries[0]?.object }, 'objects in the bucket are missing');
    const checks = entries.map(({ name, object }): CatalogChange => ({ kind: 'check', name, object, isDamaged: true }));
    await journal.append(checks, view.round);
  }

  /**
   * Returns the entries of these objects, grouped by object. Whole objects are left out to stay within
   * `bucketRepackedBlobs`.
   */
  async #entriesIn(ids: ReadonlySet<string>, view: JournalView): Promise<readonly CatalogEntry[]> {
    const found = new Map(ids.values().map((id) => [id, [] as CatalogEntry[]]));
    let count = 0;
    for await (const { entries } of this.#scanAfter(view)) {
      for (const entry of entries) if (found.get(entry.object)?.push(entry) !== undefined) count += 1;
      // The next round finds the objects that are left out here.
      for (const [id, left] of found) {
        if (count <= this.#limits.bucketRepackedBlobs) break;
        count -= left.length;
        found.delete(id);
      }
    }
    return [...found.values()].flat();
  }

  /** Moves blobs into new packs. The emptied packs are deleted in the next round. */
  async #repack(entries: readonly CatalogEntry[], round: Timestamp): Promise<void> {
    const { objects, journal, reader } = this.#dependencies;
    const limits = { batchBytes: this.#limits.bucketPackBytes, batchBlobs: this.#limits.bucketSegmentChanges };
    // A large blob fills its object, which can only seem sparse if another program has replaced it.
    const small = entries.filter(({ checksums }) => checksums === null);
    for (const batch of inBatches(small, ({ size }) => size, limits)) {
      const packed = await writePack(objects, round, await reader.readFromPacks(batch));
      const moves = packed.map(({ blob, location }): CatalogChange => {
        return { kind: 'move', name: blob.name, from: blob.object, to: location };
      });
      await journal.append(moves, round);
    }
  }

  /**
   * Scans a catalog that has all segments of the view. The scan fails if the catalog is being loaded again, because
   * objects would then look unused.
   */
  async *#scanAfter({ segments, checkpoint }: JournalView): AsyncGenerator<CatalogPage, void> {
    const { catalog, journal } = this.#dependencies;
    const position = segments.at(-1)?.position ?? checkpoint?.position ?? 0;
    await journal.catchUp();
    for await (const page of catalog.scan()) {
      if (page.head.position < position) throw new Fault('bucketUnavailable', 'the catalog is being loaded again');
      yield page;
    }
  }
}

function bytesOf(objects: readonly CatalogObject[] = []): number {
  return objects.reduce((sum, { bytes }) => sum + bytes, 0);
}
