import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { JournalView } from '../../../src/space/bucket.ts';
import type { BucketLog, OwnedContent, VerifyOptions, VerifyReport } from '../api/bucket.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BucketCatalog } from './bucket-catalog.ts';
import type { BucketMove } from './bucket-move.ts';
import type { BucketObjects } from './bucket-objects.ts';
import type { CatalogChange } from './catalog-format.ts';
import type { Housekeeping } from './housekeeping.ts';
import { idsOf, type BucketInventory, isLacking, lacksIndex, takeInventory } from './inventory.ts';
import type { JobRetention } from './job-retention.ts';
import type { JournalMarks } from './journal-marks.ts';
import type { Journal } from './journal.ts';
import type { ObjectRepair } from './object-repair.ts';
import { blobsBelow, ownedContent, type ReadFolder, reportingDamage } from './owned-content.ts';
import { readIndex } from './read-objects.ts';
import { rebuildCatalog } from './rebuild-catalog.ts';
import { unlessUnreadable } from './single-failures.ts';

export interface VerificationDependencies {
  readonly log: Pick<BucketLog, 'read' | 'owners' | 'beginRound' | 'acceptGaps'>;
  readonly objects: BucketObjects;
  readonly catalog: Pick<BucketCatalog, 'head'>;
  readonly journal: Journal;
  readonly marks: JournalMarks;
  readonly repair: ObjectRepair;
  readonly housekeeping: Pick<Housekeeping, 'writeIndexes'>;
  readonly move: Pick<BucketMove, 'endWithLoss'>;
  readonly jobs: Pick<JobRetention, 'renew'>;
  readonly readFolder: ReadFolder;
  /** Returns whether a member or the bucket has an intact copy of a blob. */
  readonly exists: (name: BlobName) => Promise<boolean>;
  /** Returns the maximum total size of the blobs in the bucket. */
  readonly spaceBytes: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

const QUESTIONS_AT_ONCE = 16;

/** Compares the catalog with the bucket for an operator, repairs what it can, and ends the deletion pauses. */
export class Verification {
  readonly #dependencies: VerificationDependencies;
  readonly #limits: Pick<BlobLimits, 'bucketIdleMs'>;
  #isRunning = false;

  constructor(dependencies: VerificationDependencies, limits: Pick<BlobLimits, 'bucketIdleMs'>) {
    this.#limits = limits;
    this.#dependencies = dependencies;
  }

  /** @throws Rejection `conflict` if this member is verifying already; Fault `bucketUnavailable`, `blobUnavailable` */
  async run(options: VerifyOptions, signal: AbortSignal): Promise<VerifyReport> {
    if (this.#isRunning) throw new Rejection('conflict', 'this member is already verifying the bucket');
    this.#isRunning = true;
    try {
      return await this.#verify(options, signal);
    } finally {
      this.#isRunning = false;
    }
  }

  async #verify({ readsAll, takesOver, acceptsLoss }: VerifyOptions, signal: AbortSignal): Promise<VerifyReport> {
    const { log, objects, catalog, marks, repair, housekeeping, move, jobs, spaceBytes } = this.#dependencies;
    await objects.expectOwner();
    if (acceptsLoss) await move.endWithLoss(signal);
    const { isMoving } = objects;
    const ending = (await marks.compare()).filter((pause) => pause === 'rebuilt' || takesOver);
    let recoveredBlobs = ending.length > 0 ? await this.#addUnlisted(signal) : 0;

    const before = { damaged: catalog.head.damagedBlobs, marked: repair.damagedSoFar, recovered: recoveredBlobs };
    const inventory = await takeInventory(this.#dependencies);
    if (readsAll) recoveredBlobs += await repair.read(inventory, [...inventory.used.keys()], signal);
    // A rebuild cannot know which of two copies is intact, and the spare one will be deleted.
    else if (ending.length > 0) recoveredBlobs += (await repair.readWhereSpare(inventory, 'all', signal)).healed;
    recoveredBlobs += (await repair.repair(inventory, 'all', signal)).healed;
    const damagedIndexes = readsAll ? await this.#findDamagedIndexes(inventory, signal) : [];
    await housekeeping.writeIndexes(inventory, [...idsOf(inventory, lacksIndex), ...damagedIndexes]);
    if (ending.length > 0 || recoveredBlobs > 0) await jobs.renew(signal);

    // After a rebuild, any blob may have been lost.
    const completeSince = ending.length > 0 ? -Infinity : (inventory.view.completeSince ?? Infinity);
    const affected = await this.#findAffected(completeSince, signal);
    const { blobsOnDisks, lostBlobs } = await this.#countDamage(inventory.view);
    // Members may have uploaded damaged blobs again meanwhile, and nothing has checked those objects.
    const damaged = before.damaged + repair.damagedSoFar - before.marked;
    const unchecked = damaged - (recoveredBlobs - before.recovered) - lostBlobs;
    const damage = { blobsOnDisks: Math.max(blobsOnDisks, unchecked), lostBlobs };
    const unlistedObjects = isMoving ? 0 : await this.#countOnlyReadable(inventory);
    signal.throwIfAborted();
    if (acceptsLoss) await log.acceptGaps();
    // Objects that an operator brings back are not in a rebuilt catalog, so only the pause keeps them from deletion.
    const mayAwait = ending.includes('rebuilt') && !acceptsLoss;
    const awaitsContent = mayAwait && affected.affectedCount > 0;
    // An adoption has the space of its backup, which an operator may have raised since.
    const awaitsSpace = mayAwait && catalog.head.bytes > spaceBytes();
    for (const pause of ending) if (pause !== 'rebuilt' || !(awaitsContent || awaitsSpace)) await marks.release(pause);
    const totals = { objects: inventory.used.size, blobs: catalog.head.entries, recoveredBlobs, unlistedObjects };
    return {
      ...totals,
      ...damage,
      ...affected,
      awaitsContent,
      awaitsSpace,
      isMoving,
      hasSecondWriter: marks.pauses.includes('secondWriter'),
    };
  }

  /**
   * Counts the objects that the repair could read although the bucket does not list them. A replica, such as MinIO's,
   * forwards the reads of what it lacks, so these objects may exist only in its original.
   */
  async #countOnlyReadable(before: BucketInventory): Promise<number> {
    const lacking = new Set(idsOf(before, isLacking));
    if (lacking.size === 0) return 0;
    return idsOf(await takeInventory(this.#dependencies), isLacking).filter((id) => lacking.has(id)).length;
  }

  /** Adds the blobs that the bucket has and the catalog lacks, so that they expire like others. Returns their number. */
  async #addUnlisted(signal: AbortSignal): Promise<number> {
    const { log, objects, journal, now } = this.#dependencies;
    // This stops a leader that has found these objects unused before the pause began.
    await log.beginRound();
    let added = 0;
    for await (const changes of rebuildCatalog(objects, now())) {
      signal.throwIfAborted();
      const entries = await journal.findLatest(changes.map(({ name }) => name));
      const isNews = (change: CatalogChange, at: number): boolean => {
        const entry = entries[at] ?? null;
        if (entry === null) return change.kind === 'add';
        if (change.kind === 'check') return change.object === entry.object && !entry.isDamaged;
        return change.kind === 'use' && change.lastUse > entry.lastUse;
      };
      const news = changes.filter(isNews);
      added += new Set(news.flatMap(({ kind, name }) => (kind === 'add' ? [name.hash] : []))).size;
      await journal.append(news, journal.round);
    }
    return added;
  }

  async #findDamagedIndexes(inventory: BucketInventory, signal: AbortSignal): Promise<readonly string[]> {
    const { objects } = this.#dependencies;
    const damaged: string[] = [];
    await forEachAtOnce(
      idsOf(inventory, ({ hasIndex }) => hasIndex),
      QUESTIONS_AT_ONCE,
      async (id) => {
        signal.throwIfAborted();
        if ((await unlessUnreadable(objects, () => readIndex(objects, id))) === null) damaged.push(id);
      },
    );
    return damaged;
  }

  async #countDamage(view: JournalView): Promise<Pick<VerifyReport, 'blobsOnDisks' | 'lostBlobs'>> {
    const { journal, exists } = this.#dependencies;
    const counts = { blobsOnDisks: 0, lostBlobs: 0 };
    for await (const { head, entries } of journal.scanAfter(view)) {
      if (head.damagedBlobs === 0) break;
      const damaged = entries.filter(({ isDamaged }) => isDamaged);
      await forEachAtOnce(damaged, QUESTIONS_AT_ONCE, async ({ name }) => {
        counts[(await exists(name)) ? 'blobsOnDisks' : 'lostBlobs'] += 1;
      });
    }
    return counts;
  }

  /** @param completeSince outputs and logs of earlier attempts may have given way, so only their damage counts */
  async #findAffected(
    completeSince: Timestamp,
    signal: AbortSignal,
  ): Promise<Pick<VerifyReport, 'affected' | 'affectedCount'>> {
    const { log, catalog, journal, now } = this.#dependencies;
    // Blobs expire by this time, which a clock that is ahead does not change.
    const time = Math.min(journal.round, now());
    const affected: VerifyReport['affected'][number][] = [];
    let affectedCount = 0;
    for (const owners of ['names', 'jobs'] as const) {
      for await (const owned of ownedContent(log, owners)) {
        signal.throwIfAborted();
        const { kind, project, name, part, keepUntil, isNeeded = false, endedAt = 0 } = owned;
        const isOld = keepUntil !== null && keepUntil + this.#limits.bucketIdleMs <= time;
        // Old outputs may have expired before they were needed, so they count as missing only after a rebuild.
        const mustBeListed = isOld
          ? completeSince === -Infinity
          : keepUntil === null || isNeeded || endedAt > completeSince;
        if ((isOld && !isNeeded) || (!mustBeListed && catalog.head.damagedBlobs === 0)) continue;
        if (!(await this.#lacksBlob(owned, mustBeListed))) continue;
        affectedCount += 1;
        if (affected.length < LIMITS.bucketAffectedOwners) affected.push({ kind, project, name, part });
      }
    }
    return { affected, affectedCount };
  }

  async #lacksBlob({ roots }: OwnedContent, mustBeListed: boolean): Promise<boolean> {
    const { journal, exists } = this.#dependencies;
    let hasDamagedFolder = false;
    const readFolder = reportingDamage(this.#dependencies, () => (hasDamagedFolder = true));
    for await (const names of blobsBelow(roots, readFolder)) {
      const entries = await journal.findCurrent(names);
      for (const [at, name] of names.entries())
        if ((entries[at]?.isDamaged ?? mustBeListed) && !(await exists(name))) return true;
    }
    return hasDamagedFolder;
  }
}
