import { randomBytes } from 'node:crypto';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { assert, Fault, Rejection } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { BlobVerdict } from '../../../src/space/verdict.ts';
import { isBucketFault } from '../../platform/object-storage/await-bucket.ts';
import type { ObjectRange, StorageTarget } from '../../platform/object-storage/target.ts';
import type { BucketFailure } from '../api/bucket.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { asBucketFault, continuedFailure, ThrottledRead } from './bucket-failures.ts';
import { OWNER_KEY, type PrefixOwner, readOwner } from './prefix-owner.ts';

/**
 * - `content` has packs and large blobs.
 * - `index` has a list of the blobs of each such object, under the same id.
 * - `catalog` has the segments of the journal and the parts of checkpoints.
 */
export type ObjectFolder = 'content' | 'index' | 'catalog';

/** Where an object is read during a move. `either` tries the current bucket first. */
export type ObjectSource = 'current' | 'previous' | 'either';

export interface ListedObject {
  readonly folder: ObjectFolder;
  readonly id: string;
  readonly size: number;
  /** The round in which its upload began. */
  readonly round: Timestamp;
}

export interface BucketObjectsDependencies {
  /** Returns a client for the prefix, with the current credentials. */
  readonly target: () => Promise<StorageTarget>;
  /** Returns a client for the bucket from which the cluster is moving, or null if it is not moving. */
  readonly previous?: () => Promise<StorageTarget> | null;
  readonly owner: () => PrefixOwner;
  /** Returns 20 random hexadecimal digits. */
  readonly randomDigits: () => string;
  /** The signal that aborts all requests. */
  readonly signal: AbortSignal;
  /** Called when the prefix has its owner again after it was lost, as when an emptied bucket is claimed again. */
  readonly onPrefixFound?: () => void;
  /** Called when `hasPreviousFailed` becomes true. */
  readonly onPreviousFailure?: () => void;
  /** Called when a read fails, unless the one before it has failed too. */
  readonly onReadFailure?: (failure: BucketFailure) => void;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

type Limits = Pick<
  BlobLimits,
  'bucketAnswerMs' | 'bucketPaceBytes' | 'bucketAddressMs' | 'bucketSignMs' | 'bucketRangeTestMs' | 'bucketRangePauseMs'
>;

const ROUND_DIGITS = 12;
const RANDOM_BYTES = 10;
/** The folder of `JournalMarks`. Its objects say everything with their names. */
const MARKS = 'marks';
const ID = /^[0-9a-f]{32}$/;

/**
 * The objects of one cluster in its bucket. An id is never used twice and an object never changes, so a late deletion
 * cannot hit a new object. Every failure of the service becomes Fault `bucketUnavailable`.
 */
export class BucketObjects {
  readonly requests = { get: 0, put: 0, list: 0, delete: 0 };
  readonly #dependencies: BucketObjectsDependencies;
  readonly #limits: Limits;
  #bytesWritten = 0;
  #bytesRead = 0;
  #isPrefixLost = false;
  #hasOwnerFailed = false;
  #hasPreviousFailed = false;
  #noWatchUntil = Number.NEGATIVE_INFINITY;
  #readFailure: BucketFailure | null = null;
  #noRangeTestUntil = Number.NEGATIVE_INFINITY;

  constructor(dependencies: BucketObjectsDependencies, limits: Limits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  get bytesWritten(): number {
    return this.#bytesWritten;
  }

  /** Whether the latest check of the owner has found the prefix emptied, or owned by an unrelated cluster. */
  get isPrefixLost(): boolean {
    return this.#isPrefixLost;
  }

  /** Whether the latest read of the owner has failed. Unlike a failure of one object, that shows an outage. */
  get hasOwnerFailed(): boolean {
    return this.#hasOwnerFailed;
  }

  get isMoving(): boolean {
    return (this.#dependencies.previous?.() ?? null) !== null;
  }

  /** Whether the latest `expectPrevious` of a move has failed. */
  get hasPreviousFailed(): boolean {
    return this.#hasPreviousFailed && this.isMoving;
  }

  get bytesRead(): number {
    return this.#bytesRead;
  }

  /** The failure of the latest read, or null if that read succeeded. */
  get readFailure(): BucketFailure | null {
    return this.#readFailure;
  }

  /**
   * Writes a new object and returns its id.
   * @throws the Faults `corrupt` and `diskFailed` of the content, unchanged
   */
  async put(folder: ObjectFolder, round: Timestamp, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<string> {
    const id = round.toString(16).padStart(ROUND_DIGITS, '0') + this.#dependencies.randomDigits();
    this.requests.put += 1;
    const counted = content instanceof Uint8Array ? content : this.#countingWrites(content);
    await this.#call((target) => target.put(this.#folderOf(folder) + id, counted));
    if (content instanceof Uint8Array) this.#bytesWritten += content.length;
    return id;
  }

  async putIndex(id: string, bytes: Uint8Array): Promise<void> {
    await this.#putAt(this.#folderOf('index') + id, bytes);
  }

  /**
   * Opens an object, or returns null if it does not exist. The bytes are not verified, and the caller must iterate over
   * them.
   */
  async get(
    folder: ObjectFolder,
    id: string,
    range?: ObjectRange,
    source: ObjectSource = 'either',
  ): Promise<AsyncIterable<Uint8Array> | null> {
    if (source === 'either') return await this.#getFromEither(folder, id, range);
    if (source === 'previous' && !this.isMoving) return null;
    const request = new AbortController();
    const key = this.#folderOf(folder) + id;
    const stream = await this.#read({ key, source }, (target) => target.get(key, range), request).catch(
      async (error: unknown) => {
        const wasThrottled = await this.#call(async (target) => target.wasThrottled?.(key), source);
        throw wasThrottled === true && isBucketFault(error) ? new ThrottledRead(error) : error;
      },
    );
    return stream === null ? null : this.#withMinimumPace(stream, request);
  }

  /**
   * Returns a URL at which the object can be read for a short time. Returns null if none can be signed promptly, and
   * during a move, when only a request would show which bucket has the object.
   */
  async addressOf(folder: ObjectFolder, id: string, range?: ObjectRange): Promise<string | null> {
    const { bucketAddressMs, bucketSignMs } = this.#limits;
    if (this.isMoving) return null;
    const signing = this.#call(async (target) =>
      target.signedAddress?.(this.#folderOf(folder) + id, bucketAddressMs, range),
    );
    const address = await withTimeout(signing, bucketSignMs);
    return address === TIMED_OUT ? null : (address ?? null);
  }

  /**
   * Returns whether the service enforces the range of a signed URL (`StorageTarget.enforcesRanges`). The result is also
   * false if the service does not answer in time, and for a while after a failure.
   */
  async enforcesRanges(folder: ObjectFolder, id: string): Promise<boolean> {
    const { clock } = this.#dependencies;
    const { bucketRangeTestMs, bucketRangePauseMs } = this.#limits;
    if (clock() < this.#noRangeTestUntil) return false;
    const request = new AbortController();
    const giveUp = (): void => {
      request.abort();
      this.#noRangeTestUntil = clock() + bucketRangePauseMs;
    };
    const key = this.#folderOf(folder) + id;
    const testing = this.#call(async (target) => target.until(request.signal).enforcesRanges?.(key));
    const result = await withTimeout(testing, bucketRangeTestMs).catch((error: unknown) => {
      giveUp();
      throw error;
    });
    if (result === TIMED_OUT) giveUp();
    return result === true;
  }

  /**
   * Lists the objects of a folder. An object whose name is not an id was written by another program, and is left out.
   */
  async *list(folder: ObjectFolder, source: 'current' | 'previous' = 'current'): AsyncGenerator<ListedObject, void> {
    for await (const { name: id, size } of this.#listNames(folder, source))
      if (ID.test(id)) yield { folder, id, size, round: roundOf(id) };
  }

  /** Lists the objects that `get` can read. During a move these are in either bucket, and some are listed twice. */
  async *listEither(folder: ObjectFolder): AsyncGenerator<ListedObject, void> {
    if (this.isMoving) yield* this.list(folder, 'previous');
    yield* this.list(folder);
  }

  /** Deletes an object. The verdict must be that on this object. */
  async delete({ folder, id }: ListedObject, verdict: BlobVerdict): Promise<void> {
    assert(verdict.reason === 'garbage', 'only garbage is deleted from the bucket');
    await this.#deleteAt(this.#folderOf(folder) + id);
  }

  async listMarks(): Promise<readonly string[]> {
    return await Array.fromAsync(this.#listNames(MARKS), ({ name }) => name);
  }

  async putMark(name: string): Promise<void> {
    await this.#putAt(this.#folderOf(MARKS) + name, new Uint8Array());
  }

  async deleteMark(name: string): Promise<void> {
    await this.#deleteAt(this.#folderOf(MARKS) + name);
  }

  /** Removes the parts of the uploads that began before this round and were never completed. */
  async removeUnfinished(beforeRound: Timestamp): Promise<void> {
    const isOld = (id: string): boolean => ID.test(id) && roundOf(id) < beforeRound;
    this.requests.list += 1;
    await this.#call((target) => target.removeUnfinished(this.#folderOf('content'), { test: isOld }));
  }

  /** @throws Fault `bucketUnavailable` unless the prefix names this cluster as its owner */
  async expectOwner(): Promise<void> {
    const own = this.#dependencies.owner();
    const reading = this.#read({ key: OWNER_KEY, source: 'current' }, async (target) => {
      const found = await readOwner(target);
      const wasLost = this.#isPrefixLost;
      this.#isPrefixLost = found?.origin !== own.origin;
      if (wasLost && !this.#isPrefixLost) this.#dependencies.onPrefixFound?.();
      if (found?.origin === own.origin) return found;
      // An absent object proves nothing here: the service may have lost its disks, or the endpoint may be wrong.
      throw new Rejection('notFound', `${target.name} does not have the content of this cluster`);
    });
    const owner = await reading.catch((error: unknown) => {
      this.#hasOwnerFailed = true;
      throw error;
    });
    this.#hasOwnerFailed = false;
    if (owner.clusterId === own.clusterId) return;
    const next = 'if that cluster is gone, as after a recovery, run quorate storage set again';
    throw new Fault(
      'bucketUnavailable',
      `the bucket belongs to the cluster ${owner.clusterId}, and is only read; ${next}`,
    );
  }

  /** @throws Fault `bucketUnavailable` unless the previous bucket still has content of this cluster's origin */
  async expectPrevious(): Promise<void> {
    const { owner, onPreviousFailure } = this.#dependencies;
    const checkOwner = async (target: StorageTarget): Promise<void> => {
      if ((await readOwner(target))?.origin === owner().origin) return;
      throw new Rejection('notFound', `${target.name} no longer has the content of this cluster`);
    };
    try {
      await this.#read({ key: OWNER_KEY, source: 'previous' }, checkOwner);
      this.#hasPreviousFailed = false;
    } catch (error) {
      const isNews = !this.#hasPreviousFailed;
      this.#hasPreviousFailed = true;
      if (isNews) onPreviousFailure?.();
      throw error;
    }
  }

  /** During a move, updates `hasPreviousFailed` in the background, unless that was begun a moment ago. */
  watchPrevious(): void {
    const now = this.#dependencies.clock();
    if (!this.isMoving || now < this.#noWatchUntil) return;
    this.#noWatchUntil = now + this.#limits.bucketAnswerMs;
    // The failure is recorded, and has no other effect.
    this.expectPrevious().catch(() => {});
  }

  async #getFromEither(
    folder: ObjectFolder,
    id: string,
    range?: ObjectRange,
  ): Promise<AsyncIterable<Uint8Array> | null> {
    const [current] = await Promise.allSettled([this.get(folder, id, range, 'current')]);
    const stream =
      (current.status === 'fulfilled' ? current.value : null) ?? (await this.get(folder, id, range, 'previous'));
    if (stream === null && current.status === 'rejected') throw current.reason;
    return stream;
  }

  async #putAt(key: string, bytes: Uint8Array): Promise<void> {
    this.requests.put += 1;
    await this.#call((target) => target.put(key, bytes));
    this.#bytesWritten += bytes.length;
  }

  async #deleteAt(key: string): Promise<void> {
    this.requests.delete += 1;
    await this.#call((target) => target.delete(key));
  }

  async *#listNames(
    folder: ObjectFolder | typeof MARKS,
    source: 'current' | 'previous' = 'current',
  ): AsyncGenerator<{ name: string; size: number }, void> {
    const prefix = this.#folderOf(folder);
    this.requests.list += 1;
    try {
      for await (const { key, size } of await this.#call(async (target) => target.list(prefix), source))
        yield { name: key.slice(prefix.length), size };
    } catch (error) {
      throw asBucketFault(error);
    }
  }

  #folderOf(folder: ObjectFolder | typeof MARKS): string {
    return objectKey(this.#dependencies.owner().origin, folder, '');
  }

  /**
   * Runs a read and records whether it failed. A caller is waiting for it, so the answer must begin within
   * `bucketAnswerMs`.
   */
  async #read<Result>(
    { key, source }: { readonly key: string; readonly source: 'current' | 'previous' },
    read: (target: StorageTarget) => Promise<Result>,
    request = new AbortController(),
  ): Promise<Result> {
    const { bucketAnswerMs } = this.#limits;
    this.requests.get += 1;
    try {
      const reading = this.#call((target) => read(target.until(request.signal)), source);
      const result = await withTimeout(reading, bucketAnswerMs);
      if (result === TIMED_OUT) {
        const cause = new Error(`GET ${key}`);
        throw new Fault('bucketUnavailable', `the bucket did not answer in ${bucketAnswerMs} ms`, { cause });
      }
      this.#readFailure = null;
      return result;
    } catch (error) {
      request.abort(error);
      throw this.#failRead(error);
    }
  }

  #failRead(error: unknown): unknown {
    const { onReadFailure, signal, now } = this.#dependencies;
    const earlier = this.#readFailure;
    this.#readFailure = continuedFailure(earlier, error, now());
    if (earlier === null && !signal.aborted) onReadFailure?.(this.#readFailure);
    return asBucketFault(error);
  }

  async #call<Result>(
    call: (target: StorageTarget) => Promise<Result>,
    source: 'current' | 'previous' = 'current',
  ): Promise<Result> {
    const { target, previous, signal } = this.#dependencies;
    try {
      // Once a move has ended, the current bucket has everything that the previous one had.
      const connecting = (source === 'previous' ? previous?.() : null) ?? target();
      return await call((await connecting).until(signal));
    } catch (error) {
      throw asBucketFault(error);
    }
  }

  /**
   * Forwards a stream, and aborts it if the service sends too slowly. The target resumes a broken answer for as long as
   * any byte arrives, so without this limit a read from a throttling service could take arbitrarily long. The time that
   * the consumer takes does not count.
   */
  async *#withMinimumPace(
    stream: AsyncIterable<Uint8Array>,
    request: AbortController,
  ): AsyncGenerator<Uint8Array, void> {
    const { clock } = this.#dependencies;
    const { bucketAnswerMs, bucketPaceBytes } = this.#limits;
    const giveUp = (): void => request.abort(new Fault('bucketUnavailable', 'the bucket sends too slowly'));
    let part = { bytes: 0, waitedMs: 0 };
    let askedAt = clock();
    let timer = setTimeout(giveUp, bucketAnswerMs);
    try {
      for await (const chunk of stream) {
        clearTimeout(timer);
        this.#bytesRead += chunk.length;
        part.bytes += chunk.length;
        part.waitedMs += clock() - askedAt;
        if (part.bytes >= bucketPaceBytes) part = { bytes: 0, waitedMs: 0 };
        yield chunk;
        askedAt = clock();
        timer = setTimeout(giveUp, Math.max(0, bucketAnswerMs - part.waitedMs));
      }
    } catch (error) {
      throw this.#failRead(error);
    } finally {
      clearTimeout(timer);
    }
  }

  async *#countingWrites(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of stream) {
      this.#bytesWritten += chunk.length;
      yield chunk;
    }
  }
}

/** Returns 20 random hexadecimal digits, which follow the round in the id of an object. */
export function randomDigits(): string {
  return randomBytes(RANDOM_BYTES).toString('hex');
}

/** Returns the objects of a prefix for a restore. The target must already have the caller's signal. */
export function objectsWithoutMember(target: StorageTarget, owner: PrefixOwner, limits: Limits): BucketObjects {
  const { signal } = new AbortController();
  const clock = (): number => performance.now();
  return new BucketObjects(
    { target: async () => target, owner: () => owner, randomDigits, signal, clock, now: Date.now },
    limits,
  );
}

/** Returns the key of an object. It includes the origin, so that no cluster can delete the objects of another one. */
export function objectKey(origin: string, folder: ObjectFolder | typeof MARKS, name: string): string {
  return `${origin}/${folder}/${name}`;
}

/** Returns the round in which the upload of an object began. */
export function roundOf(id: string): Timestamp {
  return Number.parseInt(id.slice(0, ROUND_DIGITS), 16);
}
