import type { Logger } from 'pino';
import { backoffMs } from '../../../src/base/backoff.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { BucketLog } from '../api/bucket.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BucketCatalog } from './bucket-catalog.ts';
import type { BucketMove } from './bucket-move.ts';
import type { BucketObjects } from './bucket-objects.ts';
import type { BucketRetention } from './bucket-retention.ts';
import type { Housekeeping } from './housekeeping.ts';
import {
  type BucketInventory,
  compareJournal,
  idsOf,
  isDamagedButListed,
  lacksIndex,
  takeInventory,
} from './inventory.ts';
import type { JobRetention } from './job-retention.ts';
import type { JournalMarks } from './journal-marks.ts';
import { hasObject } from './journal-rescue.ts';
import type { Journal } from './journal.ts';
import type { ObjectRepair, RepairResult } from './object-repair.ts';
import { hasUnmarkedWriter, type UnmarkedWriterDependencies } from './unmarked-writer.ts';

export interface CollectorDependencies extends Pick<UnmarkedWriterDependencies, 'exists'> {
  readonly log: Pick<BucketLog, 'read' | 'leads' | 'beginRound'>;
  readonly objects: BucketObjects;
  readonly catalog: Pick<BucketCatalog, 'head'>;
  readonly journal: Journal;
  readonly marks: JournalMarks;
  readonly retention: Pick<BucketRetention, 'collect'>;
  readonly housekeeping: Housekeeping;
  readonly jobs: Pick<JobRetention, 'renew' | 'renewExtended'>;
  readonly repair: Pick<ObjectRepair, 'repair' | 'readWhereSpare'>;
  readonly move: Pick<BucketMove, 'run'>;
  readonly logger: Pick<Logger, 'warn'>;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

const REPAIR_NOW = { at: Number.NEGATIVE_INFINITY, retries: 0 };
const NO_REPAIR = { at: Number.POSITIVE_INFINITY, retries: 0 };

/** Decides what the leader does in the bucket next: watch it, move it, repair it or collect its garbage. */
export class BucketCollector {
  readonly #dependencies: CollectorDependencies;
  readonly #limits: BlobLimits;
  /** When the latest runs began, by the monotonic clock. */
  readonly #began = { watch: -Infinity, round: -Infinity };
  /** Whether this member has begun a round and not finished it. */
  #isCollecting = false;
  /** When the next repair outside of a round is due, by the monotonic clock, and how many it follows. */
  #nextRepair = NO_REPAIR;
  /** The `recoveredAt` of the catalog for which this process has renewed the retentions. */
  #renewedAfter: Timestamp | null = null;
  /** An object of the journal that another member has found lost. */
  #lostObject: string | null = null;

  constructor(dependencies: CollectorDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** Makes the leader compare all objects with the catalog without waiting for a round, because some may be lost. */
  suspectLoss(): void {
    this.#nextRepair = REPAIR_NOW;
  }

  /** Makes this member write the journal again, whether or not it leads. */
  replaceObject(object: string): void {
    this.#lostObject = object;
  }

  /** Does what is due. Calls must not overlap. */
  async step(): Promise<void> {
    const { log, objects, catalog, journal, move, clock } = this.#dependencies;
    await this.#replaceLostObject();
    if (!(await log.leads())) {
      this.#isCollecting = false;
      // A new leader continues to look after the damaged objects.
      this.#nextRepair = catalog.head.damagedBlobs > 0 ? REPAIR_NOW : NO_REPAIR;
      return;
    }
    const { round } = await journal.catchUp();
    await this.#shortenIfLong();
    await this.#watchIfDue();
    if (objects.isMoving) return await move.run(() => this.#shortenIfLong().then(() => log.leads()));
    await this.#renewAfterRecovery();
    if (this.#isCollecting || this.#isRoundOver(round)) return await this.#collect();
    if (clock() >= this.#nextRepair.at) await this.#repair(await takeInventory(this.#dependencies));
  }

  /** Comes before all that may fail or take long, because uploads stop once the journal is full. */
  async #shortenIfLong(): Promise<void> {
    const { objects, catalog, journal, housekeeping } = this.#dependencies;
    const { checkpoint } = await journal.catchUp();
    if (catalog.head.position - (checkpoint?.position ?? 0) < this.#limits.bucketJournalSegments) return;
    await objects.expectOwner();
    await housekeeping.shortenJournal();
  }

  async #replaceLostObject(): Promise<void> {
    const { log, housekeeping } = this.#dependencies;
    const object = this.#lostObject;
    this.#lostObject = null;
    if (object !== null && hasObject(await log.read(0), object)) await housekeeping.rewriteJournal();
  }

  /** Makes the cheap checks. A bucket that was emptied or replaced by an older copy lacks the end of the journal. */
  async #watchIfDue(): Promise<void> {
    const { log, objects, marks, clock } = this.#dependencies;
    const began = clock();
    // The end of a deletion pause should show soon, although another member may have ended it.
    if (marks.pauses.length === 0 && began - this.#began.watch < this.#limits.bucketOwnerCheckMs) return;
    await objects.expectOwner();
    await marks.compare();
    if (!(await compareJournal(objects, await log.read(0))).isWhole) this.suspectLoss();
    this.#began.watch = began;
  }

  /** A blob that is intact again may be a folder, whose files have missed a retention meanwhile. */
  async #renewAfterRecovery(): Promise<void> {
    const { catalog, journal, jobs } = this.#dependencies;
    const { recoveredAt } = catalog.head;
    if (recoveredAt === undefined || recoveredAt === this.#renewedAfter) return;
    // A leader that has begun a later round has renewed them before it.
    if (journal.round < recoveredAt + this.#limits.bucketRoundMs) await jobs.renew();
    this.#renewedAfter = recoveredAt;
  }

  async #repair(inventory: BucketInventory): Promise<RepairResult> {
    const { repair, catalog, clock } = this.#dependencies;
    const { bucketCollectEveryMs: minMs, bucketRoundMs: maxMs } = this.#limits;
    const result = await repair.repair(inventory);
    await this.#renewAfterRecovery();
    // The damage that the repair has recorded is no reason for another one. But an object may have failed only briefly.
    const mayRecover = catalog.head.damagedBlobs > 0 && inventory.used.values().some(isDamagedButListed);
    const { retries } = this.#nextRepair;
    const at = clock() + backoffMs(retries, { minMs, maxMs });
    this.#nextRepair = mayRecover ? { at, retries: retries + 1 } : NO_REPAIR;
    return result;
  }

  async #collect(): Promise<void> {
    const { log, objects, journal, marks, jobs, retention, repair, housekeeping, clock } = this.#dependencies;
    await objects.expectOwner();
    const isPaused = (await marks.compare()).length > 0;
    await log.beginRound();
    this.#began.round = clock();
    this.#isCollecting = true;
    await housekeeping.shortenJournal();
    await jobs.renewExtended();
    if (!isPaused) await retention.collect(await journal.catchUp());
    const inventory = await takeInventory(this.#dependencies);
    const mayDelete = !isPaused && (await this.#isOnlyWriter(inventory));
    // The reads and the repair come first, because an unused object may have the last intact copy of a blob.
    const reads = await repair.readWhereSpare(inventory, mayDelete ? housekeeping.contentToDelete(inventory) : []);
    const { unexamined } = await this.#repair(inventory);
    if (mayDelete) await housekeeping.repack(inventory);
    await housekeeping.writeIndexes(
      inventory,
      idsOf(inventory, lacksIndex).slice(0, this.#limits.bucketIndexesPerRound),
    );
    const unused = inventory.unused.filter(({ id }) => !unexamined.has(id) && !reads.unexamined.has(id));
    if (mayDelete) await housekeeping.deleteUnused({ ...inventory, unused });
    this.#isCollecting = false;
  }

  async #isOnlyWriter(inventory: BucketInventory): Promise<boolean> {
    const { marks, logger } = this.#dependencies;
    try {
      if (!(await hasUnmarkedWriter(this.#dependencies, inventory))) return true;
    } catch (err) {
      if (!(err instanceof Fault)) throw err;
      logger.warn({ err }, 'nothing is deleted from the bucket in this round, because it may have a second writer');
      return false;
    }
    await marks.pauseForSecondWriter();
    return false;
  }

  #isRoundOver(round: Timestamp): boolean {
    const { clock, now } = this.#dependencies;
    const { bucketRoundMs } = this.#limits;
    // A start time far in the future comes from a wrong clock, so the age of that round is measured locally.
    const ageMs = round > now() + bucketRoundMs ? clock() - this.#began.round : now() - round;
    return ageMs >= bucketRoundMs;
  }
}
