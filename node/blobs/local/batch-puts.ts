import { assert } from '../../../src/base/errors.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import type { BatchPutOptions, BufferedBlob, Stored } from '../api/blob-store.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { RowChange } from './blob-index.ts';
import type { BlobPutsDependencies } from './blob-puts.ts';
import type { BlobRow } from './index-format.ts';
import { bytesIn } from './pack-files.ts';
import type { Packs } from './packs.ts';

export interface BatchPutsDependencies extends Omit<BlobPutsDependencies, 'disk'> {
  readonly packs: Pick<Packs, 'add'>;
  readonly makeDurable: (names: readonly BlobName[]) => Promise<void>;
}

/** Adds many small blobs with one reservation, one lock and one write of the index. */
export class BatchPuts {
  readonly #dependencies: BatchPutsDependencies;
  readonly #limits: BlobLimits;
  #mayPack = false;

  constructor(dependencies: BatchPutsDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** Enables packs. Call it only once no earlier version can open the data folder. */
  allowPacks(): void {
    this.#mayPack = true;
  }

  /** Stores a batch of small blobs: see `LocalStore.putMany`. */
  async put(all: readonly BufferedBlob[], options: BatchPutOptions): Promise<readonly Stored[]> {
    const { stored, space, locks, makeDurable } = this.#dependencies;
    const blobs = [...new Map(all.map((blob) => [formatName(blob.name), blob])).values()];
    assert(
      blobs.every(({ bytes }) => bytes.length <= this.#limits.shortBytes),
      'a batch has only small blobs',
    );
    const names = blobs.map(({ name }) => name);
    // This read sets damaged copies aside, so that they are written again.
    const found = await stored.readMany(names, await stored.rows(names));
    const reservation = await space.reserve(bytesIn(blobs.filter((_, at) => found[at] === null)), options);
    const added = await locks.runAll(names, () => this.#write(blobs, options)).finally(() => reservation.release());
    if (options.acknowledge !== 'written' && added.size < blobs.length) await makeDurable(names);
    return all.map((blob) => ({ size: blob.bytes.length, existed: !added.has(blob) }));
  }

  /** Writes the blobs that are absent, and returns them. */
  async #write(blobs: readonly BufferedBlob[], options: BatchPutOptions): Promise<ReadonlySet<BufferedBlob>> {
    const { stored, packs } = this.#dependencies;
    const lastUse = stored.lastUseFor(options);
    const names = blobs.map(({ name }) => name);
    const rows = await stored.useLocked(names, 'stored', options);
    const absent = blobs.filter((_, at) => rows[at] === null);
    if (this.#isWorthPack(absent, options)) {
      await packs.add(
        absent.map(({ name, bytes }) => ({ name, bytes, lastUse, before: null })),
        options.project,
      );
    } else if (absent.length > 0) await this.#addSingly(absent, lastUse, options);
    return new Set(absent);
  }

  /**
   * Returns whether the blobs should become a pack. A pack takes three syncs, each file two or none, and all blobs in
   * the index share one.
   */
  #isWorthPack(blobs: readonly BufferedBlob[], { acknowledge }: BatchPutOptions): boolean {
    const { inlineBytes, packMinBytes } = this.#limits;
    if (!this.#mayPack || blobs.length < 2) return false;
    if (bytesIn(blobs) >= packMinBytes) return true;
    return acknowledge !== 'written' && blobs.filter(({ bytes }) => bytes.length > inlineBytes).length >= 2;
  }

  async #addSingly(
    blobs: readonly BufferedBlob[],
    lastUse: number,
    { project, acknowledge }: BatchPutOptions,
  ): Promise<void> {
    const { index, files, unsynced } = this.#dependencies;
    const isEarly = acknowledge === 'written';
    const changes: RowChange[] = [];
    for (const { name, bytes } of blobs) {
      const row: BlobRow = { size: bytes.length, lastUse, inline: bytes.length <= this.#limits.inlineBytes };
      // The blob is marked first, because others can read the row before this call learns that it is written.
      if (isEarly) unsynced.add(name);
      if (!row.inline) await (isEarly ? files.writeSmall(name, bytes) : files.writeDurably(name, bytes));
      changes.push({ name, row, before: null, ...(row.inline && { bytes }) });
    }
    await index.setAll(changes, { project, sync: !isEarly && changes.some(({ row }) => row.inline) });
  }
}
