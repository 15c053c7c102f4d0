import type { BatchPutOptions, BufferedBlob, OpenBlob, Stored } from '../../../node/blobs/api/blob-store.ts';
import type { RetentionDependencies } from '../../../node/blobs/bucket/bucket-retention.ts';
import { type BlobRange, clampRange, concat } from '../../../node/blobs/bytes/blob-bytes.ts';
import type { BlobIndex, IndexedBlob, UsedBlob } from '../../../node/blobs/local/blob-index.ts';
import { Eviction, type EvictionDependencies, type JudgeCopy } from '../../../node/blobs/local/eviction.ts';
import type { LocalStore } from '../../../node/blobs/local/local-store.ts';
import { Pins } from '../../../node/blobs/local/pins.ts';
import { singleChunk } from '../../../node/platform/streams/single-chunk.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { MemoryTable } from '../../support/bucket/memory-table.ts';
import { byName, pageOfUses } from '../../support/page-of-uses.ts';
import type { NodeProcess } from '../node-process.ts';
import { delayOf, labelOf, type World } from './world.ts';

/** What outlasts a process. */
export interface BlobDisk {
  readonly id: string;
  /** By hash. */
  readonly blobs: Map<string, UsedBlob & { readonly bytes: Uint8Array }>;
  readonly notes: Map<string, string>;
  readonly catalog: MemoryTable;
  /** A new blob has to displace another one. */
  isFull: boolean;
}

export interface SimStoreDependencies {
  readonly world: World;
  readonly process: NodeProcess;
  readonly disk: BlobDisk;
  readonly isNeeded: (name: BlobName) => boolean;
  readonly mayEvict: EvictionDependencies['mayEvict'];
  /** As in `StoreHooks`. */
  readonly cache: () => Pick<Eviction, 'free'> | null;
  readonly onRemoved: (name: BlobName) => void;
}

type Reading = 'stat' | 'sizes' | 'useAll' | 'use' | 'open' | 'openIfHere' | 'readManyUnused' | 'areNeeded';
type Changing = 'put' | 'putMany' | 'pin' | 'remove' | 'reclaim';
type ForBucket = 'capacityBytes' | 'readUnchecked' | 'endRetention';
type Totals = 'storeId' | 'blobs' | 'bytes' | 'addedBytes';

/** The disk is full when a fault says so. This size only decides when uploads begin and which blobs are cached. */
const CAPACITY_BYTES = 2000;

export function neededBy(isNeeded: (name: BlobName) => boolean): RetentionDependencies['needed'] {
  return {
    mark: async () => true,
    has: isNeeded,
    isReferenced: isNeeded,
    unknownContent: () => [],
    forgetStale: () => false,
    parts: () => [],
    crowding: () => [],
  };
}

/** `LocalStore` in memory, with the real pins and eviction. An operation takes effect at some time before it returns. */
export class SimStore implements Pick<LocalStore, Reading | Changing | ForBucket> {
  readonly index: Pick<
    BlobIndex,
    Totals | 'row' | 'rows' | 'listAfter' | 'leastUsed' | 'accountOf' | 'note' | 'setNote'
  >;
  readonly space: Pick<LocalStore['space'], 'bytes' | 'isFull' | 'isNearlyFull'>;
  readonly capacityBytes = CAPACITY_BYTES;
  readonly #parts: SimStoreDependencies;
  readonly #blobs: BlobDisk['blobs'];
  readonly #pins: Pins;
  readonly #eviction: Eviction;
  #addedBytes = 0;

  constructor(dependencies: SimStoreDependencies) {
    const { world, process, disk, isNeeded, mayEvict } = dependencies;
    const now = (): number => process.date();
    this.#parts = dependencies;
    this.#blobs = disk.blobs;
    this.#pins = new Pins(now);
    const addedBytes = (): number => this.#addedBytes;
    this.space = {
      bytes: CAPACITY_BYTES,
      get isFull() {
        return disk.isFull;
      },
      get isNearlyFull() {
        return disk.isFull;
      },
    };
    this.index = {
      storeId: disk.id,
      get blobs() {
        return disk.blobs.size;
      },
      get bytes() {
        return disk.blobs.values().reduce((sum, { size }) => sum + size, 0);
      },
      get addedBytes() {
        return addedBytes();
      },
      row: async ({ hash }) => disk.blobs.get(hash) ?? null,
      rows: (names) => this.#io(() => names.map(({ hash }) => disk.blobs.get(hash) ?? null)),
      listAfter: (after, limit) => this.#list(limit, (blob) => blob.name.hash > (after?.hash ?? '')),
      leastUsed: (query) => this.#io(() => pageOfUses(disk.blobs.values(), query)),
      note: async (name) => disk.notes.get(name) ?? null,
      setNote: (name, text) => this.#io(() => void disk.notes.set(name, text)),
      accountOf: async () => undefined,
    };
    this.#eviction = new Eviction(
      {
        index: this.index,
        needed: neededBy(isNeeded),
        recent: { has: () => false },
        capacityBytes: () => this.index.bytes,
        releaseNames: async () => false,
        quotas: () => new Map(),
        mayEvict,
        remove: (name, judge) => this.remove(name, judge),
        now,
      },
      world.profile.limits,
    );
  }

  /** @param bytes infinite: as many as possible @returns the bytes that were freed */
  async evict(bytes: number): Promise<number> {
    const freed = await (this.#parts.cache() ?? this.#eviction).free({
      bytes,
      least: Number.isFinite(bytes) ? bytes : 1,
    });
    this.#parts.world.tally.add('bytes evicted', freed);
    return freed;
  }

  async put(name: BlobName, source: AsyncIterable<Uint8Array>, { keepUntil }: BatchPutOptions): Promise<Stored> {
    const { disk, world } = this.#parts;
    const bytes = new Uint8Array(await concat(source));
    const size = bytes.length;
    if (disk.isFull && !disk.blobs.has(name.hash) && (await this.evict(size)) === 0)
      throw new Fault('diskFull', 'no room');
    return await this.#io(() => {
      const existed = disk.blobs.has(name.hash);
      if (!existed) {
        world.trace.note(`${disk.id} stores ${labelOf(name)}`);
        disk.blobs.set(name.hash, { name, bytes, size, lastUse: 0, inline: true, account: null });
        this.#addedBytes += size;
      }
      this.#use(name, keepUntil);
      return { size, existed };
    });
  }

  async putMany(blobs: readonly BufferedBlob[], options: BatchPutOptions): Promise<readonly Stored[]> {
    const puts = blobs.map(({ name, bytes }) => this.put(name, singleChunk(bytes), options));
    await Promise.allSettled(puts);
    return await Promise.all(puts);
  }

  stat({ hash }: BlobName): Promise<{ readonly size: number } | null> {
    return this.#io(() => this.#blobs.get(hash) ?? null);
  }

  async sizes(names: readonly BlobName[]): Promise<readonly (number | null)[]> {
    return (await this.index.rows(names)).map((row) => row?.size ?? null);
  }

  async useAll(names: readonly BlobName[]): Promise<readonly (number | null)[]> {
    return names.length === 0 ? [] : await this.#io(() => names.map((name) => this.#use(name, null)?.length ?? null));
  }

  use(name: BlobName, keepUntil: number | null): Promise<boolean> {
    return this.#io(() => this.#use(name, keepUntil) !== null);
  }

  async open(name: BlobName, range: BlobRange): Promise<OpenBlob> {
    const opened = await this.openIfHere(name, range);
    if (opened === null) throw new Rejection('notFound', `${this.#parts.disk.id} has no blob ${labelOf(name)}`);
    return opened;
  }

  async openIfHere(name: BlobName, range: BlobRange): Promise<OpenBlob | null> {
    const bytes = await this.#io(() => this.#use(name, null));
    if (bytes === null) return null;
    const { start, end } = clampRange(range, bytes.length);
    return { size: bytes.length, stream: singleChunk(bytes.slice(start, end)) };
  }

  readManyUnused(names: readonly BlobName[]): Promise<readonly (Uint8Array | null)[]> {
    return this.#io(() => names.map(({ hash }) => this.#blobs.get(hash)?.bytes ?? null));
  }

  async readUnchecked(name: BlobName): Promise<AsyncIterable<Uint8Array> | null> {
    const [bytes = null] = await this.readManyUnused([name]);
    return bytes === null ? null : singleChunk(bytes);
  }

  endRetention(blobs: readonly IndexedBlob[]): Promise<void> {
    return this.#io(() => {
      for (const { name, lastUse } of blobs) {
        const blob = this.#blobs.get(name.hash);
        if (blob?.lastUse === lastUse) this.#blobs.set(name.hash, { ...blob, lastUse: this.#parts.process.date() });
      }
    });
  }

  async pin(name: BlobName, forMs: number): Promise<boolean> {
    if (!this.#blobs.has(name.hash)) return false;
    this.#pins.add(name, forMs);
    return true;
  }

  remove(name: BlobName, judge: JudgeCopy): Promise<boolean> {
    const blob = this.#blobs.get(name.hash);
    const stays =
      blob === undefined || judge({ ...blob, isPinned: this.#pins.has(name), wasUsedDuringEviction: false }).stays;
    return stays ? this.#io(() => false) : this.#remove(name);
  }

  /** Removes the blob at once, before the simulated I/O completes, because the real store locks the blob. */
  #remove(name: BlobName): Promise<boolean> {
    const { world, disk, process, onRemoved } = this.#parts;
    const isRemoved = process.life === 'up' && this.#blobs.delete(name.hash);
    if (isRemoved) {
      world.trace.note(`${disk.id} removes ${labelOf(name)}`);
      world.tally.add('copies removed');
      onRemoved(name);
    }
    return this.#io(() => isRemoved);
  }

  async areNeeded(blobs: readonly { readonly name: BlobName }[]): Promise<readonly boolean[]> {
    return blobs.map(({ name }) => this.#parts.isNeeded(name));
  }

  async reclaim(): Promise<void> {}

  #use({ hash }: BlobName, keepUntil: number | null): Uint8Array | null {
    const blob = this.#blobs.get(hash);
    if (blob === undefined) return null;
    this.#blobs.set(hash, { ...blob, lastUse: Math.max(blob.lastUse, this.#parts.process.date(), keepUntil ?? 0) });
    return blob.bytes;
  }

  #list(limit: number, isListed: (blob: UsedBlob) => boolean): Promise<readonly UsedBlob[]> {
    return this.#io(() => [...this.#blobs.values()].filter(isListed).toSorted(byName).slice(0, limit));
  }

  #io<Result>(operate: () => Result): Promise<Result> {
    const { world, process } = this.#parts;
    const later = (act: () => void): void => world.loop.in(delayOf(world, world.profile.diskMs), process, act);
    return new Promise((resolve) => {
      if (process.life === 'dead' || world.chance.happens(0.5)) return later(() => resolve(operate()));
      const result = operate();
      later(() => resolve(result));
    });
  }
}
