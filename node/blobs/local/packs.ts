import type { KeyedLock } from '../../../src/async/keyed-lock.ts';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { Fault } from '../../../src/base/errors.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import type { BufferedBlob } from '../api/blob-store.ts';
import { areIntact } from '../bytes/blob-hash.ts';
import type { BlobIndex, RowChange } from './blob-index.ts';
import type { BlobRow } from './index-format.ts';
import { bytesIn, encodePackTable, newPackId, type PackEntry, type PackFiles } from './pack-files.ts';

export interface PacksDependencies {
  readonly index: BlobIndex;
  readonly files: PackFiles;
  readonly locks: KeyedLock<BlobName>;
  readonly setAside: (name: BlobName) => Promise<void>;
  /** Called once for each pack that cannot be restored or rewritten. */
  readonly onFault: (fault: Fault) => void;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

export interface BlobToPack extends BufferedBlob {
  readonly lastUse: number;
  /** The blob's current row, or null for a new blob. */
  readonly before: BlobRow | null;
}

interface FoundEntry extends PackEntry {
  readonly row: BlobRow | null;
}

/**
 * A pack is always rewritten once removed blobs make up this fraction of it, because that copies fewer bytes than it
 * frees.
 */
const SPARSE_PART = 1 / 2;

/** Files that hold many small blobs each (docs/internals/formats.md#packs). */
export class Packs {
  readonly #dependencies: PacksDependencies;
  /** The packs whose files have no record in the index, because the record was lost or never written. */
  readonly #unknown: Set<number>;
  readonly #reported = new Set<number>();
  readonly #tidying = new Semaphore(1);
  #isStopped = false;

  /** @param onDisk the packs that the folder held when the store was opened */
  constructor(dependencies: PacksDependencies, onDisk: readonly number[]) {
    this.#dependencies = dependencies;
    this.#unknown = new Set(onDisk.filter((pack) => !dependencies.index.packs.has(pack)));
  }

  /** Stores the blobs durably in a new pack. The caller holds their locks. */
  async add(blobs: readonly BlobToPack[], project?: string): Promise<void> {
    const { index, files } = this.#dependencies;
    const pack = newPackId();
    const { start, entries } = encodePackTable(blobs);
    await files.write(pack, [start, ...blobs.map(({ bytes }) => bytes)]);
    const changes = blobs.map(({ name, bytes, lastUse, before }, position): RowChange => {
      const packed = { pack, at: entries[position]?.at ?? 0 };
      return { name, before, row: { size: bytes.length, lastUse, inline: false, packed } };
    });
    // If this write fails, the rows may still have reached the disk, so the file is left for the next folder check.
    await index.setAll(changes, { project, sync: true, created: { pack, bytes: bytesIn(blobs), live: 0 } });
  }

  /** Adds the intact blobs of packs without a record to the index, and returns their number. */
  async restore(): Promise<number> {
    let added = 0;
    for (const pack of this.#unknown) {
      if (this.#isStopped) break;
      added += (await this.#tidying.run(() => this.#restore(pack)).catch(this.#skipping(pack))) ?? 0;
    }
    return added;
  }

  /**
   * Frees the space of removed blobs by rewriting packs, the emptiest first.
   * @param wastedBytes the bytes of removed blobs that may stay on the disk
   */
  async reclaim(wastedBytes: number): Promise<void> {
    const { index } = this.#dependencies;
    await this.#tidying.run(async () => {
      const wasteful = [...index.packs].filter(([, { bytes, live }]) => live < bytes);
      wasteful.sort(([, a], [, b]) => a.live / a.bytes - b.live / b.bytes);
      for (const [pack, { bytes, live }] of wasteful) {
        if (this.#isStopped) return;
        if (index.wastedBytes <= wastedBytes && live > bytes * (1 - SPARSE_PART)) return;
        await this.#rewrite(pack).catch(this.#skipping(pack));
      }
    });
  }

  /** Ends `restore` and `reclaim` after their current pack. The next start continues both. */
  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Returns a handler that reports a pack's Fault once and skips the pack. An unreadable pack must not block the
   * others, and with them the folder check or every put on a full node.
   */
  #skipping(pack: number): (error: unknown) => null {
    return (error) => {
      if (!(error instanceof Fault)) throw error;
      if (!this.#reported.has(pack)) this.#dependencies.onFault(error);
      this.#reported.add(pack);
      return null;
    };
  }

  async #restore(pack: number): Promise<number> {
    const { index, files, now } = this.#dependencies;
    await files.sync(pack);
    return await this.#withEntries(pack, async (entries) => {
      const unindexed = entries.filter(({ row }) => row === null);
      const absent = await this.#readIntact(pack, unindexed);
      const changes = absent.map(({ name, at, size }): RowChange => {
        return { name, before: null, row: { size, lastUse: now(), inline: false, packed: { pack, at } } };
      });
      const live = sizeOf(entries.filter(({ row }) => row?.packed?.pack === pack));
      // Without a readable entry, the pack counts as wasted, so that it is removed.
      await index.setAll(changes, { sync: true, created: { pack, bytes: Math.max(1, sizeOf(entries)), live } });
      this.#unknown.delete(pack);
      return changes.length;
    });
  }

  /**
   * Moves the live blobs of a pack into a new one. The rows decide what is moved, because the count in the pack's
   * record may be wrong after a power loss.
   */
  async #rewrite(pack: number): Promise<void> {
    const { index, files, setAside } = this.#dependencies;
    const damaged = await this.#withEntries(pack, async (entries) => {
      const live = entries.filter(({ row }) => row?.packed?.pack === pack);
      // The rows have the right offsets even if the table is damaged.
      const placed = live.map((entry) => ({ ...entry, at: entry.row?.packed?.at ?? 0, size: entry.row?.size ?? 0 }));
      const intact = await this.#readIntact(pack, placed);
      const moved = intact.map(({ name, bytes, row }) => ({ name, bytes, before: row, lastUse: row?.lastUse ?? 0 }));
      if (moved.length > 0) await this.add(moved);
      const names = new Set(intact.map(({ name }) => name));
      return live.filter(({ name }) => !names.has(name));
    });
    for (const { name } of damaged) await setAside(name);
    const left = index.packs.get(pack)?.live ?? 0;
    // Blobs that a damaged table does not list stay where they are, and the pack is not tried again until they go.
    if (left > 0) return await index.setAll([], { sync: false, created: { pack, bytes: left, live: left } });
    await index.removePack(pack);
    await files.remove(pack);
    this.#reported.delete(pack);
  }

  /** Runs `work` with the entries of a pack, while holding the locks of all its blobs. */
  async #withEntries<Result>(pack: number, work: (entries: FoundEntry[]) => Promise<Result>): Promise<Result> {
    const { index, files, locks } = this.#dependencies;
    const entries = [...new Map((await files.entries(pack)).map((entry) => [formatName(entry.name), entry])).values()];
    const names = entries.map(({ name }) => name);
    return await locks.runAll(names, async () => {
      const rows = await index.rows(names);
      return await work(entries.map((entry, at) => ({ ...entry, row: rows[at] ?? null })));
    });
  }

  async #readIntact(pack: number, entries: readonly FoundEntry[]): Promise<(FoundEntry & BufferedBlob)[]> {
    const read = this.#dependencies.files.read(pack, entries);
    const blobs = entries.map((entry, at) => ({ ...entry, bytes: read[at] ?? new Uint8Array() }));
    const intact = await areIntact(blobs);
    return blobs.filter((_, at) => intact[at]);
  }
}

function sizeOf(entries: readonly PackEntry[]): number {
  return entries.reduce((sum, { size }) => sum + size, 0);
}
