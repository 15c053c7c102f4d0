import type { Logger } from 'pino';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { isBucketFault } from '../../platform/object-storage/await-bucket.ts';
import type { BucketLog } from '../api/bucket.ts';
import { inBatches } from '../bytes/blob-batch.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BucketObjects } from './bucket-objects.ts';
import type { CatalogChange, CatalogEntry } from './catalog-format.ts';
import type { Housekeeping } from './housekeeping.ts';
import { entriesOfObjects, idsOf, type BucketInventory, isLacking, takeInventory } from './inventory.ts';
import type { Journal } from './journal.ts';
import { intactAmong, intactBlocks, readPacked } from './read-objects.ts';
import { relocateLarge, relocatePacked } from './relocate.ts';

export interface BucketMoveDependencies {
  readonly log: Pick<BucketLog, 'read' | 'endMove'>;
  readonly objects: BucketObjects;
  readonly journal: Journal;
  readonly housekeeping: Pick<Housekeeping, 'rewriteJournal'>;
  readonly logger: Logger;
}

/**
 * Copies the content of the previous bucket to the current one. New content goes to the current bucket, and reads try
 * both, so the cluster keeps working. The catalog is the only record of the progress: a copied blob is in a new object,
 * and a move that was interrupted continues with the objects that the current bucket still lacks.
 */
export class BucketMove {
  readonly #dependencies: BucketMoveDependencies;
  readonly #limits: BlobLimits;
  /** The number of blobs that the last pass could not copy. */
  #leftBefore = 0;

  constructor(dependencies: BucketMoveDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /**
   * Copies what is left, and ends the move if the current bucket then has everything. Nothing is deleted in either.
   * @param mayContinue is asked after each batch, and the call returns if it is false
   */
  async run(mayContinue: () => Promise<boolean>): Promise<void> {
    const { log, journal, housekeeping, logger } = this.#dependencies;
    const inventory = await takeInventory(this.#dependencies);
    const { view } = inventory;
    if (!inventory.isJournalWhole) await housekeeping.rewriteJournal();
    // Damaged blobs are tried too, because this is the last time that their objects can be read.
    const ids = idsOf(inventory, (object) => isLacking(object) || object.size === null);
    let left = 0;
    for await (const all of entriesOfObjects(journal, view, ids, this.#limits)) {
      const limits = { batchBytes: this.#limits.bucketBatchBytes, batchBlobs: this.#limits.bucketSegmentChanges };
      for (const batch of inBatches(all, bytesOf, limits)) {
        left += await this.#copyBatch(batch);
        if (!(await mayContinue())) return;
      }
    }
    // A blob is left behind only if a later pass cannot read it either, because the connection may have been at fault.
    const isFinal = left === 0 || left === this.#leftBefore;
    this.#leftBefore = left;
    if (view.movedIn === undefined || !isFinal || !isComplete(await takeInventory(this.#dependencies))) return;
    await log.endMove(view.movedIn);
    this.#leftBefore = 0;
    logger.info({ lostBlobs: left }, 'the content has moved, and the previous bucket is no longer used');
  }

  /** Ends the move although the previous bucket fails. The next comparison reports what only that bucket had. */
  async abandonIfFailing(): Promise<void> {
    const { log, objects, logger } = this.#dependencies;
    const { movedIn } = await log.read(0);
    if (movedIn === undefined || !objects.isMoving) return;
    try {
      await objects.expectPrevious();
    } catch (err) {
      if (!isBucketFault(err)) throw err;
      logger.warn({ err }, 'the previous bucket is given up');
      await log.endMove(movedIn);
    }
  }

  /** Returns the number of blobs that could not be copied. */
  async #copyBatch(batch: readonly (readonly CatalogEntry[])[]): Promise<number> {
    const { objects, journal, logger } = this.#dependencies;
    const { round } = await journal.catchUp();
    const changes: CatalogChange[] = [];
    let uncopied = 0;
    await forEachAtOnce(batch, this.#limits.bucketUploadsAtOnce, async (entries) => {
      let left = entries;
      // A single wrong answer may be the fault of the connection.
      for (let tries = 0; tries < 2 && left.length > 0; tries += 1) {
        const moves = await this.#copy(left, round);
        const moved = new Set(moves.map(({ name }) => name));
        changes.push(...moves);
        left = left.filter(({ name }) => !moved.has(name));
      }
      // The current bucket may have an object that its list does not show yet.
      const intact = new Set(await intactAmong(objects, left, 'current'));
      if (intact.size === left.length) return;
      await objects.expectPrevious();
      uncopied += left.length - intact.size;
      const lost = left.filter((entry) => !entry.isDamaged && !intact.has(entry));
      if (lost.length === 0) return;
      logger.error({ blobs: lost.length, object: lost[0]?.object }, 'objects in the bucket are missing or damaged');
      for (const { name, object } of lost) changes.push({ kind: 'check', name, object, isDamaged: true });
    });
    await journal.append(changes, round);
    return uncopied;
  }

  /** Copies those blobs of one object that are intact in the previous bucket, and returns their moves. */
  async #copy(entries: readonly CatalogEntry[], round: Timestamp): Promise<readonly CatalogChange[]> {
    const { objects } = this.#dependencies;
    const large = entries.find(({ checksums }) => checksums !== null);
    if (large === undefined)
      return await relocatePacked(objects, round, await readPacked(objects, entries, 'previous'));
    const content = intactBlocks(objects, large, { start: 0, end: large.size }, 'previous');
    return await relocateLarge(objects, round, large, content);
  }
}

function isComplete(inventory: BucketInventory): boolean {
  return inventory.isJournalWhole && idsOf(inventory, isLacking).length === 0;
}

function bytesOf(entries: readonly CatalogEntry[]): number {
  return entries.reduce((sum, { size }) => sum + size, 0);
}
