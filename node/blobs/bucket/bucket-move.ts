import type { Logger } from 'pino';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { isBucketFault, nullIfBucketFails } from '../../platform/object-storage/await-bucket.ts';
import type { BucketLog } from '../api/bucket.ts';
import { inBatches } from '../bytes/blob-batch.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { ThrottledRead } from './bucket-failures.ts';
import type { BucketObjects } from './bucket-objects.ts';
import type { CatalogChange, CatalogEntry } from './catalog-format.ts';
import type { Housekeeping } from './housekeeping.ts';
import { entriesOfObjects, idsOf, type BucketInventory, isLacking, takeInventory } from './inventory.ts';
import type { Journal } from './journal.ts';
import type { ObjectRepair } from './object-repair.ts';
import { intactAmong, intactBlocks, readPacked } from './read-objects.ts';
import { relocateLarge, relocatePacked } from './relocate.ts';
import { unlessUnreadable } from './single-failures.ts';
import { writeChanges } from './write-objects.ts';

export interface BucketMoveDependencies {
  readonly log: Pick<BucketLog, 'read' | 'endMove'>;
  readonly objects: BucketObjects;
  readonly journal: Journal;
  readonly housekeeping: Pick<Housekeeping, 'rewriteJournal'>;
  readonly repair: Pick<ObjectRepair, 'recoverFromEither'>;
  readonly logger: Logger;
}

/** What one pass over the objects has left in the previous bucket. */
interface Pass {
  /** The number of blobs that are missing or damaged there. */
  lost: number;
  /** The last error with which an object could not be read or written. */
  failure: Fault | null;
}

/**
 * Copies the content of the previous bucket to the current one. New content goes to the current bucket, and reads try
 * both, so the cluster keeps working. The catalog is the only record of the progress: a copied blob is in a new object,
 * and a move that was interrupted continues with the objects that the current bucket still lacks.
 */
export class BucketMove {
  readonly #dependencies: BucketMoveDependencies;
  readonly #limits: BlobLimits;
  /** The number of blobs that the last pass has found lost. */
  #lostBefore = 0;

  constructor(dependencies: BucketMoveDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /**
   * Copies what is left, and ends the move if the current bucket then has everything. Nothing is deleted in either.
   * @param mayContinue is asked after each batch, and the call returns if it is false
   * @throws Fault `bucketUnavailable`. If only some objects fail, all others have been copied by then
   */
  async run(mayContinue: () => Promise<boolean>): Promise<void> {
    const { log, logger } = this.#dependencies;
    const { movedIn } = await log.read(0);
    const pass = await this.#copyAll(mayContinue);
    if (pass === null) return;
    if (pass.failure !== null) throw pass.failure;
    // A blob is left behind only if a later pass cannot read it either, because the connection may have been at fault.
    const isFinal = pass.lost === 0 || pass.lost === this.#lostBefore;
    this.#lostBefore = pass.lost;
    if (movedIn === undefined || !isFinal || !isComplete(await takeInventory(this.#dependencies))) return;
    if ((await this.#recoverSpares()) > 0) return;
    await log.endMove(movedIn);
    this.#lostBefore = 0;
    logger.info({ lostBlobs: pass.lost }, 'the content has moved, and the previous bucket is no longer used');
  }

  /**
   * Copies what can still be copied, and ends the move without the rest. The next comparison reports what only the
   * previous bucket had.
   */
  async endWithLoss(signal: AbortSignal): Promise<void> {
    const { log, objects, repair, logger } = this.#dependencies;
    const { movedIn } = await log.read(0);
    if (movedIn === undefined || !objects.isMoving) return;
    const isReadable = (await objects.expectPrevious().catch(nullIfBucketFails)) !== null;
    const pass = isReadable ? await this.#copyAll(async () => !signal.aborted) : null;
    if (pass !== null) {
      await repair.recoverFromEither(signal).catch((err: unknown) => {
        if (!isBucketFault(err) || err instanceof ThrottledRead) throw err;
        logger.warn({ err }, 'the previous bucket could not be searched for lost blobs');
      });
    }
    signal.throwIfAborted();
    logger.warn('the rest of the previous bucket is given up');
    await log.endMove(movedIn);
  }

  /**
   * Returns the number of lost blobs that another object had. If the current bucket has lost a copy, the previous one
   * still has the original, which the catalog no longer names.
   */
  async #recoverSpares(): Promise<number> {
    const { healed, unexamined } = await this.#dependencies.repair.recoverFromEither();
    const [id] = unexamined;
    if (id === undefined) return healed;
    const next = '`quorate storage verify --accept-loss` ends the move without it';
    throw new Fault(
      'bucketUnavailable',
      `the search for lost blobs has failed at an object whose key ends with ${id}; ${next}`,
    );
  }

  /** Tries once to copy each object that the current bucket lacks. Returns null if it was stopped. */
  async #copyAll(mayContinue: () => Promise<boolean>): Promise<Pass | null> {
    const { journal, housekeeping } = this.#dependencies;
    const inventory = await takeInventory(this.#dependencies);
    if (!inventory.isJournalWhole) await housekeeping.rewriteJournal();
    // Damaged blobs are tried too, because this is the last time that their objects can be read.
    const ids = idsOf(inventory, (object) => isLacking(object) || object.hasDamagedBlobs);
    const limits = { batchBytes: this.#limits.bucketBatchBytes, batchBlobs: this.#limits.bucketSegmentChanges };
    const pass: Pass = { lost: 0, failure: null };
    for await (const all of entriesOfObjects(journal, inventory.view, ids, this.#limits)) {
      for (const batch of inBatches(all, bytesOf, limits)) {
        await this.#copyBatch(batch, pass);
        if (!(await mayContinue())) return null;
      }
    }
    return pass;
  }

  async #copyBatch(batch: readonly (readonly CatalogEntry[])[], pass: Pass): Promise<void> {
    const { objects, journal } = this.#dependencies;
    const { round } = await journal.catchUp();
    const changes: CatalogChange[] = [];
    await forEachAtOnce(batch, this.#limits.bucketUploadsAtOnce, async (entries) => {
      try {
        const { moves, lost } = await this.#copyOrGiveUp(entries, round);
        pass.lost += lost.length;
        changes.push(...moves);
        for (const { name, object, isDamaged } of lost)
          if (!isDamaged) changes.push({ kind: 'check', name, object, isDamaged: true });
      } catch (error) {
        if (!isBucketFault(error)) throw error;
        // The pass goes on if the failure concerns only this object, because both buckets work otherwise.
        await objects.expectPrevious();
        await writeChanges(objects, round, []);
        pass.failure = error;
      }
    });
    await journal.append(changes, round);
  }

  /** Returns the moves of one object's blobs, and the blobs that neither bucket has intact. */
  async #copyOrGiveUp(
    entries: readonly CatalogEntry[],
    round: Timestamp,
  ): Promise<{ readonly moves: readonly CatalogChange[]; readonly lost: readonly CatalogEntry[] }> {
    const { objects, logger } = this.#dependencies;
    const moves: CatalogChange[] = [];
    let left = entries;
    // A single wrong answer may be the fault of the connection.
    for (let tries = 0; tries < 2 && left.length > 0; tries += 1) {
      moves.push(...(await this.#copy(left, round)));
      const moved = new Set(moves.map(({ name }) => name));
      left = left.filter(({ name }) => !moved.has(name));
    }
    // The current bucket may have an object that its list does not show yet.
    const intact = new Set(await unlessUnreadable(objects, () => intactAmong(objects, left, 'current')));
    const lost = left.filter((entry) => !intact.has(entry));
    if (lost.length > 0) {
      await objects.expectPrevious();
      logger.error({ blobs: lost.length, object: lost[0]?.object }, 'objects in the bucket are missing or damaged');
    }
    return { moves, lost };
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
