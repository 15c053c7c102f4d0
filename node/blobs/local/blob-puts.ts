import type { KeyedLock } from '../../../src/async/keyed-lock.ts';
import { SharedTasks } from '../../../src/async/shared-tasks.ts';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import type { BlobPutOptions, Stored } from '../api/blob-store.ts';
import { verifySource, readSmallBlob, readFile, tooLarge } from '../bytes/blob-bytes.ts';
import type { Disk } from '../bytes/disk.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { SpaceReservation, Space } from '../bytes/space.ts';
import type { BlobFiles } from './blob-files.ts';
import type { BlobIndex } from './blob-index.ts';
import { compareUpload } from './compare-upload.ts';
import { type BlobRow, hasFile } from './index-format.ts';
import type { StoredBlobs } from './stored-blobs.ts';

export interface BlobPutsDependencies {
  readonly stored: StoredBlobs;
  readonly disk: Disk;
  readonly index: BlobIndex;
  readonly files: BlobFiles;
  readonly locks: KeyedLock<BlobName>;
  readonly space: Space;
  readonly unsynced: UnsyncedBlobs;
}

/**
 * The number of blobs that are made durable concurrently. Inline blobs share a sync, but each other blob needs an open
 * file.
 */
const SYNCED_AT_ONCE = 64;

/** Adds blobs to the disk. */
export class BlobPuts {
  readonly #stored: StoredBlobs;
  readonly #disk: Disk;
  readonly #index: BlobIndex;
  readonly #files: BlobFiles;
  readonly #locks: KeyedLock<BlobName>;
  readonly #space: Space;
  readonly #limits: BlobLimits;
  readonly #putting = new SharedTasks<Stored>();
  readonly #unsynced: UnsyncedBlobs;

  constructor(dependencies: BlobPutsDependencies, limits: BlobLimits) {
    const { stored, disk, index, files, locks, space } = dependencies;
    this.#stored = stored;
    this.#disk = disk;
    this.#index = index;
    this.#files = files;
    this.#locks = locks;
    this.#space = space;
    this.#limits = limits;
    this.#unsynced = dependencies.unsynced;
  }

  /**
   * Accepts the bytes once they are verified and durable (or as `acknowledge` says); on failure nothing is kept. The
   * bytes of a blob that is already present are verified, and written again only if those on the disk are damaged.
   * @throws Rejection `hashMismatch`, `tooLarge`; Fault `diskFull`, `diskFailed`, `blobUnavailable`; the errors of
   *   `source`
   */
  async put(name: BlobName, source: AsyncIterable<Uint8Array>, options: BlobPutOptions): Promise<Stored> {
    const { size } = options;
    if (size !== null && size > this.#limits.blobBytes) throw tooLarge(this.#limits);
    if (this.#isBuffered(options))
      return await this.#putBuffered(name, await readSmallBlob(name, source, size ?? 0), options);
    // Concurrent puts of a blob wait a while for the first, instead of all writing the same file.
    const key = formatName(name);
    const first = this.#putting.running(key);
    if (first !== undefined) await withTimeout(Promise.allSettled([first]), this.#limits.sharedPutMs);
    // A use is recorded, so that the blob is not evicted during the comparison. The caller's retention applies only
    // once the bytes are verified.
    await this.#stored.use([name], 'stored');
    const row = await this.#stored.findIntact(name);
    const bytes = row === null ? source : await compareUpload(name, source, this.#stored.storedBytes(name, row));
    if (bytes === null) return (await this.#useExisting(name, options)) ?? throwRemoved(name);
    // A put never shares the result of another: its own bytes must be verified, and its options may differ.
    const write = () => this.#stream(name, bytes, options, row);
    return await (this.#putting.running(key) === undefined ? this.#putting.run(key, write) : write());
  }

  /**
   * Adopts a file of this node that is no longer written to. Large files are hard-linked instead of copied where the
   * file system supports it.
   * @throws as `put`; Rejection `notFound`
   */
  async adopt(name: BlobName, path: string, wanted: Omit<BlobPutOptions, 'size'>): Promise<Stored> {
    const size = await this.#disk.size(path);
    if (size === null) throw new Rejection('notFound', `there is no file ${path}`);
    const bytes = readFile({ disk: this.#disk, path }, { start: 0, end: size }, this.#limits);
    const options = { ...wanted, size };
    if (this.#isBuffered(options) || (await this.#stored.find(name)) !== null)
      return await this.put(name, bytes, options);
    // The space is reserved before the file is linked, because the wait for room can be long, and the folder of blobs
    // must not exceed its capacity meanwhile.
    const stored = await this.#withReservation([size, { ...options, newOnDisk: 0 }], () =>
      this.#files.withTemporary(async (linked) => {
        if (!(await this.#disk.link(path, linked))) return null;
        await verifySource(name, bytes, this.#limits, async () => {});
        await this.#files.syncFile(linked);
        return await this.#placeFile(name, size, options, () => this.#files.moveIn(name, linked));
      }),
    );
    return stored ?? (await this.put(name, bytes, options));
  }

  /** Moves a file in the folder `incoming` to its place. The caller has verified and synced its bytes. */
  async addVerified(
    name: BlobName,
    { path, size }: { readonly path: string; readonly size: number },
    options: Omit<BlobPutOptions, 'size'>,
  ): Promise<Stored> {
    // A use is recorded first, so that the blob is not evicted while its file is replaced.
    await this.#stored.use([name], 'stored', options);
    const row = await this.#stored.findIntact(name);
    const isDamaged = row !== null && (await this.#stored.sizeOnDisk(name, row)) !== size;
    if (isDamaged) await this.#stored.setAside(name);
    else if (row !== null && hasFile(row)) await this.#replace(name, path);
    return await this.#placeFile(name, size, { ...options, size }, () => this.#files.moveIn(name, path));
  }

  /** Replaces the file of a blob, which has the right size but may be damaged, with a verified one. */
  async #replace(name: BlobName, path: string): Promise<void> {
    await this.#locks.run(name, async () => {
      const row = await this.#index.row(name);
      if (row !== null && hasFile(row)) await this.#files.moveIn(name, path);
    });
  }

  /**
   * Syncs those of the blobs that were acknowledged before they were durable, for a caller that relies on their
   * durability.
   */
  async makeDurable(names: readonly BlobName[]): Promise<void> {
    const unsynced = names.filter((name) => this.#unsynced.has(name));
    for (let from = 0; from < unsynced.length; from += SYNCED_AT_ONCE) {
      await Promise.all(unsynced.slice(from, from + SYNCED_AT_ONCE).map((name) => this.#sync(name)));
    }
  }

  /**
   * Returns whether all bytes are buffered in memory before they are written, as for inline blobs and those that are
   * acknowledged early.
   */
  #isBuffered({ size, acknowledge }: BlobPutOptions): boolean {
    const { inlineBytes, shortBytes } = this.#limits;
    return size !== null && size <= (acknowledge === 'written' ? shortBytes : inlineBytes);
  }

  async #putBuffered(name: BlobName, bytes: Uint8Array, options: BlobPutOptions): Promise<Stored> {
    const existing = (await this.#stored.findIntact(name)) === null ? null : await this.#useExisting(name, options);
    if (existing !== null) return existing;
    const isEarly = options.acknowledge === 'written';
    return await this.#withReservation([bytes.length, options], async () => {
      if (bytes.length > this.#limits.inlineBytes) {
        return await this.#placeFile(name, bytes.length, options, async () => {
          await this.#files.writeSmall(name, bytes);
          this.#unsynced.add(name);
        });
      }
      return await this.#place(name, bytes.length, options, async (lastUse) => {
        // The blob is marked first, because others can read the row before this call learns that it is written.
        if (isEarly) this.#unsynced.add(name);
        await this.#index.add(name, bytes, { lastUse, project: options.project, sync: !isEarly });
      });
    });
  }

  /**
   * Streams a blob into a new file.
   * @param damaged the row of the blob whose bytes are replaced; null when there is none
   */
  async #stream(
    name: BlobName,
    source: AsyncIterable<Uint8Array>,
    options: BlobPutOptions,
    damaged: BlobRow | null,
  ): Promise<Stored> {
    return await this.#withReservation([options.size ?? 0, options], (reservation) =>
      this.#files.withTemporary(async (path) => {
        const onWritten = (bytes: number): void => options.onWritten?.({ path, size: bytes });
        const size = await this.#files.receive(name, source, { path, reservation, onWritten });
        if (damaged !== null) await this.#stored.setAside(name);
        return await this.#placeFile(name, size, options, () => this.#files.moveIn(name, path));
      }),
    );
  }

  async #withReservation<Result>(
    bytes: Parameters<Space['reserve']>,
    work: (reservation: SpaceReservation) => Promise<Result>,
  ): Promise<Result> {
    const reservation = await this.#space.reserve(...bytes);
    try {
      return await work(reservation);
    } finally {
      reservation.release();
    }
  }

  /**
   * Adds a blob that has a file of its own, unless it exists already.
   * @param put moves the file to its place
   */
  async #placeFile(name: BlobName, size: number, options: BlobPutOptions, put: () => Promise<void>): Promise<Stored> {
    return await this.#place(name, size, options, async (lastUse) => {
      await put();
      await this.#index.set(name, { size, lastUse, inline: false }, null, options.project);
    });
  }

  async #place(
    name: BlobName,
    size: number,
    options: BlobPutOptions,
    add: (lastUse: number) => Promise<void>,
  ): Promise<Stored> {
    const isNew = await this.#locks.run(name, async () => {
      const [row] = await this.#stored.useLocked([name], 'stored', options);
      if (row !== null) return false;
      await add(this.#stored.lastUseFor(options));
      return true;
    });
    if (isNew) return { size, existed: false };
    return (await this.#useExisting(name, options)) ?? throwRemoved(name);
  }

  /** Records a put of a blob that is already stored. Returns null if the blob was removed in the meantime. */
  async #useExisting(name: BlobName, options: BlobPutOptions): Promise<Stored | null> {
    const [row = null] = await this.#stored.use([name], 'stored', options);
    if (row === null) return null;
    if (options.acknowledge !== 'written') await this.makeDurable([name]);
    return { size: row.size, existed: true };
  }

  async #sync(name: BlobName): Promise<void> {
    await this.#locks.run(name, async () => {
      const row = await this.#index.row(name);
      // Packs are always durable.
      if (row?.inline === true) await this.#index.sync(name, row);
      else if (row !== null && hasFile(row)) await this.#files.sync(name);
      this.#unsynced.remove(name);
    });
  }
}

/** Reports that a blob was removed during its put. If the blob is the output of a job, the job stores it again. */
function throwRemoved(name: BlobName): never {
  throw new Fault('blobUnavailable', `the blob ${formatName(name)} was removed during this request; try again`);
}

export interface UnsyncedOptions {
  /** Returns the time in milliseconds. This clock may jump, which matters only if the machine loses power. */
  readonly now: () => number;
  /** After this time the operating system has written the data by itself. */
  readonly forMs: number;
}

/** Old entries are removed at intervals of this fraction of `forMs`. */
const SWEEP_PART = 1 / 64;

/** Blobs that were acknowledged before they were durable. A caller that needs durability syncs them first. */
export class UnsyncedBlobs {
  readonly #now: () => number;
  readonly #forMs: number;
  /** The time of each write by the name of its blob, oldest first. */
  readonly #written = new Map<string, number>();
  #sweptAt = Number.NEGATIVE_INFINITY;

  constructor({ now, forMs }: UnsyncedOptions) {
    this.#now = now;
    this.#forMs = forMs;
  }

  add(name: BlobName): void {
    const now = this.#now();
    this.#written.set(formatName(name), now);
    // Old entries are removed only at intervals. Iterating a Map has to skip its deleted entries, so doing it for each
    // blob would take quadratic time.
    if (Math.abs(now - this.#sweptAt) < this.#forMs * SWEEP_PART) return;
    this.#sweptAt = now;
    for (const [oldest, at] of this.#written) {
      if (now - at < this.#forMs) return;
      this.#written.delete(oldest);
    }
  }

  has(name: BlobName): boolean {
    return this.#written.size > 0 && this.#written.has(formatName(name));
  }

  remove(name: BlobName): void {
    this.#written.delete(formatName(name));
  }
}
