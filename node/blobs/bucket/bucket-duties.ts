import type { Logger } from 'pino';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { type BackoffLimits, backoffMs } from '../../../src/base/backoff.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { BucketFailure } from '../api/bucket.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { continuedFailure } from './bucket-failures.ts';
import type { BucketObjects } from './bucket-objects.ts';
import type { BucketCatalog } from './bucket-catalog.ts';
import type { BucketCollector } from './collector.ts';
import type { Journal } from './journal.ts';
import type { Observations } from './observations.ts';
import type { Uploader } from './uploader.ts';

export interface BucketDutiesDependencies {
  readonly objects: Pick<BucketObjects, 'readFailure' | 'expectOwner'>;
  readonly catalog: Pick<BucketCatalog, 'verify'>;
  readonly journal: Pick<Journal, 'catchUp'>;
  /** Brings the catalog up to date, even if the journal has a gap: see `JournalRescue.catchUp`. */
  readonly rescue: { catchUp(): Promise<void> };
  readonly observations: Pick<Observations, 'isUrgent'>;
  readonly uploader: Pick<Uploader, 'sweep'>;
  readonly collector: Pick<BucketCollector, 'step'>;
  /** Returns the number of bytes that were added to the disk since the start. */
  readonly addedBytes: () => number;
  /** Returns the maximum number of bytes that the disk can hold. */
  readonly capacityBytes: () => number;
  /** The number of client puts and reads in progress. */
  readonly active: () => number;
  readonly signal: AbortSignal;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/**
 * Uploads begin early once this fraction of the disk has been written, so that a small disk has room before it is
 * needed.
 */
const BATCH_PART = 1 / 8;
/**
 * Each attempt at a round lists all objects, so the pauses after failures grow to this fraction of the time between
 * rounds.
 */
const ROUND_RETRY_PART = 1 / 12;

type Duty = 'uploads' | 'collection';

/**
 * Decides when a member uploads blobs and when the leader collects garbage in the bucket, and records the failures of
 * both duties.
 */
export class BucketDuties {
  readonly #dependencies: BucketDutiesDependencies;
  readonly #limits: BlobLimits;
  /** When the latest runs began, by the monotonic clock. */
  readonly #began = {
    sweep: -Infinity,
    fullSweep: -Infinity,
    ownerCheck: -Infinity,
    verification: -Infinity,
  };
  #addedAtSweep = 0;
  #isHurried = false;
  #uploadedUntil: number | null = null;
  /** Aborts to end the pause of the collection. */
  #collectionAlarm = new AbortController();
  readonly #failures: Record<Duty, BucketFailure | null> = { uploads: null, collection: null };

  constructor(dependencies: BucketDutiesDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  get uploadFailure(): BucketFailure | null {
    return this.#failures.uploads;
  }

  get collectionFailure(): BucketFailure | null {
    return this.#failures.collection;
  }

  /** The start time of the latest sweep that left nothing to upload: see `BucketStatus`. */
  get uploadedUntil(): number | null {
    return this.#uploadedUntil;
  }

  /** Starts a sweep at the next tick, because a put is waiting for room. */
  hurry(): void {
    this.#isHurried = true;
  }

  /** Lets the collector take its next step without a pause. */
  wakeCollector(): void {
    this.#collectionAlarm.abort();
  }

  /** Makes the next sweep examine all blobs on the disk, instead of only the changed ones. */
  sweepAll(): void {
    this.#began.fullSweep = -Infinity;
  }

  /**
   * Schedules a check of the bucket's owner and a full sweep, because the owner or the way of access may have changed.
   */
  checkOwner(): void {
    this.#began.ownerCheck = -Infinity;
    this.sweepAll();
  }

  /** Runs until the signal aborts. */
  async run(): Promise<void> {
    const { bucketTickMs, bucketCollectEveryMs, bucketRoundMs, retryMs } = this.#limits;
    const uploadRetries = { minMs: retryMs, maxMs: retryMs };
    const roundRetries = {
      minMs: bucketCollectEveryMs,
      maxMs: Math.max(bucketCollectEveryMs, bucketRoundMs * ROUND_RETRY_PART),
    };
    await Promise.all([
      this.#repeat('uploads', { everyMs: bucketTickMs, retries: uploadRetries }, () => this.#uploadIfDue()),
      this.#repeat('collection', { everyMs: bucketCollectEveryMs, retries: roundRetries }, async () => {
        await this.#verifyIfDue();
        await this.#dependencies.collector.step();
      }),
    ]);
  }

  async #repeat(
    duty: Duty,
    { everyMs, retries }: { readonly everyMs: number; readonly retries: BackoffLimits },
    step: () => Promise<void>,
  ): Promise<void> {
    const { signal, logger, now } = this.#dependencies;
    for (let failures = 0; ;) {
      await this.#pause(duty, failures === 0 ? everyMs : backoffMs(failures - 1, retries));
      try {
        signal.throwIfAborted();
        await step();
        failures = 0;
        this.#succeeded(duty);
      } catch (err) {
        if (signal.aborted) return;
        failures += 1;
        if (this.#failures[duty] === null)
          logger.warn({ err, duty }, 'work on the bucket has failed, and will be retried');
        this.#failures[duty] = continuedFailure(this.#failures[duty], err, now());
      }
    }
  }

  async #pause(duty: Duty, ms: number): Promise<void> {
    const { signal } = this.#dependencies;
    if (duty === 'uploads') return await sleepOrAbort(ms, { signal, ref: false });
    await sleepOrAbort(ms, { signal: AbortSignal.any([signal, this.#collectionAlarm.signal]), ref: false });
    this.#collectionAlarm = new AbortController();
  }

  #succeeded(duty: Duty): void {
    if (this.#failures[duty] !== null) this.#dependencies.logger.info({ duty }, 'the bucket works again');
    this.#failures[duty] = null;
  }

  async #uploadIfDue(): Promise<void> {
    const { objects, rescue, observations, uploader, addedBytes, capacityBytes, clock, now } = this.#dependencies;
    const limits = this.#limits;
    const batchBytes = Math.min(limits.bucketBatchBytes, capacityBytes() * BATCH_PART);
    const began = clock();
    const isHurried = this.#isHurried;
    const isFailing = this.#failures.uploads !== null;
    const isFull = began - this.#began.fullSweep >= limits.bucketFullSweepMs;
    const isLate = began - this.#began.sweep >= limits.bucketDelayMs;
    const hasBatch = addedBytes() - this.#addedAtSweep >= batchBytes || observations.isUrgent;
    if (!(isHurried || isFailing || isFull || isLate || hasBatch)) return;
    const addedBefore = this.#addedAtSweep;
    const mayWait = (): boolean =>
      !isHurried && clock() - began < limits.bucketDelayMs && addedBytes() - addedBefore < capacityBytes() * BATCH_PART;
    this.#isHurried = false;
    this.#addedAtSweep = addedBytes();

    // This read also shows when a bucket that has failed is back.
    if (isFailing || objects.readFailure !== null || began - this.#began.ownerCheck >= limits.bucketOwnerCheckMs) {
      this.#began.ownerCheck = began;
      await objects.expectOwner();
    }
    await rescue.catchUp();
    const until = now();
    const takeOverMs = isHurried ? limits.bucketHurriedTakeOverMs : limits.bucketTakeOverMs;
    if (isFull) this.#began.fullSweep = began;
    const onProgress = (): void => this.#succeeded('uploads');
    const giveWay = (): Promise<void> => this.#waitForClients(mayWait);
    if (await uploader.sweep({ blobs: isFull ? 'all' : 'changed', takeOverMs, batchBytes, onProgress, giveWay }))
      this.#uploadedUntil = until;
    this.#began.sweep = began;
  }

  /**
   * Lets clients go first, because uploads share the blob thread with them and they often read what was just written. A
   * sweep waits only at its beginning and while the disk has room, or a busy member would fall behind.
   */
  async #waitForClients(mayWait: () => boolean): Promise<void> {
    const { active, signal } = this.#dependencies;
    while (active() > 0 && mayWait() && !this.#isHurried && !signal.aborted)
      await sleepOrAbort(this.#limits.bucketTickMs, { signal, ref: false });
  }

  /**
   * Verifies the catalog at intervals. The first verification is soon after the start, because a crash of the machine
   * is the most likely cause of damage.
   */
  async #verifyIfDue(): Promise<void> {
    const { catalog, journal, clock } = this.#dependencies;
    if (clock() - this.#began.verification < this.#limits.scrubEveryMs) return;
    this.#began.verification = clock();
    await catalog.verify().catch(async (error: unknown) => {
      if (!(error instanceof Fault) || error.code !== 'corrupt') throw error;
      await journal.catchUp();
    });
  }
}
