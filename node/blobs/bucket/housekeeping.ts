import type { Logger } from 'pino';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { CatalogObject, JournalView } from '../../../src/space/bucket.ts';
import { type BlobVerdict, verdictOn } from '../../../src/space/verdict.ts';
import type { BucketLog } from '../api/bucket.ts';
import { inBatches } from '../bytes/blob-batch.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { isRefusal } from './bucket-failures.ts';
import type { BucketObjects, ListedObject } from './bucket-objects.ts';
import type { BucketReader } from './bucket-reader.ts';
import type { CatalogChange, CatalogEntry } from './catalog-format.ts';
import type { CatalogHead } from './bucket-catalog.ts';
import { entriesOfObjects, idsOf, type BucketInventory, isLacking, type UsedObject } from './inventory.ts';
import type { JournalMarks } from './journal-marks.ts';
import type { Journal } from './journal.ts';
import { relocatePacked } from './relocate.ts';
import { expectSingleFailure, unlessUnreadable } from './single-failures.ts';
import { writeChanges, writeIndex, writeParts } from './write-objects.ts';

export interface HousekeepingDependencies {
  readonly log: Pick<BucketLog, 'read' | 'append' | 'checkpoint'>;
  readonly objects: BucketObjects;
  readonly journal: Journal;
  readonly marks: JournalMarks;
  readonly reader: Pick<BucketReader, 'readFromPacks'>;
  readonly logger: Logger;
}

const REQUESTS_AT_ONCE = 8;
/** After this many failed deletions, the key probably cannot delete at all. */
const FAILED_DELETIONS_PER_ROUND = 256;
/** A pack is rewritten once less than this fraction of it is in use. */
const SPARSE_PART = 1 / 2;

/** Frees the space of what the catalog no longer lists, and keeps the journal short and the indexes complete. */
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
   * Replaces a journal whose objects are missing by a checkpoint. No new member could load that journal, but this
   * member still has the whole catalog.
   */
  async rewriteJournal(): Promise<void> {
    const { log, objects, journal, logger } = this.#dependencies;
    const { round } = await journal.catchUp();
    logger.warn('the bucket lacks objects of its journal, so they are written again');
    // A checkpoint needs a later position than the previous one, so an empty segment is appended first.
    await log.append((await writeChanges(objects, round, [])).object, round);
    await this.#writeCheckpoint(await log.read(0));
  }

  /**
   * Deletes the objects that nothing refers to, unless deletions are paused.
   *
   * This is safe for a former leader too. The state refuses new references to objects of old rounds, so an old object
   * that the journal does not refer to at one moment is never referred to again. Only a verification that ends a pause
   * adds such references, and it begins a new round first.
   */
  async deleteUnused(inventory: BucketInventory): Promise<void> {
    const { view, unused } = inventory;
    const { objects, journal, marks } = this.#dependencies;
    // The inventory can take long, so a second writer may have appeared, or even have been taken over.
    if ((await marks.compare()).length > 0 || (await journal.catchUp()).round !== view.round) return;
    const failures: unknown[] = [];
    await forEachAtOnce(unused, REQUESTS_AT_ONCE, async (object) => {
      const verdict = this.#verdictOn(object, inventory);
      if (verdict.stays) return;
      // An object that is locked or broken must not hold up the others.
      await objects.delete(object, verdict).catch(async (error: unknown) => {
        await expectSingleFailure(objects, error);
        if (failures.push(error) >= FAILED_DELETIONS_PER_ROUND) throw error;
      });
    });
    await marks.deleteReplaced(view);
    await objects.removeUnfinished(view.round - this.#limits.bucketUploadMs);
    if (failures.length > 0) throw failures[0];
  }

  /** Returns the ids of the objects with content that `deleteUnused` would delete. */
  contentToDelete(inventory: BucketInventory): readonly string[] {
    const garbage = inventory.unused.filter((object) => !this.#verdictOn(object, inventory).stays);
    return garbage.flatMap(({ folder, id }) => (folder === 'content' ? [id] : []));
  }

  /** Moves the blobs of sparse packs into new ones. The emptied packs are deleted in the next round. */
  async repack(inventory: BucketInventory): Promise<void> {
    const { view } = inventory;
    const sparse = idsOf(inventory, isSparse).slice(0, this.#limits.bucketRepackedPacks);
    for await (const packs of entriesOfObjects(this.#dependencies.journal, view, sparse, this.#limits))
      // The next round finds the packs that this batch leaves out.
      return await this.#repack(packs.flat(), view.round);
  }

  /** Writes the indexes of objects in use. Those of version 0.5 have none. */
  async writeIndexes(inventory: BucketInventory, ids: readonly string[]): Promise<void> {
    const { objects, journal } = this.#dependencies;
    for await (const batch of entriesOfObjects(journal, inventory.view, ids, this.#limits))
      await forEachAtOnce(batch, REQUESTS_AT_ONCE, (entries) => writeIndex(objects, entries));
  }

  #verdictOn({ id, round }: ListedObject, { view, used }: BucketInventory): BlobVerdict {
    return verdictOn({ remover: 'object', isReferenced: used.has(id), round }, view.round, this.#limits);
  }

  async #repack(entries: readonly CatalogEntry[], round: Timestamp): Promise<void> {
    const { objects, journal, reader } = this.#dependencies;
    const limits = { batchBytes: this.#limits.bucketPackBytes, batchBlobs: this.#limits.bucketSegmentChanges };
    // A large blob fills its object, which can only seem sparse if another program has replaced it.
    const small = entries.filter(({ checksums, isDamaged }) => checksums === null && !isDamaged);
    for (const batch of inBatches(small, ({ size }) => size, limits)) {
      const read: { readonly blob: CatalogEntry; readonly bytes: Uint8Array }[] = [];
      // A pack that cannot be read, such as an archived one, stays as it is.
      await forEachAtOnce(Map.groupBy(batch, ({ object }) => object).values(), REQUESTS_AT_ONCE, async (pack) => {
        const blobs = await unlessUnreadable(objects, () => reader.readFromPacks(pack));
        for (const blob of blobs ?? []) read.push({ blob, bytes: blob.bytes });
      });
      await journal.append(await relocatePacked(objects, round, read), round);
    }
  }

  async #writeCheckpoint(view: JournalView): Promise<void> {
    const { log, objects, journal, marks } = this.#dependencies;
    const { round } = view;
    const scanned: { head: CatalogHead | null } = { head: null };
    async function* pages(): AsyncGenerator<readonly CatalogChange[], void> {
      for await (const { head, entries } of journal.scanAfter(view)) {
        scanned.head = head;
        yield entries.map(({ position: _, ...blob }) => ({ kind: 'add', ...blob }));
      }
    }
    const parts = await writeParts(objects, round, pages(), this.#limits);
    const { position = 0, segment = null } = scanned.head ?? {};
    if (segment === null) return;
    await marks.compare().catch((error: unknown) => {
      // With a key that cannot list, the journal must still be shortened. Nothing is deleted then.
      if (!isRefusal(error)) throw error;
    });
    await log.checkpoint({ position, segment, parts }, round);
  }
}

function isSparse(object: UsedObject): boolean {
  return object.end !== null && !isLacking(object) && object.bytes < (object.size ?? 0) * SPARSE_PART;
}

function bytesOf(objects: readonly CatalogObject[] = []): number {
  return objects.reduce((sum, { bytes }) => sum + bytes, 0);
}
