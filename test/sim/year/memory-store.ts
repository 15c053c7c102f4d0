import type { Logger } from 'pino';
import type { Disk } from '../../../node/blobs/bytes/disk.ts';
import type { BlobLimits } from '../../../node/blobs/bytes/limits.ts';
import { Space } from '../../../node/blobs/bytes/space.ts';
import { buildCacheAccount } from '../../../node/blobs/local/stored-keeping.ts';
import type { BlobUse, IndexedBlob, UsedBlob, UsePage, UseQuery } from '../../../node/blobs/local/blob-index.ts';
import { Eviction, type JudgeCopy, type ReleaseNames } from '../../../node/blobs/local/eviction.ts';
import { RecentBlobs } from '../../../node/blobs/local/recent-blobs.ts';
import { NeededBlobs } from '../../../node/blobs/needed/needed-blobs.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { Content, SimBlob } from './content.ts';
import { compareTexts, SortedList } from './sorted-list.ts';
import type { YearBucket } from './year-bucket.ts';

export interface StoredBlob extends UsedBlob, SimBlob {
  /** When it was last stored or read. `lastUse` may be in the future. */
  readonly touchedAt: number;
  /** The end of its retention, or when it was first stored. */
  readonly promisedUntil: number;
}

export interface Keeping {
  readonly project: string;
  readonly keepUntil: number | null;
}

export interface MemoryStoreDependencies {
  readonly releaseNames: ReleaseNames;
  /** Called for a blob that can no longer be read. */
  readonly onEvicted: (blob: StoredBlob) => void;
  /** Null unless the store is the cache of a bucket. */
  readonly bucket: () => YearBucket | null;
  readonly logger: Logger;
}

export interface MemoryStoreOptions {
  readonly capacityBytes: number;
  /** That of the bucket, or else the capacity. */
  readonly spaceBytes: number;
  readonly limits: BlobLimits;
}

type Position = Pick<BlobUse, 'name' | 'lastUse'>;

const ENDLESS_DISK = { roomNow: () => ({ free: 2 ** 50, total: 2 ** 50 }) } as Pick<Disk, 'roomNow'> as Disk;

/** One store for the whole cluster, with the real decisions about space. Its index is in memory, and files have no bytes. */
export class MemoryStore {
  readonly needed: NeededBlobs;
  readonly eviction: Eviction;
  readonly capacityBytes: number;
  readonly index = {
    blobs: 0,
    bytes: 0,
    leastUsed: async (query: UseQuery) => this.#leastUsed(query),
    rows: async (names: readonly BlobName[]) => names.map(({ hash }) => this.#byHash.get(hash) ?? null),
  };
  readonly #dependencies: MemoryStoreDependencies;
  readonly #space: Space;
  readonly #recent: RecentBlobs;
  readonly #byHash = new Map<string, StoredBlob>();
  /** What has left the disk and is still in the bucket. */
  readonly #inBucket = new Map<string, StoredBlob>();
  readonly #byUse = new SortedList<Position, StoredBlob>(
    (a, b) => a.lastUse - b.lastUse || compareTexts(a.name.hash, b.name.hash),
  );

  constructor(dependencies: MemoryStoreDependencies, { capacityBytes, spaceBytes, limits }: MemoryStoreOptions) {
    const { releaseNames, bucket, logger } = dependencies;
    this.#dependencies = dependencies;
    this.capacityBytes = capacityBytes;
    const now = (): number => Date.now();
    const needed = new NeededBlobs(
      {
        read: async (name) => this.#readFolder(name),
        stat: async (name) => this.#find(name),
        space: () => spaceBytes,
        logger,
        clock: now,
      },
      limits,
    );
    this.needed = needed;
    this.#recent = new RecentBlobs(now, limits);
    this.eviction = new Eviction(
      {
        index: this.index,
        needed,
        recent: this.#recent,
        capacityBytes: () => capacityBytes,
        now,
        quotas: () => needed.quotas,
        mayEvict: async (names) => names.map(() => true),
        remove: (name, judge) => this.remove(name, judge),
        releaseNames,
      },
      limits,
    );
    this.#space = new Space(
      {
        disk: ENDLESS_DISK,
        folder: '',
        used: () => this.index.bytes,
        evict: (shortage) => (bucket()?.cache ?? this.eviction).free(shortage),
        expectShare: (project, part) => needed.expectShare(project, part),
      },
      { capacityBytes, limits },
    );
  }

  get blobs(): ReadonlyMap<string, StoredBlob> {
    return this.#byHash;
  }

  /** As a client does: what the store has already counts as used. @returns the new bytes @throws as `Space.reserve` */
  async put({ blobs }: Content, keeping: Keeping): Promise<number> {
    let added = 0;
    for (const blob of blobs) {
      if (!this.#byHash.has(blob.digest.hash)) {
        if (keeping.keepUntil === null && this.#dependencies.bucket()?.use(blob.digest) === true) continue;
        (await this.#space.reserve(blob.digest.size, keeping)).release();
        added += blob.digest.size;
      }
      this.#record(blob, keeping);
    }
    return added;
  }

  /** Counts as a use. @returns the first blob that is missing, or null */
  read(content: Content): SimBlob | null {
    for (const blob of content.blobs) {
      if (this.#byHash.has(blob.digest.hash)) this.#record(blob, null);
      else this.#dependencies.bucket()?.use(blob.digest);
    }
    return this.findMissing(content);
  }

  findMissing({ blobs }: Content): SimBlob | null {
    return blobs.find(({ digest }) => this.#find(digest) === null) ?? null;
  }

  async remove(name: BlobName, judge: JudgeCopy): Promise<boolean> {
    const blob = this.#byHash.get(name.hash);
    if (blob === undefined || judge({ ...blob, isPinned: false, wasUsedDuringEviction: false }).stays) return false;
    return this.#remove(name);
  }

  endRetention({ name, lastUse }: IndexedBlob): void {
    const blob = this.#byHash.get(name.hash);
    if (blob?.lastUse !== lastUse) return;
    this.#unlist(blob);
    this.#list({ ...blob, lastUse: Date.now() });
  }

  /** The collector has dropped the blob from the catalog of the bucket. */
  noteDropped({ hash }: BlobName): void {
    const blob = this.#inBucket.get(hash);
    this.#inBucket.delete(hash);
    if (blob !== undefined) this.#dependencies.onEvicted(blob);
  }

  #find(name: BlobName): StoredBlob | null {
    const isInBucket = (): boolean => this.#dependencies.bucket()?.has(name) === true;
    return this.#byHash.get(name.hash) ?? (isInBucket() ? this.#inBucket.get(name.hash) : null) ?? null;
  }

  #remove({ hash }: BlobName): boolean {
    const { bucket, onEvicted } = this.#dependencies;
    const blob = this.#byHash.get(hash);
    if (blob === undefined) return false;
    this.#unlist(blob);
    if (bucket()?.has(blob.name) === true) this.#inBucket.set(hash, blob);
    else onEvicted(blob);
    return true;
  }

  /** Follows `StoredBlobs.use` and `BlobIndex.setAll`. */
  #record({ digest, folder, purpose }: SimBlob, keeping: Keeping | null): void {
    const now = Date.now();
    const before = this.#byHash.get(digest.hash);
    const lastUse = Math.max(now, keeping?.keepUntil ?? 0, before?.lastUse ?? 0);
    if ((keeping?.keepUntil ?? 0) > now) this.#recent.add(digest);
    let account = before?.account ?? null;
    const owner = keeping?.project ?? account;
    if (lastUse !== before?.lastUse) account = owner === null || lastUse > now ? owner : buildCacheAccount(owner);
    if (before !== undefined) this.#unlist(before);
    const { size } = digest;
    const promised = (before ?? this.#inBucket.get(digest.hash))?.promisedUntil ?? now;
    const times = { lastUse, touchedAt: now, promisedUntil: Math.max(promised, keeping?.keepUntil ?? 0) };
    this.#inBucket.delete(digest.hash);
    this.#list({ name: digest, size, inline: false, account, digest, folder, purpose, ...times });
  }

  #list(blob: StoredBlob): void {
    this.#byHash.set(blob.name.hash, blob);
    this.#byUse.add(blob);
    this.index.blobs += 1;
    this.index.bytes += blob.size;
  }

  #unlist(blob: StoredBlob): void {
    this.#byHash.delete(blob.name.hash);
    this.#byUse.remove(blob);
    this.index.blobs -= 1;
    this.index.bytes -= blob.size;
  }

  #leastUsed({ limit, after, from = 0, where = () => true }: UseQuery): UsePage {
    const examined = this.#byUse.page(after ?? { name: { function: 'sha256', hash: '' }, lastUse: from }, limit);
    return { blobs: examined.filter(where), last: examined.length < limit ? null : (examined.at(-1) ?? null) };
  }

  #readFolder(name: BlobName): Uint8Array {
    const folder = this.#find(name)?.folder ?? null;
    if (folder === null) throw new Rejection('notFound', `there is no folder ${name.hash}`);
    if (!this.#byHash.has(name.hash)) this.#dependencies.bucket()?.expectReadable();
    return folder;
  }
}
