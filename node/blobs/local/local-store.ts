import { KeyedLock } from '../../../src/async/keyed-lock.ts';
import { type Fault, Rejection } from '../../../src/base/errors.ts';
import { type BlobName, formatName, isWanted, type WantedBlob } from '../../../src/content/cas/digest.ts';
import { singleChunk } from '../../platform/streams/single-chunk.ts';
import { settleFreeSpace } from '../../platform/fs/settle-free-space.ts';
import type {
  Acknowledge,
  BatchPutOptions,
  BufferedBlob,
  OpenBlob,
  BlobPutOptions,
  Retention,
  Stored,
} from '../api/blob-store.ts';
import { type BlobRange, clampRange, verified } from '../bytes/blob-bytes.ts';
import type { Disk } from '../bytes/disk.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { type Shortage, Space, type SpaceDependencies } from '../bytes/space.ts';
import { BatchPuts } from './batch-puts.ts';
import { BlobFiles, type BlobLayout } from './blob-files.ts';
import type { BlobIndex, IndexedBlob } from './blob-index.ts';
import type { FreeIdle } from './bounded-release.ts';
import { BlobPuts, UnsyncedBlobs } from './blob-puts.ts';
import { Eviction, type EvictionDependencies, type JudgeCopy } from './eviction.ts';
import { type BlobRow, hasFile } from './index-format.ts';
import type { PackFiles } from './pack-files.ts';
import { Packs } from './packs.ts';
import { Pins } from './pins.ts';
import { RecentBlobs } from './recent-blobs.ts';
import { StoredBlobs } from './stored-blobs.ts';

export interface LocalStoreDependencies {
  readonly layout: BlobLayout;
  readonly disk: Disk;
  readonly index: BlobIndex;
  readonly packFiles: PackFiles;
  /** The packs that the folder held before the first put. */
  readonly packsOnDisk: readonly number[];
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

export interface LocalStoreOptions {
  readonly capacityBytes: number;
  readonly limits: BlobLimits;
}

/** Callbacks that decide whether a blob may be evicted and that are notified when one is lost. */
export interface StoreHooks {
  readonly needed: EvictionDependencies['needed'];
  readonly quotas: EvictionDependencies['quotas'];
  readonly releaseNames: EvictionDependencies['releaseNames'];
  readonly expectShare: SpaceDependencies['expectShare'];
  readonly freeIdle: FreeIdle;
  /** Returns for each blob whether the copies on other nodes allow its eviction. */
  readonly mayEvict: (names: readonly BlobName[]) => Promise<readonly boolean[]>;
  /** Returns the `DiskCache` that frees space in place of `Eviction`, or null if the cluster has no bucket. */
  readonly cache: () => Pick<Eviction, 'free'> | null;
  readonly onLost: (name: BlobName, size: number) => void;
  /** Called when a pack could not be restored or rewritten. */
  readonly onPackFault: (fault: Fault) => void;
}

/** The hooks of a single node, on which no blob needs a copy elsewhere. */
const STANDALONE_HOOKS: StoreHooks = {
  needed: { mark: async () => true, has: () => false, forgetStale: () => false, parts: () => [], crowding: () => [] },
  quotas: () => new Map(),
  releaseNames: async () => false,
  expectShare: async () => {},
  freeIdle: async () => 0,
  mayEvict: async (names) => names.map(() => true),
  cache: () => null,
  onLost: () => {},
  onPackFault: () => {},
};

/**
 * The blobs on this node's disk. A blob gets its name only after all its bytes were verified, and never changes after
 * that. Small blobs are stored in the index or in packs, the others in files.
 */
export class LocalStore {
  readonly index: BlobIndex;
  readonly layout: BlobLayout;
  readonly space: Space;
  readonly eviction: Eviction;
  readonly disk: Disk;
  readonly packs: Packs;
  readonly packFiles: PackFiles;
  readonly #batches: BatchPuts;
  readonly #limits: BlobLimits;
  readonly #files: BlobFiles;
  readonly #locks = new KeyedLock(formatName);
  readonly #stored: StoredBlobs;
  readonly #puts: BlobPuts;
  readonly #pins: Pins;
  readonly #recent: RecentBlobs;
  readonly #now: () => number;
  #hooks = STANDALONE_HOOKS;

  constructor(dependencies: LocalStoreDependencies, { capacityBytes, limits }: LocalStoreOptions) {
    const { layout, disk, index, packFiles, packsOnDisk, now } = dependencies;
    this.packFiles = packFiles;
    this.layout = layout;
    this.index = index;
    this.disk = disk;
    this.#limits = limits;
    this.#files = new BlobFiles({ layout, disk }, limits);
    this.#now = now;
    this.#pins = new Pins(now);
    this.#recent = new RecentBlobs(now, limits);
    const parts = { index, files: this.#files, locks: this.#locks, now };
    this.#stored = new StoredBlobs(
      { ...parts, packs: packFiles, onLost: (name, size) => this.#hooks.onLost(name, size) },
      limits,
    );
    this.packs = new Packs(
      {
        ...parts,
        files: packFiles,
        setAside: (name) => this.setAside(name),
        onFault: (fault) => this.#hooks.onPackFault(fault),
      },
      packsOnDisk,
    );
    this.eviction = new Eviction(
      {
        index,
        now,
        recent: this.#recent,
        capacityBytes: () => this.capacityBytes,
        needed: {
          mark: () => this.#hooks.needed.mark(),
          has: (name, size) => this.#hooks.needed.has(name, size),
          forgetStale: () => this.#hooks.needed.forgetStale(),
          parts: () => this.#hooks.needed.parts(),
          crowding: () => this.#hooks.needed.crowding(),
        },
        quotas: () => this.#hooks.quotas(),
        releaseNames: (...request) => this.#hooks.releaseNames(...request),
        mayEvict: (names) => this.#hooks.mayEvict(names),
        remove: (name, judge) => this.remove(name, judge),
      },
      limits,
    );
    this.space = new Space(
      {
        disk,
        folder: layout.folder,
        used: () => index.bytes,
        evict: (shortage) => this.#stored.duringEviction(() => this.#evict(shortage)),
        expectShare: (project, part) => this.#hooks.expectShare(project, part),
      },
      { capacityBytes, limits },
    );
    const unsynced = new UnsyncedBlobs({ now, forMs: limits.unsyncedMs });
    const putting = { ...parts, stored: this.#stored, disk, space: this.space, unsynced };
    this.#puts = new BlobPuts(putting, limits);
    const makeDurable = (names: readonly BlobName[]): Promise<void> => this.#puts.makeDurable(names);
    this.#batches = new BatchPuts({ ...putting, packs: this.packs, makeDurable }, limits);
  }

  /** Enables packs. Call it only once no earlier version can open the data folder. */
  allowPacks(): void {
    this.#batches.allowPacks();
  }

  /**
   * Frees the space of blobs that were removed from packs, where that is cheap or they occupy too much.
   * @param wastedBytes the maximum number of such bytes that may stay
   */
  async reclaim(wastedBytes = Number.POSITIVE_INFINITY): Promise<void> {
    if (this.index.wastedBytes <= 0) return;
    await this.packs.reclaim(Math.min(wastedBytes, this.space.bytes * this.#limits.wastedPart));
  }

  async #evict(shortage: Shortage): Promise<number> {
    const eviction = this.#hooks.cache() ?? this.eviction;
    // Without a bucket an eviction loses content, so none is made for a write that would be refused anyway.
    const isInVain = async (least: number): Promise<boolean> =>
      eviction === this.eviction && least > 0 && (await this.eviction.fallsShortOf({ ...shortage, least }));
    if (shortage.isOnDisk !== true) {
      if (await isInVain(shortage.least)) return 0;
      const freed = await eviction.free(shortage);
      await this.reclaim();
      return freed;
    }
    // The disk gains room only when packs are rewritten. Before any blob is evicted, the space of blobs that were removed
    // earlier is reclaimed, and the machine removes what it keeps only to make jobs faster.
    const wasted = this.index.wastedBytes;
    await this.reclaim(Math.max(0, wasted - shortage.bytes));
    let gained = wasted - this.index.wastedBytes;
    const { free, total } = this.disk.roomNow(this.layout.folder);
    if (free + shortage.bytes - gained > total) return gained;
    if (gained < shortage.bytes) gained += await this.#hooks.freeIdle(shortage.bytes - gained, total);
    const bytes = shortage.bytes - gained;
    if (bytes <= 0) return gained;
    if (await isInVain(shortage.least - gained)) return gained;
    const freed = await eviction.free({ ...shortage, bytes, least: bytes });
    await this.reclaim(0);
    // If the file system does not count the freed space yet, the caller would evict as much again.
    if (this.disk.roomNow(this.layout.folder).free - free < (gained + freed) / 2)
      await settleFreeSpace(this.layout.folder);
    return gained + freed;
  }

  setHooks(hooks: Partial<StoreHooks>): void {
    this.#hooks = { ...STANDALONE_HOOKS, ...hooks };
  }

  /**
   * Returns for each blob whether it is protected from eviction, and true if that is unknown. The call may ask other
   * members.
   */
  async areNeeded(blobs: readonly { readonly name: BlobName; readonly size: number }[]): Promise<readonly boolean[]> {
    const { needed } = this.#hooks;
    const isKnown = await needed.mark();
    return blobs.map(({ name, size }) => !isKnown || needed.has(name, size));
  }

  /**
   * The maximum total size that the blobs can have now. Other files on the disk may reduce it below the space for
   * blobs.
   */
  get capacityBytes(): number {
    return Math.min(this.space.bytes, this.index.bytes + this.disk.roomNow(this.layout.folder).free);
  }

  /** The number of blobs that were found damaged since the start. */
  get damaged(): number {
    return this.#stored.damaged;
  }

  /** Records that the folder check has finished, so that the index is complete from now on. */
  foldersChecked(): void {
    this.#stored.foldersChecked();
  }

  /** Returns the size of a blob, or null if it is not on this node. */
  async stat(name: BlobName): Promise<{ readonly size: number } | null> {
    const row = await this.#stored.find(name);
    return row === null ? null : { size: row.size };
  }

  /**
   * Returns the size of each blob, or null for one that is absent. After the folder check, this reads only the index.
   */
  async sizes(names: readonly BlobName[]): Promise<readonly (number | null)[]> {
    return (await this.#stored.rows(names)).map((row) => row?.size ?? null);
  }

  /**
   * Returns the sizes as `sizes` does, and records a use of each blob that is present, because the caller relies on it.
   */
  async useAll(names: readonly BlobName[], acknowledge: Acknowledge): Promise<readonly (number | null)[]> {
    const rows = await this.useRows(names);
    if (acknowledge === 'durable') await this.#puts.makeDurable(names.filter((_, at) => rows[at] !== null));
    return rows.map((row) => row?.size ?? null);
  }

  /** Records a use of blobs that need not be durable, and returns their rows as they were before this use. */
  async useRows(names: readonly BlobName[]): Promise<readonly (BlobRow | null)[]> {
    await this.#stored.recheckAfterLoss(names);
    const rows = await this.#stored.use(names, 'reported');
    for (const [at, name] of names.entries()) this.#noteIfKept(name, rows[at]?.lastUse ?? null);
    return rows;
  }

  /**
   * Returns the verified bytes of small blobs in order, and records a use of each. The result is null for a blob that
   * is absent, damaged, of another size or larger than `shortBytes`. The results may share buffers, and the caller must
   * limit their total size.
   */
  async readMany(names: readonly WantedBlob[]): Promise<readonly (Uint8Array | null)[]> {
    const rows = await this.#stored.use(names, 'read');
    const wanted = names.map((name, at) => (isWanted(name, rows[at]?.size ?? null) ? (rows[at] ?? null) : null));
    return await this.#stored.readMany(names, wanted);
  }

  /** Reads as `readMany` does, but records no use. */
  async readManyUnused(names: readonly BlobName[]): Promise<readonly (Uint8Array | null)[]> {
    return await this.#stored.readMany(names, await this.#stored.rows(names));
  }

  /**
   * Stores many blobs of at most `shortBytes` each. The caller must limit their total size to a few MiB.
   * @throws Rejection `storageFull`; Fault `diskFull`, `diskFailed`. Some of the blobs may remain stored after a
   *   failure
   */
  async putMany(blobs: readonly BufferedBlob[], options: BatchPutOptions): Promise<readonly Stored[]> {
    for (const { name } of blobs) this.#noteIfKept(name, options.keepUntil);
    return await this.#batches.put(blobs, options);
  }

  /**
   * Accepts the bytes once they are verified and durable (or as `acknowledge` says); on failure nothing is kept. The
   * bytes of a blob that is already present are verified, and written again only if those on the disk are damaged.
   * @throws Rejection `hashMismatch`, `tooLarge`; Fault `diskFull`, `diskFailed`; and the errors of `source`
   */
  async put(name: BlobName, source: AsyncIterable<Uint8Array>, options: BlobPutOptions): Promise<Stored> {
    this.#noteIfKept(name, options.keepUntil);
    return await this.#puts.put(name, source, options);
  }

  /**
   * Adopts a file of this node that is no longer written to. Large files are hard-linked instead of copied where the
   * file system supports it.
   * @throws as `put`; Rejection `notFound`
   */
  async adopt(name: BlobName, path: string, options: Omit<BlobPutOptions, 'size'>): Promise<Stored> {
    this.#noteIfKept(name, options.keepUntil);
    return await this.#puts.adopt(name, path, options);
  }

  /** Accepts a file in the folder `incoming` whose bytes the caller has verified and synced, without reading it. */
  async addVerified(...[name, file, options]: Parameters<BlobPuts['addVerified']>): Promise<Stored> {
    this.#noteIfKept(name, options.keepUntil);
    return await this.#puts.addVerified(name, file, options);
  }

  /**
   * Opens a blob on this node for reading.
   * @throws Rejection `notFound`, `invalidRequest`; while reading Fault `corrupt`, `diskFailed`
   */
  async open(name: BlobName, range: BlobRange): Promise<OpenBlob> {
    const opened = await this.openIfHere(name, range);
    if (opened !== null) return opened;
    throw new Rejection('notFound', `there is no blob ${formatName(name)}`);
  }

  /** Opens a blob as `open` does, but returns null instead of throwing `notFound`. */
  async openIfHere(name: BlobName, range: BlobRange): Promise<OpenBlob | null> {
    const [row = null] = await this.#stored.use([name], 'read');
    if (row === null || !(await this.#stored.isInPlace(name, row))) return null;
    const { size } = row;
    const { start, end } = clampRange(range, size);
    if (size <= this.#limits.shortBytes) {
      const bytes = await this.#stored.readSmall(name, row);
      return bytes === null ? null : { size, stream: singleChunk(bytes.subarray(start, end)) };
    }
    const stream = this.#files.read(name, { start, end });
    if (start > 0 || end < size) return { size, stream };
    return { size, stream: verified(stream, name, () => this.setAside(name)) };
  }

  /**
   * Streams the unverified bytes as they are on the disk, or returns null if the blob is absent. No use is recorded.
   */
  async readUnchecked(name: BlobName): Promise<AsyncIterable<Uint8Array> | null> {
    const row = await this.index.row(name);
    if (row === null || !(await this.#stored.isInPlace(name, row))) return null;
    return this.#stored.bytesOf(name, row);
  }

  /** Records a use as if the blob were stored again. Returns false if the blob is absent. */
  async use(name: BlobName, keepUntil: number | null, project?: string): Promise<boolean> {
    this.#noteIfKept(name, keepUntil);
    const [row] = await this.#stored.use([name], 'stored', { keepUntil, project });
    return row !== null;
  }

  /** Extends the retention of those of the blobs that are present, as if they were stored again. */
  async retain(names: readonly BlobName[], retention: Retention): Promise<void> {
    for (const name of names) this.#noteIfKept(name, retention.keepUntil);
    await this.#stored.use(names, 'stored', retention);
  }

  /**
   * Checks that the blob is on the disk, and keeps it from being removed as a surplus copy for `forMs`, because the caller may remove
   * its own copy. A pinned blob can still be evicted: many new blobs are pinned, and they would fill a busy store.
   * @returns whether the blob is present
   */
  async pin(name: BlobName, forMs: number): Promise<boolean> {
    return await this.#locks.run(name, async () => {
      const row = await this.index.row(name);
      if (row === null || (await this.#stored.sizeOnDisk(name, row)) !== row.size) return false;
      this.#pins.add(name, forMs);
      return true;
    });
  }

  /**
   * Removes this node's copy of a blob, unless the verdict is that it stays. Nothing else removes an intact copy.
   * @param judge is called while the blob is locked, so nothing can change between the verdict and the removal
   * @returns false if the blob stays or is absent
   */
  async remove(name: BlobName, judge: JudgeCopy): Promise<boolean> {
    return await this.#locks.run(name, async () => {
      const row = await this.index.row(name);
      if (row === null) return false;
      const wasUsedDuringEviction = this.#stored.wasUsedDuringEviction(name);
      if (judge({ ...row, isPinned: this.#pins.has(name), wasUsedDuringEviction }).stays) return false;
      // The row goes first, so that the index never lists a blob without bytes.
      await this.index.remove(name, row);
      if (hasFile(row)) await this.#files.remove(name);
      return true;
    });
  }

  /** Ends the retention of outputs and logs by setting their last use to now, unless they were stored again. */
  async endRetention(blobs: readonly IndexedBlob[]): Promise<void> {
    if (blobs.length === 0) return;
    const names = blobs.map(({ name }) => name);
    await this.#locks.runAll(names, async () => {
      const rows = await this.index.rows(names);
      const changes = blobs.flatMap(({ name, lastUse }, at) => {
        const before = rows[at] ?? null;
        return before?.lastUse === lastUse ? [{ name, before, row: { ...before, lastUse: this.#now() } }] : [];
      });
      await this.index.setAll(changes, { sync: false });
    });
  }

  #noteIfKept(name: BlobName, keepUntil: number | null): void {
    if (keepUntil !== null && keepUntil > this.#now()) this.#recent.add(name);
  }

  /** Moves the file of a blob from elsewhere on the same disk to its place. */
  async moveIn(name: BlobName, path: string): Promise<void> {
    await this.#locks.run(name, async () => {
      await this.#files.moveIn(name, path);
      await this.#stored.addFile(name);
    });
  }

  /** Adds a file that the folder check has found in its place but not in the index. */
  async addToIndex(name: BlobName): Promise<void> {
    await this.#locks.run(name, () => this.#stored.addFile(name));
  }

  /**
   * Removes a blob from the index when its file is gone, so that it can be restored from elsewhere.
   * @returns whether it was gone
   */
  async forgetIfGone(name: BlobName): Promise<boolean> {
    return await this.#stored.forgetIfGone(name);
  }

  /** Moves a damaged blob out of the way and reports it to repair. */
  async setAside(name: BlobName): Promise<void> {
    await this.#stored.setAside(name);
  }

  async close(): Promise<void> {
    await this.eviction.stop();
    await this.index.close();
  }
}
