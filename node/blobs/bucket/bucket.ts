import { withTimeout } from '../../../src/async/with-timeout.ts';
import { Fault } from '../../../src/base/errors.ts';
import { type BlobName, type Digest, formatName, isWanted, type WantedBlob } from '../../../src/content/cas/digest.ts';
import type { SpaceUsage } from '../../../src/space/kinds.ts';
import { nullIfBucketFails } from '../../platform/object-storage/await-bucket.ts';
import { singleChunk } from '../../platform/streams/single-chunk.ts';
import type { OpenBlob } from '../api/blob-store.ts';
import type { BucketSettings, BucketStatus, VerifyOptions, VerifyReport } from '../api/bucket.ts';
import type { AddressedBlob, LocatedFiles } from '../api/worker-blobs.ts';
import { type BlobRange, clampRange } from '../bytes/blob-bytes.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { IndexedBlob } from '../local/blob-index.ts';
import { BucketConnection } from './bucket-connection.ts';
import type { BucketDependencies } from './bucket-dependencies.ts';
import { BucketObjects } from './bucket-objects.ts';
import { BucketReader } from './bucket-reader.ts';
import type { CatalogedBlob, CatalogEntry } from './catalog-format.ts';
import { BucketCatalog, type EntryChange } from './bucket-catalog.ts';
import { isCovered } from './coverage.ts';
import { DiskCache } from './disk-cache.ts';
import { Journal, JournalGap } from './journal.ts';
import { locateFiles } from './locate-files.ts';
import { ObjectEvidence } from './object-evidence.ts';
import { Observations } from './observations.ts';
import { hasEnd } from './read-objects.ts';
import { type BucketUpkeep, createUpkeep } from './upkeep.ts';

/**
 * Whether the bucket has a blob.
 * - `kept`: a client may rely on the blob.
 * - `condemned`: the blob can be read, but needs copies on the disks before a client relies on it.
 * - `absent`: the bucket has no intact copy of the blob, or may have lost it.
 */
export type Presence = 'kept' | 'condemned' | 'absent';

/**
 * The cluster's bucket, as the rest of the blob store uses it (docs/internals/decisions.md#a-bucket-behind-the-disks).
 * Questions are answered from the member's catalog, so few of them cost a request. All methods throw Fault
 * `bucketUnavailable`, and the errors of `BucketLog.read`.
 */
export class Bucket {
  readonly cache: DiskCache;
  readonly #dependencies: BucketDependencies;
  readonly #limits: BlobLimits;
  readonly #stopping = new AbortController();
  readonly #connection: BucketConnection;
  readonly #objects: BucketObjects;
  readonly #catalog: BucketCatalog;
  readonly #journal: Journal;
  readonly #observations: Observations;
  readonly #evidence: ObjectEvidence;
  readonly #reader: BucketReader;
  readonly #upkeep: BucketUpkeep;
  #running: Promise<void> = Promise.resolve();
  #prefixCheck = { until: Number.NEGATIVE_INFINITY, done: Promise.resolve<unknown>(null) };
  /** After an emptied prefix was claimed again, the catalog may list lost objects until the leader has compared them. */
  #refilledUntil = Number.NEGATIVE_INFINITY;

  constructor(dependencies: BucketDependencies, settings: BucketSettings, limits: BlobLimits) {
    const { peers, holders, table, logger } = dependencies;
    const { signal } = this.#stopping;
    const connection = new BucketConnection(dependencies.connect, settings);
    const objects = new BucketObjects(
      {
        ...dependencies,
        signal,
        target: () => connection.current(),
        previous: () => connection.previous(),
        owner: () => connection.settings,
        onPrefixFound: () => {
          this.#refilledUntil = dependencies.clock() + limits.bucketRoundMs;
          this.#startOver();
        },
        onPreviousFailure: () => {
          // Some of the objects that this member has seen were in that bucket.
          this.#evidence.forget();
          this.#upkeep.duties.sweepAll();
        },
        onReadFailure: ({ message }) => logger.warn({ reason: message }, 'a read from the bucket has failed'),
      },
      limits,
    );
    const log = connection.guard(dependencies.log, signal);
    const catalog = new BucketCatalog(table);
    const observations = new Observations(limits);
    const journal = new Journal(
      {
        ...dependencies,
        log,
        objects,
        catalog,
        askMembers: (id) => holders.reachable().map((member) => peers.readSegment(member, id)),
        onApplied: async (changes) => {
          if (changes.some(isNewDamage)) this.#distrust();
          await this.cache.removeDropped(changes);
        },
      },
      limits,
    );
    const common = { ...dependencies, log, signal, objects, catalog, journal, observations };
    const evidence = new ObjectEvidence(common, limits);
    const parts = { ...common, evidence, reader: new BucketReader({ ...common, evidence }, limits) };
    this.#upkeep = createUpkeep({ ...parts, spaceBytes: () => this.spaceBytes }, limits);
    const { duties } = this.#upkeep;
    this.cache = new DiskCache(
      {
        ...parts,
        hurryUploads: () => duties.hurry(),
        sweepAll: () => duties.sweepAll(),
        uploadFailure: () => duties.uploadFailure,
      },
      limits,
    );
    this.#dependencies = dependencies;
    this.#limits = limits;
    this.#connection = connection;
    this.#objects = objects;
    this.#catalog = catalog;
    this.#journal = journal;
    this.#observations = observations;
    this.#evidence = parts.evidence;
    this.#reader = parts.reader;
  }

  get spaceBytes(): number {
    return this.#connection.settings.spaceBytes;
  }

  /** Whether the latest read has failed, so that the next one probably will. */
  get isUnreadable(): boolean {
    return this.#objects.readFailure !== null;
  }

  /** Starts the background work: uploads and, while this member is the leader, garbage collection. */
  start(): void {
    this.#running = this.#upkeep.duties.run();
  }

  update(settings: BucketSettings): void {
    if (this.#connection.update(settings)) this.#startOver();
    if (settings.position === this.#catalog.head.position) return;
    // A failure is ignored here, because the next sweep meets it again and reports it.
    this.#journal.catchUp().catch(() => {});
  }

  status(): BucketStatus {
    const { blobs, bytes, damagedBlobs } = this.#catalog.head;
    const { readFailure, requests, bytesWritten, bytesRead } = this.#objects;
    const { duties, refused, marks } = this.#upkeep;
    const { uploadFailure, collectionFailure, uploadedUntil } = duties;
    const failures = [uploadFailure, readFailure, collectionFailure, refused.failure].filter((each) => each !== null);
    const [failure = null] = failures.toSorted((a, b) => a.since - b.since);
    const traffic = { requests: { ...requests }, bytesWritten, bytesRead };
    return {
      blobs,
      bytes,
      spaceBytes: this.spaceBytes,
      damagedBlobs,
      uploadedUntil,
      failure,
      deletionPauses: marks.pauses,
      ...traffic,
    };
  }

  /** Returns what the blobs in the bucket are used for: see `BucketRetention.usage`. */
  async usage(): Promise<SpaceUsage | null> {
    return await this.#upkeep.retention.usage();
  }

  /** Compares the catalog with the bucket: see `Verification.run`. */
  async verify(options: VerifyOptions, signal: AbortSignal): Promise<VerifyReport> {
    return await this.#upkeep.verification.run(options, signal);
  }

  /**
   * Starts to write the journal again for a member that has found one of its objects lost. Returns false if this member
   * lacks that object's changes too.
   */
  async rewriteJournal(lostObject: string): Promise<boolean> {
    try {
      await this.#journal.catchUp();
    } catch (error) {
      if (error instanceof JournalGap) return false;
      throw error;
    }
    this.#upkeep.collector.replaceObject(lostObject);
    this.#upkeep.duties.wakeCollector();
    return true;
  }

  /**
   * Returns the bytes of a segment of the journal if this member has recently applied or written it, and otherwise
   * null.
   */
  recentSegment(id: string): Uint8Array | null {
    return this.#journal.recentSegment(id);
  }

  /**
   * Returns the size of a blob according to this member's catalog, which may lack the latest blobs. Returns null if the
   * catalog lists no intact copy.
   */
  async knownSize(name: BlobName): Promise<number | null> {
    const [entry = null] = await this.#journal.findKnown([name]);
    if (entry === null || entry.isDamaged) return null;
    return (await this.#isInDoubt()) ? null : entry.size;
  }

  /** Returns the size as `knownSize` does, but is certain to find every blob that had left a disk before the call. */
  async size(name: BlobName): Promise<number | null> {
    const entry = await this.#find(name);
    if (entry === null || entry.isDamaged) return null;
    if (!(await this.#isInDoubt())) return entry.size;
    // A client that receives a size skips the upload, so the blob's object must be found in one of the buckets.
    const objects = this.#objects;
    if (objects.isPrefixLost) await objects.expectOwner();
    if ((await this.#evidence.look([entry])).length === 0) return entry.size;
    if (objects.isMoving) {
      await objects.expectPrevious();
      return entry.size;
    }
    // `look` also lists a blob whose read has failed, so it is read again. It is absent only if the bucket says so, or
    // once the check of a failing object has recorded it as damaged.
    const isThere = await hasEnd(objects, entry, 'current').catch((error: unknown) => {
      this.#evidence.suspect(entry);
      throw error;
    });
    if (isThere) return entry.size;
    // The blob may have got another object during the read, as when a move has ended.
    const [latest = null] = await this.#journal.findLatest([name]);
    return latest === null || latest.object === entry.object ? null : await this.size(name);
  }

  /**
   * Returns the presence of each blob that a client wants to rely on, and records a use of the blobs that are found.
   */
  async use(names: readonly WantedBlob[]): Promise<readonly Presence[]> {
    const entries = await this.#journal.findCurrent(names);
    const unseen = await this.#unseenIfInDoubt(entries.filter((entry) => entry !== null));
    return names.map((name, at) => {
      const entry = entries[at] ?? null;
      if (entry === null || entry.isDamaged || !isWanted(name, entry.size)) return 'absent';
      this.#observations.recordUse(entry, this.#dependencies.now());
      if (unseen.has(entry)) return 'absent';
      return entry.condemnedAt === null ? 'kept' : 'condemned';
    });
  }

  /**
   * Returns for each copy on a disk whether the bucket makes it unnecessary. While that is unknown, the answer is
   * false.
   * @param by the catalog's word suffices to make no further copies. Before a copy is given up, as by a member that
   *   leaves, there must be evidence
   */
  async covers(
    copies: readonly Pick<IndexedBlob, 'name' | 'lastUse'>[],
    by: 'catalog' | 'evidence',
  ): Promise<readonly boolean[]> {
    const entries = await this.#journal.findCurrent(copies.map(({ name }) => name)).catch((error: unknown) => {
      if (error instanceof Fault) return [];
      throw error;
    });
    const now = this.#dependencies.now();
    const covered = copies.map(
      (copy, at) => (isCovered(copy, entries[at] ?? null, now, this.#limits) && entries[at]) || null,
    );
    if (by === 'catalog') return covered.map((entry) => entry !== null);
    const listed = covered.filter((entry) => entry !== null);
    // A hand-over starts from the first blob again after each pause, so its evidence must last for all of them.
    const evidence = await this.#evidence.confirm(listed, this.#limits.leavingMs);
    const seen = new Set(listed.filter((_, at) => evidence[at] !== 'none'));
    return covered.map((entry) => entry !== null && seen.has(entry));
  }

  /**
   * Opens a blob, or returns null if the bucket does not have it. A blob that is read whole is also copied to the disk,
   * if that is cheap.
   * @throws Rejection `invalidRequest`; as `BucketReader`, also while reading
   */
  async open(name: BlobName, range: BlobRange): Promise<OpenBlob | null> {
    const entry = await this.#find(name);
    if (entry === null) return null;
    const { size } = entry;
    const { start, end } = clampRange(range, size);
    if (start === end) return { size, stream: singleChunk(new Uint8Array()) };
    this.#observations.recordUse(entry, this.#dependencies.now());
    if (entry.checksums === null) {
      const bytes = await this.#reader.readPacked(entry);
      this.cache.keep([{ ...entry, bytes }]);
      return { size, stream: singleChunk(bytes.subarray(start, end)) };
    }
    const stream = await this.#reader.openLarge(entry, { start, end });
    return { size, stream: start === 0 && end === size ? this.cache.keeping(entry, stream) : stream };
  }

  /**
   * Returns an address at which a worker can read a blob directly, and records a use. Returns null if the blob must be
   * read with `open` or from a disk. A blob in a pack has no address of its own: see `locate`. This method throws no
   * Fault.
   */
  async addressOf(name: BlobName): Promise<AddressedBlob | null> {
    if (this.isUnreadable) return null;
    try {
      const [entry = null] = await this.#catalog.find([name]);
      if (entry === null || entry.checksums === null || entry.isDamaged) return null;
      const address = await this.#objects.addressOf('content', entry.object);
      if (address === null) return null;
      await this.#recordUses([entry]);
      return { address, size: entry.size };
    } catch (error) {
      if (error instanceof Fault) return null;
      throw error;
    }
  }

  /**
   * Returns where the bucket has these files (`locateFiles`), and records a use of those found. This method throws no
   * Fault.
   */
  async locate(files: readonly Digest[]): Promise<LocatedFiles> {
    const recordUses = (entries: readonly CatalogEntry[]): Promise<void> => this.#recordUses(entries);
    const parts = { catalog: this.#catalog, objects: this.#objects, recordUses };
    try {
      return await locateFiles(this.isUnreadable ? [] : files, parts, this.#limits);
    } catch (error) {
      if (error instanceof Fault) return { runs: [], large: [] };
      throw error;
    }
  }

  /**
   * Reads small blobs from packs. The result is null for each blob that must be read with `open`, which also reports
   * why a blob cannot be read.
   */
  async readMany(digests: readonly Digest[]): Promise<readonly (Uint8Array | null)[]> {
    const entries = await this.#journal.findKnown(digests);
    const packed = entries.flatMap((entry, at) =>
      entry !== null && entry.checksums === null && entry.size === digests[at]?.size ? [entry] : [],
    );
    const blobs = await this.#reader.readFromPacks(packed);
    for (const blob of blobs) this.#observations.recordUse(blob, this.#dependencies.now());
    this.cache.keep(blobs);
    const byName = new Map(blobs.map(({ name, bytes }) => [formatName(name), bytes]));
    return digests.map((digest) => {
      const bytes = byName.get(formatName(digest));
      return bytes?.length === digest.size ? bytes : null;
    });
  }

  async close(): Promise<void> {
    this.#stopping.abort(new Fault('stopping', 'the member is stopping'));
    // Closing the catalog ends its scans, which can take minutes.
    await Promise.all([this.#catalog.close(), this.#upkeep.retention.stop(), this.#running, this.cache.close()]);
    await this.#journal.idle();
  }

  /**
   * Finds the entry of a blob. The leader is asked only if this member's catalog has no intact entry, so known blobs
   * can be read even while the cluster has no leader.
   */
  async #find(name: BlobName): Promise<CatalogEntry | null> {
    const [known = null] = await this.#journal.findKnown([name]);
    if (known !== null && !known.isDamaged) return known;
    const [entry = null] = await this.#journal.findCurrent([name]);
    return entry;
  }

  /** Whether the catalog's word is not enough, because the bucket was emptied or the previous one of a move fails. */
  async #isInDoubt(): Promise<boolean> {
    await this.#checkPrefixes();
    const { isPrefixLost, hasPreviousFailed } = this.#objects;
    return isPrefixLost || hasPreviousFailed || this.#dependencies.clock() < this.#refilledUntil;
  }

  /** Reads the owner of each bucket, unless that was done a moment ago. Only another member may have seen a loss. */
  #checkPrefixes(): Promise<unknown> {
    const objects = this.#objects;
    const now = this.#dependencies.clock();
    // While reads fail, the check would only delay the client.
    if (now < this.#prefixCheck.until || this.isUnreadable) return this.#prefixCheck.done;
    const checks = Promise.allSettled([objects.expectOwner(), objects.isMoving && objects.expectPrevious()]);
    const done = withTimeout(checks, this.#limits.bucketRelianceWaitMs);
    this.#prefixCheck = { until: now + this.#limits.bucketRelianceMs, done };
    return done;
  }

  /** Returns the blobs whose objects the current bucket does not show, or none if the catalog's word is enough. */
  async #unseenIfInDoubt(entries: readonly CatalogEntry[]): Promise<ReadonlySet<CatalogedBlob>> {
    if (entries.length === 0 || !(await this.#isInDoubt())) return new Set();
    const lacking = this.#objects.isPrefixLost ? null : await this.#evidence.look(entries).catch(nullIfBucketFails);
    return new Set(lacking ?? entries);
  }

  async #recordUses(entries: readonly CatalogEntry[]): Promise<void> {
    const { local, now } = this.#dependencies;
    for (const entry of entries) this.#observations.recordUse(entry, now());
    // The use is recorded on the disk too, so that a local copy stays available in case the bucket fails.
    await local.useRows(entries.map(({ name }) => name));
  }

  /** Checks everything again at once, because the bucket may be another one than before. */
  #startOver(): void {
    const { duties, refused } = this.#upkeep;
    this.#distrust();
    this.#objects.watchPrevious();
    refused.clear();
    duties.checkOwner();
  }

  /** Reacts to a sign that the bucket may lack more than the catalog knows. */
  #distrust(): void {
    this.#evidence.forget();
    this.#upkeep.duties.sweepAll();
    this.#upkeep.collector.suspectLoss();
    this.#upkeep.duties.wakeCollector();
  }
}

function isNewDamage({ before, after }: EntryChange): boolean {
  return after?.isDamaged === true && before?.isDamaged !== true;
}
