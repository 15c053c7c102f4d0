import type { Logger } from 'pino';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { wantedHolders } from '../../../src/content/cas/placement.ts';
import { type Need, type BlobVerdict, verdictOn } from '../../../src/space/verdict.ts';
import type { BatchPutOptions } from '../api/blob-store.ts';
import type { Bucket } from '../bucket/bucket.ts';
import { inBatches } from '../bytes/blob-batch.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { IndexedBlob } from '../local/blob-index.ts';
import type { JudgeCopy } from '../local/eviction.ts';
import type { LocalStore } from '../local/local-store.ts';
import { keepingOf } from '../local/stored-keeping.ts';
import type { BlobHolding } from '../peers/bulk-messages.ts';
import type { Holders } from '../peers/holders.ts';
import type { Peers } from '../peers/peers.ts';
import type { CopyCount } from './blob-durability.ts';
import { RepairPace } from './repair-pace.ts';

export interface RepairDependencies {
  readonly self: NodeId;
  readonly local: LocalStore;
  readonly peers: Peers;
  readonly holders: Holders;
  readonly count: CopyCount;
  readonly bucket: () => Pick<Bucket, 'covers'> | null;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
  /** The number of client puts and reads in progress. */
  readonly active: () => number;
  /** Copies a blob to this node. Returns false if no member has it. */
  readonly fetch: (name: BlobName) => Promise<boolean>;
  /** Called for a member that has refused a copy because it is leaving. */
  readonly onLeaving: (id: NodeId) => void;
}

export interface RepairOptions {
  readonly copies: number;
  readonly limits: BlobLimits;
}

interface PlacedBlob {
  readonly blob: IndexedBlob;
  /** The members that should hold the blob. */
  readonly at: readonly NodeId[];
}

/**
 * The outputs of each job have a different retention. Copies may be kept up to this much longer, so that they can share
 * a batch.
 */
const KEPT_ALIKE_MS = 60_000;

/** The time between two reviews of misplaced blobs, as a multiple of `reviewDelayMs`. */
const NOTED_PAUSES = 10;

/** The facts about a surplus copy that take work to find out. */
interface SurplusFindings {
  readonly need: Need;
  readonly areHoldersConfirmed: boolean;
  readonly isPinned: boolean;
}

const NO_FINDINGS: SurplusFindings = { need: 'unknown', areHoldersConfirmed: false, isPinned: false };

/** A copy that a member lacks. */
interface Copy {
  readonly blob: IndexedBlob;
  readonly to: NodeId;
  readonly keeping: BatchPutOptions;
}

/**
 * Ensures that each blob on this node has its copies where they should be: it asks the responsible members in batches
 * and offers the blob to those that lack it. It stores no results, because the members' own indexes are the source of
 * truth.
 */
export class BlobRepair {
  readonly #dependencies: RepairDependencies;
  readonly #options: RepairOptions;
  readonly #pace: RepairPace;
  readonly #semaphore: Semaphore;
  readonly #noted = new Map<string, BlobName>();
  readonly #lost = new Map<string, BlobName>();
  readonly #stopping = new AbortController();
  #fullReview: 'wanted' | 'done' = 'wanted';
  #seenFingerprint = '';
  #wake: () => void = () => {};
  #isWoken = false;
  /**
   * The time of the next review of noted blobs, by the monotonic clock. While puts continue, their misplaced blobs are
   * collected until then.
   */
  #nextNotedAt = 0;
  /** The time at which the review after a loss is repeated, by the monotonic clock: see `reviewAgainMs`. */
  #againAt = Number.POSITIVE_INFINITY;
  #notedTimer: NodeJS.Timeout | null = null;
  #repaired = 0;
  #restored = 0;
  #removed = 0;
  #missing = 0;

  constructor(dependencies: RepairDependencies, options: RepairOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
    this.#pace = new RepairPace({ ...dependencies, signal: this.#stopping.signal }, options.limits);
    this.#semaphore = new Semaphore(options.limits.repairsAtOnce);
  }

  get figures() {
    return {
      repaired: this.#repaired,
      restored: this.#restored,
      surplusRemoved: this.#removed,
      copiesMissing: this.#missing,
    };
  }

  /** Reports that the members may have changed. If they have, all blobs are reviewed. */
  membersChanged(): void {
    this.#wakeUp();
  }

  /** Schedules an early review of a blob whose copies are not where they should be. */
  note(name: BlobName): void {
    if (this.#noted.size >= this.#options.limits.noted) this.#fullReview = 'wanted';
    else this.#noted.set(formatName(name), name);
    const pauseMs = this.#nextNotedAt - this.#dependencies.clock();
    if (pauseMs <= 0) return this.#wakeUp();
    this.#notedTimer ??= setTimeout(() => {
      this.#notedTimer = null;
      this.#wakeUp();
    }, pauseMs).unref();
  }

  /** Reports a blob of this node that is missing or damaged. */
  lost(name: BlobName): void {
    this.#lost.set(formatName(name), name);
    this.#wakeUp();
  }

  /** Runs until `stop` is called. */
  async run(): Promise<void> {
    const { limits } = this.#options;
    let pause = 0;
    let reviewedAt = Number.NEGATIVE_INFINITY;
    while (!this.#isStopped()) {
      await this.#waitForWork(pause);
      await sleepOrAbort(limits.reviewDelayMs, { signal: this.#stopping.signal });
      if (this.#isStopped()) return;
      const { clock, holders, count, logger } = this.#dependencies;
      const members = holders.fingerprint();
      const isDue = members !== this.#seenFingerprint || clock() - reviewedAt >= limits.reviewEveryMs;
      const isLacking = count.least < Math.min(holders.requiredCopies(), holders.all().length);
      const isRepeated = clock() >= this.#againAt;
      if (isDue || isLacking || isRepeated) this.#fullReview = 'wanted';
      if (isLacking) this.#againAt = clock() + limits.reviewAgainMs;
      else if (isRepeated) this.#againAt = Number.POSITIVE_INFINITY;
      this.#seenFingerprint = members;
      try {
        const removed = this.#removed;
        const isComplete = await this.#runRound();
        if (this.#removed > removed) await this.#dependencies.local.reclaim();
        if (isDue) reviewedAt = clock();
        pause = this.#pauseAfter(isComplete);
      } catch (error) {
        if (!this.#isStopped())
          logger.warn({ err: error }, 'a review of the copies of blobs failed; it will be retried');
        pause = limits.retryMs;
      }
    }
  }

  /**
   * Copies the blobs of this node, which is leaving and no longer a holder, to their holders.
   * @param until the deadline, by the monotonic clock
   * @returns the number of blobs that are not where they should be
   */
  async handOver(until: number): Promise<number> {
    const { local, clock } = this.#dependencies;
    let left = 0;
    let looked = 0;
    for (let after: BlobName | null = null; ;) {
      const batch: readonly IndexedBlob[] = await local.index.listAfter(after, this.#options.limits.reviewBatch);
      if (batch.length === 0) return left;
      if (clock() > until) return left + Math.max(0, local.index.blobs - looked);
      after = batch.at(-1)?.name ?? null;
      looked += batch.length;
      left += (await this.#review(batch)).length;
    }
  }

  stop(): void {
    this.#stopping.abort();
    if (this.#notedTimer !== null) clearTimeout(this.#notedTimer);
    this.#wakeUp();
  }

  #wakeUp(): void {
    this.#isWoken = true;
    this.#wake();
  }

  #isStopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  #pauseAfter(isComplete: boolean): number {
    const { limits } = this.#options;
    const { holders, clock } = this.#dependencies;
    const againMs = Math.max(0, this.#againAt - clock());
    return Math.min(isComplete ? limits.reviewEveryMs : limits.retryMs, holders.nextChangeMs() + 1, againMs);
  }

  async #waitForWork(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    if (!this.#isWoken) await withTimeout(promise, ms);
    this.#isWoken = false;
  }

  /** Restores lost blobs and reviews those that are due. Returns true if nothing is left to do. */
  async #runRound(): Promise<boolean> {
    const { local } = this.#dependencies;
    const lost = await this.#restoreLost();
    if (this.#fullReview === 'wanted') {
      this.#fullReview = 'done';
      this.#noted.clear();
      return (await this.#reviewAll()) && lost;
    }
    const names = [...this.#noted.values()];
    if (names.length > 0)
      this.#nextNotedAt = this.#dependencies.clock() + NOTED_PAUSES * this.#options.limits.reviewDelayMs;
    this.#noted.clear();
    const rows = await local.index.rows(names);
    const blobs = names.flatMap((name, at) => {
      const row = rows[at] ?? null;
      return row === null ? [] : [{ name, ...row }];
    });
    const incomplete = await this.#review(blobs);
    for (const name of incomplete) this.#noted.set(formatName(name), name);
    this.#missing = incomplete.length;
    return incomplete.length === 0 && lost;
  }

  async #reviewAll(): Promise<boolean> {
    const { local, holders, count } = this.#dependencies;
    const required = holders.requiredCopies();
    count.beginReview();
    let missing = 0;
    let after: BlobName | null = null;
    while (!this.#isStopped()) {
      const batch: readonly IndexedBlob[] = await local.index.listAfter(after, this.#options.limits.reviewBatch);
      if (batch.length === 0) break;
      after = batch.at(-1)?.name ?? null;
      missing += (await this.#review(batch)).length;
    }
    this.#missing = missing;
    if (missing > 0) this.#fullReview = 'wanted';
    else if (!this.#isStopped()) count.endReview(required);
    return missing === 0;
  }

  /**
   * Sends the copies that holders lack, and removes surplus copies from this node.
   * @returns the blobs that still lack a copy that could be made or is required
   */
  async #review(reviewed: readonly IndexedBlob[]): Promise<readonly BlobName[]> {
    const { self, holders, bucket } = this.#dependencies;
    // A blob that the bucket keeps needs no copies on disks.
    const covered = await bucket()?.covers(reviewed, holders.selfLeaves ? 'evidence' : 'catalog');
    const blobs = covered === undefined ? reviewed : reviewed.filter((_, at) => covered[at] !== true);
    const all = holders.all();
    if (all.length < holders.requiredCopies()) return blobs.map(({ name }) => name);
    const wanted = blobs.map((blob) => ({ blob, at: wantedHolders(blob.name, all, this.#options.copies) }));
    // A member may be about to remove its copy because this node has one, so a leaving node asks the members to pin
    // their copies.
    const answers = await this.#queryHoldings(wanted, holders.selfLeaves ? this.#options.limits.foundMs : 0);
    const incomplete = new Set<BlobName>();
    const lacking: Copy[] = [];
    for (const { blob, at } of wanted) {
      for (const to of at.filter((id) => id !== self)) {
        const holding = answers.get(to)?.get(blob.name);
        if (holding === undefined) incomplete.add(blob.name);
        else if (
          holding === 'none' ||
          this.#handsOverRetention(blob) ||
          (holding === 'full' && (await this.#isWorthRoom(blob)))
        )
          lacking.push({ blob, to, keeping: await this.#putOptionsOf(blob) });
      }
    }
    const { small = [], large = [] } = Object.groupBy(lacking, (copy) => (this.#isSmall(copy) ? 'small' : 'large'));
    const alike = Map.groupBy(small, ({ to, keeping: { keepUntil, project } }) => {
      return `${to} ${keepUntil === null ? null : Math.floor(keepUntil / KEPT_ALIKE_MS)} ${project}`;
    });
    const batches = [...alike.values()].flatMap((copies) => [...inBatches(copies, ({ blob }) => blob.size)]);
    const transfer = async (copies: readonly Copy[]): Promise<void> => {
      const isCopied = await this.#pace.run(() => this.#sendCopies(copies));
      if (!isCopied) for (const { blob } of copies) incomplete.add(blob.name);
    };
    const { repairBatchesAtOnce } = this.#options.limits;
    await forEachAtOnce(batches, repairBatchesAtOnce, transfer);
    await Promise.all(large.map((copy) => this.#semaphore.run(() => transfer([copy]))));
    await this.#removeSurplus(
      wanted.filter(({ blob, at }) => at.length > 0 && !at.includes(self) && !incomplete.has(blob.name)),
    );
    return [...incomplete];
  }

  /**
   * Asks each member about the blobs that it should hold. Members that cannot be asked are absent from the result.
   * @param keepMs how long the members must keep the blobs that they have
   */
  async #queryHoldings(
    wanted: readonly PlacedBlob[],
    keepMs: number,
  ): Promise<ReadonlyMap<NodeId, ReadonlyMap<BlobName, BlobHolding>>> {
    const { self, peers, logger } = this.#dependencies;
    const names = new Map<NodeId, BlobName[]>();
    for (const { blob, at } of wanted) {
      for (const id of at) {
        if (id === self) continue;
        const list = names.get(id) ?? [];
        list.push(blob.name);
        names.set(id, list);
      }
    }
    const answers = new Map<NodeId, Map<BlobName, BlobHolding>>();
    const asking = [...names].map(async ([id, asked]) => {
      try {
        const { found } = await peers.have(id, asked, keepMs);
        answers.set(id, new Map(asked.map((name, at) => [name, found[at] ?? 'none'])));
      } catch (error) {
        logger.debug({ at: id, err: error }, 'a member did not report which blobs it has');
      }
    });
    await Promise.all(asking);
    return answers;
  }

  /**
   * Returns whether a full member should evict for this blob. It should only if the blob is needed or this node is
   * leaving, because unneeded blobs would keep displacing each other.
   */
  async #isWorthRoom(blob: IndexedBlob): Promise<boolean> {
    const { holders, local } = this.#dependencies;
    return holders.selfLeaves || (await local.areNeeded([blob])).includes(true);
  }

  /**
   * Returns whether a leaving node must send the blob even to a member that has it. That member's copy may come from
   * another put, without this copy's retention, which the bucket must learn.
   */
  #handsOverRetention(blob: IndexedBlob): boolean {
    const { holders, bucket, now } = this.#dependencies;
    return holders.selfLeaves && bucket() !== null && keepingOf(blob, now()).keepUntil !== null;
  }

  async #putOptionsOf(blob: IndexedBlob): Promise<Copy['keeping']> {
    const { local, now } = this.#dependencies;
    return { keepUntil: keepingOf(blob, now()).keepUntil, project: await local.index.accountOf(blob.name, blob) };
  }

  #isSmall({ blob }: Copy): boolean {
    return blob.size <= this.#options.limits.shortBytes;
  }

  /**
   * Sends copies to one member, and returns whether it has received them all.
   * @param copies one large blob, or small blobs with the same project and a similar retention
   */
  async #sendCopies(copies: readonly Copy[]): Promise<boolean> {
    const { local, peers, logger } = this.#dependencies;
    const [first] = copies;
    if (first === undefined || this.#isStopped()) return false;
    const { blob, to } = first;
    const keepUntil = first.keeping.keepUntil && Math.max(...copies.map((copy) => copy.keeping.keepUntil ?? 0));
    const keeping = { ...first.keeping, keepUntil };
    try {
      let made = 1;
      if (this.#isSmall(first)) {
        const names = copies.map((copy) => copy.blob.name);
        const read = await local.readManyUnused(names);
        const held = names.flatMap((name, at) => (read[at] ? [{ name, bytes: read[at] }] : []));
        if (held.length > 0) await peers.pushCopies(to, held, keeping);
        made = held.length;
      } else await peers.requestPull(to, blob.name, blob.size, keeping);
      this.#repaired += made;
      return made === copies.length;
    } catch (error) {
      if (error instanceof Rejection && error.code === 'memberRemoved') this.#dependencies.onLeaving(to);
      const fields = { blob: formatName(blob.name), blobs: copies.length, at: to, err: error };
      logger.info(fields, 'a blob could not be replicated; it will be retried');
      return false;
    }
  }

  /** Removes copies that this node need not hold, after the holders have confirmed that theirs stay. */
  async #removeSurplus(surplus: readonly PlacedBlob[]): Promise<void> {
    const { local, holders, bucket, now } = this.#dependencies;
    // A leaving node removes nothing: if it stays after all, the others may never learn that its copies are gone.
    if (holders.selfLeaves) return;
    const { limits } = this.#options;
    const hasBucket = bucket() !== null;
    const judge = ({ blob }: PlacedBlob, known: Partial<SurplusFindings>): BlobVerdict => {
      const facts = { keeping: keepingOf(blob, now()), size: blob.size, hasBucket, ...NO_FINDINGS, ...known };
      return verdictOn({ remover: 'surplus', ...facts }, now(), limits);
    };
    // Needs are looked up only for the copies whose verdict depends on them, because that may read folders.
    const unneeded = await this.#unneededAmong(
      surplus.filter((one) => judge(one, { need: 'none' }).reason === 'spare'),
    );
    const needOf = (placed: PlacedBlob): Need => (unneeded.has(placed) ? 'none' : 'unknown');
    const unused = surplus.filter((one) => judge(one, { need: needOf(one) }).reason === 'unconfirmed');
    const answers = await this.#queryHoldings(unused, limits.keepMs);
    const removals = unused.map(async (placed) => {
      const { name } = placed.blob;
      const areHoldersConfirmed = placed.at.every((id) => holders.stays(id) && answers.get(id)?.get(name) === 'here');
      const known = { need: needOf(placed), areHoldersConfirmed };
      if (judge(placed, known).stays) return;
      // The copy may have been used, or been given a retention, since it was listed.
      const judgeNow: JudgeCopy = ({ lastUse, isPinned }) =>
        judge({ ...placed, blob: { ...placed.blob, lastUse } }, { ...known, isPinned });
      if (await local.remove(name, judgeNow)) this.#removed += 1;
    });
    await Promise.all(removals);
  }

  async #unneededAmong(surplus: readonly PlacedBlob[]): Promise<ReadonlySet<PlacedBlob>> {
    if (surplus.length === 0) return new Set();
    const needed = await this.#dependencies.local.areNeeded(surplus.map(({ blob }) => blob));
    return new Set(surplus.filter((_, at) => needed[at] === false));
  }

  /**
   * Returns for each blob whether it may be evicted, which requires that each of its other holders has a copy or is
   * nearly full. A nearly full member has probably just evicted the same old blobs, and keeping them here would fill
   * the store with single copies.
   */
  async mayEvict(names: readonly BlobName[]): Promise<readonly boolean[]> {
    const { self, holders, peers } = this.#dependencies;
    const all = holders.all();
    const wanted = names.map((name) => wantedHolders(name, all, this.#options.copies).filter((id) => id !== self));
    const staying = new Set<BlobName>();
    const asking = [...new Set(wanted.flat())].map(async (id) => {
      const theirs = names.filter((_, at) => wanted[at]?.includes(id));
      // A member that fails to answer counts as having no copy, so its blobs are not evicted.
      const answer = await peers.have(id, theirs, 0).catch(() => null);
      if (answer?.nearlyFull === true) return;
      for (const [at, name] of theirs.entries()) if ((answer?.found[at] ?? 'none') === 'none') staying.add(name);
    });
    await Promise.all(asking);
    return names.map((name) => !staying.has(name));
  }

  /** Fetches the lost blobs again. Returns true if none is left that could be restored. */
  async #restoreLost(): Promise<boolean> {
    const { self, local, holders, fetch, logger } = this.#dependencies;
    const all = holders.all();
    for (const [key, name] of this.#lost) {
      if (!wantedHolders(name, all, this.#options.copies).includes(self)) {
        this.#lost.delete(key);
        continue;
      }
      try {
        const isStoredAgain = (await local.stat(name)) !== null;
        if (isStoredAgain || (await fetch(name))) this.#restored += 1;
        else if (holders.reachable().length < all.length - 1 || all.length === 1) continue;
        else logger.error({ blob: key }, 'a blob is lost: no member has a copy');
        this.#lost.delete(key);
      } catch (error) {
        logger.warn({ blob: key, err: error }, 'a lost blob could not be restored; it will be retried');
      }
    }
    return this.#lost.size === 0;
  }
}
