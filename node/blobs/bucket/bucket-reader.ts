import { LRUCache } from 'lru-cache';
import type { Logger } from 'pino';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { SharedTasks } from '../../../src/async/shared-tasks.ts';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { formatName } from '../../../src/content/cas/digest.ts';
import type { BufferedBlob } from '../api/blob-store.ts';
import { type BlobRange, concat } from '../bytes/blob-bytes.ts';
import { areIntact } from '../bytes/blob-hash.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { UnreadableObject } from './bucket-failures.ts';
import type { BucketObjects } from './bucket-objects.ts';
import { BLOCK_BYTES, type CatalogEntry } from './catalog-format.ts';
import type { Journal } from './journal.ts';
import type { ObjectEvidence } from './object-evidence.ts';
import type { Observations } from './observations.ts';
import { intactBlocks } from './read-objects.ts';
import { expectSingleFailure } from './single-failures.ts';

export interface BucketReaderDependencies {
  readonly objects: BucketObjects;
  readonly journal: Pick<Journal, 'findLatest'>;
  readonly observations: Observations;
  readonly evidence: Pick<ObjectEvidence, 'suspect'>;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

type Bytes = Uint8Array<ArrayBuffer>;

/** If a pack is asked for this many blobs, it is read whole, because the rest of their tree is probably wanted next. */
const WHOLE_PACK_READS = 3;
/** The number of packs whose recent reads are counted. */
const COUNTED_PACKS = 256;
const PACKS_AT_ONCE = 8;
/** The number of broken objects that are remembered. */
const BROKEN_OBJECTS = 4096;

/** Reads blobs from the bucket. No byte is passed on before the blob, or its block, has been verified. */
export class BucketReader {
  readonly #dependencies: BucketReaderDependencies;
  readonly #limits: BlobLimits;
  /** A cache of whole packs by their id. Their bytes are not verified. */
  readonly #packs: LRUCache<string, Uint8Array>;
  readonly #reads = new LRUCache<string, number>({ max: COUNTED_PACKS });
  /** When a read of each broken object has last failed. Such a read takes long, because it is retried. */
  readonly #brokenAt = new LRUCache<string, number>({ max: BROKEN_OBJECTS });
  readonly #loading = new SharedTasks<Uint8Array | null>();

  constructor(dependencies: BucketReaderDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
    this.#packs = new LRUCache({ maxSize: limits.bucketPackCacheBytes, sizeCalculation: ({ length }) => length + 1 });
  }

  /**
   * Returns the verified bytes of a blob in a pack.
   * @throws as `#entryForRetry`
   */
  async readPacked(first: CatalogEntry): Promise<Bytes> {
    let entry = first;
    for (let isRetry = false; ; isRetry = true) {
      const [found] = await this.readFromPacks([entry]);
      if (found !== undefined) return found.bytes;
      entry = await this.#entryForRetry(entry, isRetry);
    }
  }

  /**
   * Reads blobs from packs, and leaves out those whose bytes are missing or wrong. Each result has its own buffer.
   * @throws Fault `bucketUnavailable`
   */
  async readFromPacks(
    entries: readonly CatalogEntry[],
  ): Promise<readonly (CatalogEntry & BufferedBlob & { bytes: Bytes })[]> {
    const read: (CatalogEntry & { bytes: Bytes })[] = [];
    await forEachAtOnce(
      Map.groupBy(entries, ({ object }) => object),
      PACKS_AT_ONCE,
      async ([object, wanted]) => {
        this.#expectNotBroken(object, wanted);
        // A pack in the cache says nothing about what the bucket has now.
        const isFromBucket = !this.#packs.has(object);
        const blobs = await this.#readUnverified(object, wanted).catch((error: unknown) =>
          this.#fail(object, wanted, error),
        );
        const intact = await areIntact(blobs);
        if (intact.includes(false)) this.#packs.delete(object);
        for (const blob of blobs.filter((_, at) => intact[at])) {
          if (isFromBucket) this.#dependencies.observations.recordCheck(blob, false);
          read.push(blob);
        }
      },
    );
    return read;
  }

  /**
   * Opens a range of a blob that is an object of its own. The range must not be empty. The call waits for the first
   * block, so that a failure of the bucket is known before the caller begins its own answer.
   * @throws as `#entryForRetry`, also while reading
   */
  async openLarge(entry: CatalogEntry, range: BlobRange): Promise<AsyncIterable<Bytes>> {
    const read = (): AsyncGenerator<Bytes, void> => this.#readLarge(entry, range);
    const blocks = read();
    let first: IteratorResult<Bytes, void> | null = await blocks.next();
    const reading = new AbortController();
    // A caller need not read a blob that it has opened, so an unread answer must not keep its connection.
    const closeUnread = async (): Promise<void> => {
      await sleepOrAbort(this.#limits.bucketAnswerMs, { signal: reading.signal, ref: false });
      if (reading.signal.aborted) return;
      first = null;
      await Promise.allSettled([blocks.return()]);
    };
    void closeUnread();
    return (async function* () {
      reading.abort();
      if (first === null) return yield* read();
      try {
        if (first.done !== true) yield first.value;
        yield* blocks;
      } finally {
        await blocks.return();
      }
    })();
  }

  async *#readLarge(first: CatalogEntry, { start, end }: BlobRange): AsyncGenerator<Bytes, void> {
    let entry = first;
    let offset = start - (start % BLOCK_BYTES);
    for (let isRetry = false; ; isRetry = true) {
      for await (const block of this.#intactBlocks(entry, { start: offset, end })) {
        const wanted = new Uint8Array(block.subarray(Math.max(0, start - offset), end - offset));
        offset += block.length;
        isRetry = false;
        yield wanted;
      }
      if (offset >= end) break;
      entry = await this.#entryForRetry(entry, isRetry);
    }
    if (start === 0 && end === entry.size) this.#dependencies.observations.recordCheck(entry, false);
  }

  async *#intactBlocks(entry: CatalogEntry, range: BlobRange): AsyncGenerator<Uint8Array, void> {
    this.#expectNotBroken(entry.object, [entry]);
    try {
      yield* intactBlocks(this.#dependencies.objects, entry, range);
    } catch (error) {
      await this.#fail(entry.object, [entry], error);
    }
  }

  /**
   * Handles a failed read.
   * @throws UnreadableObject if the catalog knows of the damage and the bucket works, and otherwise the error of the
   *   read or of the bucket
   */
  async #fail(object: string, wanted: readonly CatalogEntry[], error: unknown): Promise<never> {
    const { objects, evidence, clock } = this.#dependencies;
    const undamaged = wanted.find(({ isDamaged }) => !isDamaged);
    if (undamaged !== undefined) {
      evidence.suspect(undamaged);
      throw error;
    }
    await expectSingleFailure(objects, error);
    this.#brokenAt.set(object, clock());
    throw new UnreadableObject(object);
  }

  /** @throws UnreadableObject */
  #expectNotBroken(object: string, wanted: readonly CatalogEntry[]): void {
    const ageMs = this.#dependencies.clock() - (this.#brokenAt.get(object) ?? Number.NEGATIVE_INFINITY);
    if (ageMs < this.#limits.bucketBrokenMs && wanted.every(({ isDamaged }) => isDamaged))
      throw new UnreadableObject(object);
  }

  async #readUnverified(object: string, wanted: readonly CatalogEntry[]): Promise<(CatalogEntry & { bytes: Bytes })[]> {
    const cut = (entry: CatalogEntry, bytes: Uint8Array | null, from: number): CatalogEntry & { bytes: Bytes } => ({
      ...entry,
      bytes: new Uint8Array(bytes?.subarray(from, from + entry.size) ?? []),
    });
    const reads = (this.#reads.get(object) ?? 0) + wanted.length;
    this.#reads.set(object, reads);
    if (reads >= WHOLE_PACK_READS || this.#packs.has(object)) {
      const pack = this.#packs.get(object) ?? (await this.#loading.run(object, () => this.#loadPack(object)));
      return wanted.map((entry) => cut(entry, pack, entry.offset));
    }
    const reading = wanted.map(async (entry) => cut(entry, await this.#get(object, entry.offset, entry.size), 0));
    return await Promise.all(reading);
  }

  async #loadPack(object: string): Promise<Uint8Array | null> {
    const pack = await this.#get(object, 0, this.#limits.bucketPackBytes + BLOCK_BYTES);
    if (pack !== null) this.#packs.set(object, pack);
    this.#reads.delete(object);
    return pack;
  }

  async #get(object: string, offset: number, length: number): Promise<Uint8Array | null> {
    const stream = await this.#dependencies.objects.get('content', object, { offset, length });
    return stream === null ? null : await concat(stream);
  }

  /**
   * Returns the entry with which to repeat a read that has found an object missing or wrong. The collector may have
   * moved the blob, and a single wrong answer may be the fault of the connection.
   * @param isRetry whether the read was already a second try
   * @throws Fault `bucketUnavailable`; Fault `corrupt` when the damage is new; Rejection `notFound` when the blob has
   *   been deleted, or the catalog knew of the damage
   */
  async #entryForRetry(tried: CatalogEntry, isRetry: boolean): Promise<CatalogEntry> {
    const { journal, objects, observations, logger } = this.#dependencies;
    const blob = formatName(tried.name);
    const [entry = null] = await journal.findLatest([tried.name]);
    if (entry === null) throw new Rejection('notFound', `the blob ${blob} has expired`);
    if (!isRetry || entry.object !== tried.object) return entry;
    await objects.expectOwner();
    const message = `the object content/${entry.object} in the bucket, which has the blob ${blob}, is missing or damaged`;
    if (entry.isDamaged) throw new Rejection('notFound', message);
    logger.error({ blob, object: entry.object }, 'an object in the bucket is missing or damaged');
    observations.recordCheck(entry, true);
    throw new Fault('corrupt', message);
  }
}
