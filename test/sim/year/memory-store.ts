import type { Logger } from 'pino';
import type { Disk } from '../../../node/blobs/bytes/disk.ts';
import type { BlobLimits } from '../../../node/blobs/bytes/limits.ts';
import { Space } from '../../../node/blobs/bytes/space.ts';
import { buildCacheAccount } from '../../../node/blobs/local/accounts.ts';
import type { BlobUse, UsedBlob, UsePage, UseQuery } from '../../../node/blobs/local/blob-index.ts';
import { Eviction, type ReleaseNames } from '../../../node/blobs/local/eviction.ts';
import { RecentBlobs } from '../../../node/blobs/local/recent-blobs.ts';
import { NeededBlobs } from '../../../node/blobs/needed/needed-blobs.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { Content, SimBlob } from './content.ts';
import { compareTexts, SortedList } from './sorted-list.ts';

export interface StoredBlob extends UsedBlob, SimBlob {
  /** When it was last stored or read. `lastUse` may be in the future. */
  readonly touchedAt: number;
}

export interface Keeping {
  readonly project: string;
  readonly keepUntil: number | null;
}

export interface MemoryStoreDependencies {
  readonly releaseNames: ReleaseNames;
  readonly onEvicted: (blob: StoredBlob) => void;
  readonly logger: Logger;
}

type Position = Pick<BlobUse, 'name' | 'lastUse'>;

const ENDLESS_DISK = { roomNow: () => ({ free: 2 ** 50, total: 2 ** 50 }) } as Pick<Disk, 'roomNow'> as Disk;

/** One store for the whole cluster, with the real decisions about space. Its index is in memory, and files have no bytes. */
export class MemoryStore {
  readonly needed: NeededBlobs;
  readonly eviction: Eviction;
  readonly #space: Space;
  readonly #recent: RecentBlobs;
  readonly #byHash = new Map<string, StoredBlob>();
  readonly #byUse = new SortedList<Position, StoredBlob>(
    (a, b) => a.lastUse - b.lastUse || compareTexts(a.name.hash, b.name.hash),
  );
  readonly #index = { blobs: 0, bytes: 0, leastUsed: async (query: UseQuery) => this.#leastUsed(query) };

  constructor(
    { releaseNames, onEvicted, logger }: MemoryStoreDependencies,
    { capacityBytes, limits }: { readonly capacityBytes: number; readonly limits: BlobLimits },
  ) {
    const now = (): number => Date.now();
    const needed = new NeededBlobs(
      {
        read: async (name) => this.#readFolder(name),
        stat: async ({ hash }) => this.#byHash.get(hash) ?? null,
        space: () => capacityBytes,
        logger,
        clock: now,
      },
      limits,
    );
    this.needed = needed;
    this.#recent = new RecentBlobs(now, limits);
    this.eviction = new Eviction(
      {
        index: this.#index,
        needed,
        recent: this.#recent,
        capacityBytes: () => capacityBytes,
        now,
        quotas: () => needed.quotas,
        mayEvict: async (names) => names.map(() => true),
        remove: async ({ hash }) => {
          const blob = this.#byHash.get(hash);
          if (blob === undefined) return false;
          this.#unlist(blob);
          onEvicted(blob);
          return true;
        },
        releaseNames,
      },
      limits,
    );
    this.#space = new Space(
      {
        disk: ENDLESS_DISK,
        folder: '',
        used: () => this.#index.bytes,
        evict: (shortage) => this.eviction.free(shortage),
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
        (await this.#space.reserve(blob.digest.size, keeping)).release();
        added += blob.digest.size;
      }
      this.#record(blob, keeping);
    }
    return added;
  }

  /** Counts as a use. @returns the first blob that is missing, or null */
  read(content: Content): SimBlob | null {
    for (const blob of content.blobs) if (this.#byHash.has(blob.digest.hash)) this.#record(blob, null);
    return this.findMissing(content);
  }

  findMissing({ blobs }: Content): SimBlob | null {
    return blobs.find(({ digest }) => !this.#byHash.has(digest.hash)) ?? null;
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
    const blob = { name: digest, size, lastUse, inline: false, account, digest, folder, purpose, touchedAt: now };
    this.#byHash.set(digest.hash, blob);
    this.#byUse.add(blob);
    this.#index.blobs += 1;
    this.#index.bytes += size;
  }

  #unlist(blob: StoredBlob): void {
    this.#byHash.delete(blob.name.hash);
    this.#byUse.remove(blob);
    this.#index.blobs -= 1;
    this.#index.bytes -= blob.size;
  }

  #leastUsed({ limit, after, from = 0, where = () => true }: UseQuery): UsePage {
    const examined = this.#byUse.page(after ?? { name: { function: 'sha256', hash: '' }, lastUse: from }, limit);
    return { blobs: examined.filter(where), last: examined.length < limit ? null : (examined.at(-1) ?? null) };
  }

  #readFolder({ hash }: BlobName): Uint8Array {
    const folder = this.#byHash.get(hash)?.folder ?? null;
    if (folder === null) throw new Rejection('notFound', `there is no folder ${hash}`);
    return folder;
  }
}
