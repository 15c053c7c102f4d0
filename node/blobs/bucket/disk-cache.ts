import { PassThrough } from 'node:stream';
import type { Logger } from 'pino';
import { sleep } from '../../../src/async/sleep.ts';
import { assert, Fault } from '../../../src/base/errors.ts';
import { type Evidence, type BlobVerdict, verdictOn } from '../../../src/space/verdict.ts';
import { singleChunk } from '../../platform/streams/single-chunk.ts';
import { type BufferedBlob, NO_RETENTION } from '../api/blob-store.ts';
import type { BucketFailure } from '../api/bucket.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { Shortage } from '../bytes/space.ts';
import { keepingOf, readAccount } from '../local/stored-keeping.ts';
import type { BlobIndex, BlobUse, UsedBlob } from '../local/blob-index.ts';
import type { JudgeCopy } from '../local/eviction.ts';
import type { LocalStore } from '../local/local-store.ts';
import type { CatalogEntry } from './catalog-format.ts';
import type { EntryChange } from './bucket-catalog.ts';
import { listingOf } from './coverage.ts';
import type { Journal } from './journal.ts';
import type { ObjectEvidence } from './object-evidence.ts';
import type { Observations } from './observations.ts';

export interface DiskCacheDependencies {
  readonly local: Pick<LocalStore, 'put' | 'putMany' | 'remove' | 'capacityBytes'> & {
    readonly index: Pick<BlobIndex, 'leastUsed' | 'rows' | 'bytes'>;
  };
  readonly journal: Pick<Journal, 'findCurrent' | 'settledPosition'>;
  readonly evidence: Pick<ObjectEvidence, 'confirm'>;
  readonly observations: Observations;
  /** Requests an upload of the disk's blobs without the usual delay. */
  readonly hurryUploads: () => void;
  /** Requests a comparison of all blobs of the disk with the catalog, instead of only the new ones. */
  readonly sweepAll: () => void;
  /** Returns the failure of the latest uploads, or null if they succeeded. */
  readonly uploadFailure: () => BucketFailure | null;
  /** Aborts when the member stops. */
  readonly signal: AbortSignal;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/** A copy on the disk that the catalog lists. */
interface ListedCopy {
  readonly blob: UsedBlob;
  readonly entry: CatalogEntry;
}

const POLL_MS = 50;
/** A blob that exceeds this fraction of the disk is not copied to it, because it would displace too many others. */
const CACHED_BLOB_PART = 1 / 8;

/**
 * Manages a member's disk as a cache of the bucket. Blobs that are read from the bucket are copied to the disk, and
 * only blobs that this member has seen in the bucket are evicted.
 */
export class DiskCache {
  readonly #dependencies: DiskCacheDependencies;
  readonly #limits: BlobLimits;
  readonly #filling = new Set<Promise<unknown>>();
  /** The streams through which large blobs are copied to the disk while clients read them. */
  readonly #copies = new Set<PassThrough>();
  /** The number of bytes of memory that are reserved for the copies on their way to the disk. */
  #fillingBytes = 0;
  /**
   * After a search that freed nothing, no other search is made before `until`, unless the settled position has changed.
   */
  #paused = { until: Number.NEGATIVE_INFINITY, position: 0 };
  /** Puts wait for room one after another. After one has waited in vain, the next puts fail at once until this time. */
  #refusingUntil = Number.NEGATIVE_INFINITY;
  #evicted = 0;

  constructor(dependencies: DiskCacheDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** The number of blobs that have left the disk to make room since the start. */
  get evicted(): number {
    return this.#evicted;
  }

  /**
   * Frees space in place of `Eviction.free`, and returns the number of bytes freed. Only blobs that the bucket keeps
   * are removed, the least recently used first. If there are too few of them, the call waits a while for uploads.
   * @throws Fault `bucketUnavailable` if the space for blobs stays full of content that the bucket lacks
   */
  async free({ bytes, least, isOnDisk = false }: Shortage): Promise<number> {
    const { local, uploadFailure, clock } = this.#dependencies;
    let freed = await this.#removeCovered(bytes);
    // If an empty store lacks capacity, puts in progress have reserved it, and waiting for their uploads helps. If the
    // disk is full although the store is empty, the call does not wait.
    const mayWait = clock() >= this.#refusingUntil && !(isOnDisk && local.index.bytes === 0);
    // For a shortage of capacity, any freed byte ends the wait: the shortage may have shrunk, and the caller asks again
    // as long as there is progress.
    const enough = isOnDisk ? least : 1;
    if (freed < enough && mayWait) freed += await this.#waitForUploads({ bytes: bytes - freed, least: enough - freed });
    if (freed > 0 || isOnDisk || local.index.bytes === 0) return freed;
    // Users of any project can see this message, so it omits the failure's own message, which may name the bucket and
    // its endpoint.
    const why = uploadFailure() === null ? 'the uploads are slower than the writes' : 'the uploads have failed';
    const full = 'the space for blobs of a member (--blob-space) is full of content that has not reached the bucket';
    throw new Fault('bucketUnavailable', `${full}: ${why}`);
  }

  /** Removes the copies of blobs that the collector has deleted. They would otherwise be uploaded again. */
  async removeDropped(changes: readonly EntryChange[]): Promise<void> {
    const { local, sweepAll, now } = this.#dependencies;
    const dropped = changes.flatMap(({ before, after }) => (after === null && before !== null ? [before] : []));
    if (dropped.length === 0) return;
    const rows = await local.index.rows(dropped.map(({ name }) => name));
    for (const [at, { name, condemnedAt }] of dropped.entries()) {
      const row = rows[at] ?? null;
      if (row === null) continue;
      assert(condemnedAt !== null, 'only condemned blobs are dropped');
      const facts = { remover: 'dropped', keeping: keepingOf(row, now()), condemnedAt } as const;
      const judge = (wasJustUsed: boolean): BlobVerdict => verdictOn({ ...facts, wasJustUsed }, now(), this.#limits);
      const isRemoved =
        !judge(false).stays && (await local.remove(name, (copy) => judge(copy.lastUse !== row.lastUse)));
      // A copy whose use has reached the journal too late must be uploaded again.
      if (!isRemoved) sweepAll();
    }
  }

  /** Copies blobs of packs to the disk in the background. */
  keep(blobs: readonly (CatalogEntry & BufferedBlob)[]): void {
    const { local } = this.#dependencies;
    for (const [project, own] of Map.groupBy(blobs, projectOf)) {
      // The bytes are copied, because the reader may transfer its buffers to another thread.
      const copies = own.map(({ name, bytes }) => ({ name, bytes: new Uint8Array(bytes) }));
      const { short = [], long = [] } = Object.groupBy(copies, ({ bytes }) =>
        bytes.length > this.#limits.shortBytes ? 'long' : 'short',
      );
      const options = { keepUntil: NO_RETENTION, project, acknowledge: 'written' } as const;
      const memory = own.reduce((sum, { size }) => sum + size, 0);
      this.#fill(memory, async () => {
        if (short.length > 0) await local.putMany(short, options);
        for (const { name, bytes } of long)
          await local.put(name, singleChunk(bytes), { ...options, size: bytes.length });
      });
    }
  }

  /** Forwards all bytes of a large blob, and copies them to the disk as long as the disk keeps up with the reader. */
  async *keeping<Bytes extends Uint8Array>(
    entry: CatalogEntry,
    stream: AsyncIterable<Bytes>,
  ): AsyncGenerator<Bytes, void> {
    const { local } = this.#dependencies;
    const { name, size } = entry;
    const memory = Math.min(size, this.#limits.bucketFillBytes / 4);
    const copy = new PassThrough({ writableHighWaterMark: memory + 1 });
    const options = { size, keepUntil: NO_RETENTION, project: projectOf(entry) };
    const isWanted = size <= local.capacityBytes * CACHED_BLOB_PART;
    let isCopying = isWanted && this.#fill(memory, () => local.put(name, copy, options));
    this.#copies.add(copy);
    try {
      for await (const chunk of stream) {
        isCopying &&= !copy.destroyed && copy.write(new Uint8Array(chunk));
        if (!isCopying) copy.destroy();
        yield chunk;
      }
      if (isCopying) copy.end();
    } finally {
      this.#copies.delete(copy);
      if (!copy.writableEnded) copy.destroy();
    }
  }

  /** Resolves once no copy is on its way to the disk. The signal must have aborted. */
  async close(): Promise<void> {
    for (const copy of this.#copies) copy.destroy();
    await Promise.all(this.#filling);
  }

  /**
   * Starts a copy to the disk in the background. Returns false, and starts none, if the member is stopping or too many
   * copies are in progress.
   */
  #fill(memory: number, store: () => Promise<unknown>): boolean {
    if (this.#dependencies.signal.aborted || this.#fillingBytes + memory > this.#limits.bucketFillBytes) return false;
    this.#fillingBytes += memory;
    const filling: Promise<unknown> = store()
      .catch((err: unknown) =>
        this.#dependencies.logger.debug({ err }, 'a blob of the bucket was not copied to the disk'),
      )
      .finally(() => {
        this.#fillingBytes -= memory;
        this.#filling.delete(filling);
      });
    this.#filling.add(filling);
    return true;
  }

  /** Hurries the uploads, and removes blobs as they reach the bucket. Returns the number of bytes freed. */
  async #waitForUploads({ bytes, least }: Shortage): Promise<number> {
    const { hurryUploads, sweepAll, uploadFailure, signal, clock } = this.#dependencies;
    const until = clock() + this.#limits.bucketRoomMs;
    let freed = 0;
    while (freed < least && uploadFailure() === null && clock() < until) {
      hurryUploads();
      await sleep(POLL_MS, { signal });
      freed += await this.#removeCovered(bytes - freed);
    }
    if (freed === 0 && clock() >= until) {
      this.#refusingUntil = clock() + this.#limits.evictionPauseMs;
      // The disk may be full of blobs that an earlier sweep could not read, so the next sweep examines all blobs.
      sweepAll();
    }
    return freed;
  }

  async #removeCovered(bytes: number): Promise<number> {
    const { local, journal, clock } = this.#dependencies;
    const position = journal.settledPosition;
    if (clock() < this.#paused.until && position === this.#paused.position) return 0;
    const until = clock() + this.#limits.bucketEvictionMs;
    let freed = 0;
    let isLate = false;
    let after: BlobUse | null = null;
    do {
      const page = await local.index.leastUsed({ limit: this.#limits.evictionBatch, after });
      const entries = await journal.findCurrent(page.blobs.map(({ name }) => name));
      const left = page.blobs.flatMap((blob, at) => {
        const entry = entries[at] ?? null;
        return entry !== null && this.#judge({ blob, entry }, 'none').reason === 'unconfirmed' ? [{ blob, entry }] : [];
      });
      while (left.length > 0 && freed < bytes && !isLate) {
        freed += await this.#removeConfirmed(takeEnough(left, bytes - freed));
        isLate = clock() >= until;
      }
      after = page.last;
    } while (after !== null && freed < bytes && !isLate);
    if (freed === 0) this.#paused = { until: clock() + this.#limits.evictionPauseMs, position };
    return freed;
  }

  /** Asks for evidence, and removes the copies that have it. Returns the number of bytes freed. */
  async #removeConfirmed(copies: readonly ListedCopy[]): Promise<number> {
    const { local, evidence, observations } = this.#dependencies;
    const found = await evidence.confirm(
      copies.map(({ entry }) => entry),
      this.#limits.bucketEvidenceMs,
    );
    let freed = 0;
    for (const [at, copy] of copies.entries()) {
      const { blob, entry } = copy;
      const judge: JudgeCopy = ({ lastUse }) => this.#judge(copy, found[at] ?? 'none', lastUse !== blob.lastUse);
      assert(entry.name.hash === blob.name.hash, 'the evidence is about the blob whose copy is removed');
      if (!(await local.remove(blob.name, judge))) continue;
      observations.recordUse(entry, blob.lastUse);
      freed += blob.size;
      this.#evicted += 1;
    }
    return freed;
  }

  #judge({ blob, entry }: ListedCopy, evidence: Evidence, wasJustUsed = false): BlobVerdict {
    const now = this.#dependencies.now();
    const isSettled = entry.position <= this.#dependencies.journal.settledPosition;
    const facts = { keeping: keepingOf(blob, now), listing: listingOf(entry, now), isSettled, evidence, wasJustUsed };
    return verdictOn({ remover: 'diskCache', ...facts }, now, this.#limits);
  }
}

/** Removes and returns the first copies of the list that together have this many bytes, or all. */
function takeEnough(copies: ListedCopy[], bytes: number): readonly ListedCopy[] {
  let sum = 0;
  const last = copies.findIndex(({ blob }) => (sum += blob.size) >= bytes);
  return copies.splice(0, last === -1 ? copies.length : last + 1);
}

function projectOf({ account }: CatalogEntry): string | undefined {
  return account === null ? undefined : readAccount(account).project;
}
