import type { Logger } from 'pino';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BucketCatalog } from './bucket-catalog.ts';
import type { BucketObjects } from './bucket-objects.ts';
import { type CatalogChange, type CatalogEntry, endOf } from './catalog-format.ts';
import type { Housekeeping } from './housekeeping.ts';
import { entriesOfObjects, idsOf, type BucketInventory, isDamagedButListed, isLacking } from './inventory.ts';
import type { Journal } from './journal.ts';
import { hasEnd, intactAmong, intactBlocks, readPacked } from './read-objects.ts';
import { relocateLarge, relocatePacked } from './relocate.ts';
import { unlessUnreadable } from './single-failures.ts';
import { forEachSpare, type SpareCopy } from './spare-copies.ts';

export interface ObjectRepairDependencies {
  readonly objects: BucketObjects;
  readonly catalog: Pick<BucketCatalog, 'head'>;
  readonly journal: Pick<Journal, 'append' | 'findLatest' | 'scanAfter' | 'round'>;
  readonly housekeeping: Pick<Housekeeping, 'rewriteJournal'>;
  readonly logger: Logger;
}

export interface RepairResult {
  /** The number of damaged blobs that were found intact. */
  readonly healed: number;
  /** The objects that may have or name the last copy of a damaged blob, because a request has failed or a new copy is unchecked. */
  readonly unexamined: ReadonlySet<string>;
}

const REQUESTS_AT_ONCE = 8;

/**
 * Makes the catalog agree with what the bucket has. It deletes nothing, so any member may do it. A blob that it marks
 * as damaged is uploaded again by the members that still have a copy.
 */
export class ObjectRepair {
  readonly #dependencies: ObjectRepairDependencies;
  readonly #limits: BlobLimits;
  #damagedSoFar = 0;

  constructor(dependencies: ObjectRepairDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** How many blobs this member has marked as damaged since its start. */
  get damagedSoFar(): number {
    return this.#damagedSoFar;
  }

  /**
   * Repairs what the sizes of the objects show, and reads the damaged ones in case they have been brought back.
   * @param searched the objects in which other copies of damaged blobs are looked for. Each costs a request
   */
  async repair(
    inventory: BucketInventory,
    searched: 'unused' | 'all' = 'unused',
    signal?: AbortSignal,
  ): Promise<RepairResult> {
    await this.#check(inventory, idsOf(inventory, isLacking), (entries) => this.#findCutOff(inventory, entries));
    if (!inventory.isJournalWhole) await this.#dependencies.housekeeping.rewriteJournal();
    const healedInPlace = await this.read(inventory, idsOf(inventory, isDamagedButListed));
    const { healed, unexamined } = await this.#recoverFrom(
      objectsToSearch(inventory, searched),
      'mayBeDeleted',
      signal,
    );
    return { healed: healedInPlace + healed, unexamined };
  }

  /**
   * Reads objects whole, and records for each of their blobs whether it is intact.
   * @returns the number of blobs that counted as damaged, but are intact
   */
  async read(inventory: BucketInventory, ids: readonly string[], signal?: AbortSignal): Promise<number> {
    const { objects } = this.#dependencies;
    // An object that the bucket refuses to show, such as an archived one, is of no more use than a damaged one.
    const read = async (entries: readonly CatalogEntry[]): Promise<readonly CatalogEntry[]> =>
      (await unlessUnreadable(objects, () => intactAmong(objects, entries))) ?? [];
    let healed = 0;
    await this.#check(inventory, ids, async (entries) => {
      signal?.throwIfAborted();
      const intact = new Set(await read(entries));
      // A single wrong answer may be the fault of the connection.
      for (const entry of await read(entries.filter((one) => !intact.has(one)))) intact.add(entry);
      healed += entries.filter((entry) => entry.isDamaged && intact.has(entry)).length;
      return entries.filter((entry) => entry.isDamaged === intact.has(entry));
    });
    return healed;
  }

  /**
   * Reads the objects in use that have a blob of which one of the searched objects has a spare copy. That finds damage
   * while the spare copy can still repair it.
   * @param searched the ids of the objects that may be deleted next
   */
  async readWhereSpare(
    inventory: BucketInventory,
    searched: 'all' | readonly string[],
    signal?: AbortSignal,
  ): Promise<RepairResult> {
    const inUse = new Set<string>();
    const ids = searched === 'all' ? objectsToSearch(inventory, searched) : searched;
    const unexamined = await forEachSpare(this.#dependencies, { ids, blobs: 'all', signal }, async (copies) => {
      for (const { entry } of copies) inUse.add(entry.object);
      return false;
    });
    return { healed: await this.read(inventory, [...inUse], signal), unexamined };
  }

  /** Looks for the damaged blobs in all objects of both buckets, before a move leaves the previous one. */
  async recoverFromEither(signal?: AbortSignal): Promise<RepairResult> {
    const { catalog, objects } = this.#dependencies;
    const listed = catalog.head.damagedBlobs === 0 ? [] : objects.listEither('content');
    const ids = await Array.fromAsync(listed, ({ id }) => id);
    return await this.#recoverFrom([...new Set(ids)], 'stay', signal);
  }

  /** @param findWrong returns the entries of one object whose `isDamaged` is wrong */
  async #check(
    { view }: BucketInventory,
    ids: readonly string[],
    findWrong: (entries: readonly CatalogEntry[]) => Promise<readonly CatalogEntry[]>,
  ): Promise<void> {
    const { objects, journal, logger } = this.#dependencies;
    for await (const batch of entriesOfObjects(journal, view, ids, this.#limits)) {
      const wrong: CatalogEntry[] = [];
      await forEachAtOnce(batch, REQUESTS_AT_ONCE, async (entries) => wrong.push(...(await findWrong(entries))));
      if (wrong.length === 0) continue;
      await objects.expectOwner();
      const lost = wrong.filter(({ isDamaged }) => !isDamaged);
      this.#damagedSoFar += lost.length;
      if (lost.length > 0)
        logger.error({ blobs: lost.length, object: lost[0]?.object }, 'objects in the bucket are missing or damaged');
      const checks = wrong.map(({ name, object, isDamaged }): CatalogChange => ({
        kind: 'check',
        name,
        object,
        isDamaged: !isDamaged,
      }));
      await journal.append(checks, journal.round);
    }
  }

  /** Returns the blobs of a lacking object that it is too short for, if they do not count as damaged yet. */
  async #findCutOff({ used }: BucketInventory, entries: readonly CatalogEntry[]): Promise<readonly CatalogEntry[]> {
    const beyond = entries
      .filter((entry) => !entry.isDamaged && endOf(entry) > (used.get(entry.object)?.size ?? -1))
      .toSorted((one, other) => endOf(one) - endOf(other));
    const last = beyond.at(-1);
    // The lists of some services are only eventually consistent, so a read confirms the loss.
    return last === undefined || (await hasEnd(this.#dependencies.objects, last)) ? [] : beyond;
  }

  /**
   * Looks for damaged blobs in other objects, above all in those that would soon be deleted. A second upload or a pack
   * that has been rewritten may hold the last copy.
   * @param sources what becomes of these objects afterwards
   */
  async #recoverFrom(
    ids: readonly string[],
    sources: 'mayBeDeleted' | 'stay',
    signal: AbortSignal | undefined,
  ): Promise<RepairResult> {
    const { catalog, journal } = this.#dependencies;
    if (catalog.head.damagedBlobs === 0) return { healed: 0, unexamined: new Set() };
    const recovered = new Set<string>();
    const visit = async (copies: readonly SpareCopy[]): Promise<boolean> => {
      let left = copies;
      // A single wrong answer may be the fault of the connection.
      for (let tries = 0; tries < 2 && left.length > 0; tries += 1) {
        const { round } = journal;
        const moves = await this.#copyOut(left, round);
        await journal.append(moves, round);
        const moved = new Set(moves.map(({ name }) => name.hash));
        for (const hash of moved) recovered.add(hash);
        left = left.filter(({ name }) => !moved.has(name.hash));
      }
      // The bucket may have damaged the new copies too. The next round reads them before it deletes this object.
      return sources === 'mayBeDeleted' && left.length < copies.length;
    };
    const unexamined = await forEachSpare(this.#dependencies, { ids, blobs: 'damaged', signal }, visit);
    return { healed: recovered.size, unexamined };
  }

  /** Copies intact blobs into a new object, because a leader may be about to delete or rewrite theirs. */
  async #copyOut(copies: readonly SpareCopy[], round: Timestamp): Promise<readonly CatalogChange[]> {
    const { objects } = this.#dependencies;
    const large = copies.find(({ checksums }) => checksums !== null);
    if (large !== undefined)
      return await relocateLarge(
        objects,
        round,
        large.entry,
        intactBlocks(objects, large, { start: 0, end: large.size }),
      );
    const read = await readPacked(objects, copies);
    return await relocatePacked(
      objects,
      round,
      read.map(({ blob, bytes }) => ({ blob: blob.entry, bytes })),
    );
  }
}

function objectsToSearch(inventory: BucketInventory, searched: 'unused' | 'all'): readonly string[] {
  const unused = inventory.unused.flatMap(({ folder, id }) => (folder === 'content' ? [id] : []));
  return searched === 'unused' ? unused : [...unused, ...idsOf(inventory, ({ hasIndex }) => hasIndex)];
}
