import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import type { KeyedLock } from '../../../src/async/keyed-lock.ts';
import { assert, errorCode, Fault, Rejection } from '../../../src/base/errors.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import type { BlobPutOptions } from '../api/blob-store.ts';
import type { BlobRange } from '../bytes/blob-bytes.ts';
import { areIntact } from '../bytes/blob-hash.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BlobFiles } from './blob-files.ts';
import type { BlobIndex } from './blob-index.ts';
import type { StoredBlobBytes } from './compare-upload.ts';
import { type BlobRow, hasFile } from './index-format.ts';
import type { PackFiles } from './pack-files.ts';

export interface StoredBlobsDependencies {
  readonly index: BlobIndex;
  readonly files: BlobFiles;
  readonly packs: PackFiles;
  readonly locks: KeyedLock<BlobName>;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
  /** Called for a blob that was damaged or removed by hand. */
  readonly onLost: (name: BlobName, size: number) => void;
}

type Keeping = Pick<BlobPutOptions, 'keepUntil' | 'project'>;

/**
 * How a blob is used. An eviction in progress spares a blob that is `stored` again, or `reported` as present to a
 * client. It does not spare a blob that is only `read`, or readers could keep a full store from accepting anything.
 */
type UseKind = 'read' | 'reported' | 'stored';

const UNKEPT: Keeping = { keepUntil: null };
const NOTHING: Uint8Array = new Uint8Array();
const CHECKS_AT_ONCE = 16;

/**
 * The blobs that are on the disk: their rows in the index, and their bytes, which are in the index, in packs or in
 * files. This class detects when the rows and the bytes disagree.
 */
export class StoredBlobs {
  readonly #index: BlobIndex;
  readonly #files: BlobFiles;
  readonly #packs: PackFiles;
  readonly #locks: KeyedLock<BlobName>;
  readonly #now: () => number;
  readonly #onLost: (name: BlobName, size: number) => void;
  readonly #limits: BlobLimits;
  /** Until the folders are checked, there may be blobs that the index does not contain. */
  #checked = false;
  #damaged = 0;
  #endedEvictions = 0;
  #usedDuringEviction: Set<string> | null = null;
  /** The time at which a blob was last found missing or damaged, in milliseconds since the epoch. */
  #lastLoss = Number.NEGATIVE_INFINITY;

  constructor({ index, files, packs, locks, now, onLost }: StoredBlobsDependencies, limits: BlobLimits) {
    this.#index = index;
    this.#files = files;
    this.#packs = packs;
    this.#locks = locks;
    this.#now = now;
    this.#onLost = onLost;
    this.#limits = limits;
  }

  /** The number of blobs that were found damaged since the start. */
  get damaged(): number {
    return this.#damaged;
  }

  /** Records that the folder check has finished, so that the index is complete from now on. */
  foldersChecked(): void {
    this.#checked = true;
  }

  /**
   * Records a use of each blob at the current time, or at `keepUntil` if that is later.
   * @returns the rows, with null for each blob that is absent
   */
  async use(names: readonly BlobName[], kind: UseKind, keeping = UNKEPT): Promise<readonly (BlobRow | null)[]> {
    const { usesAtOnce } = this.#limits;
    const endedBefore = this.#endedEvictions;
    const rows = [...(await this.rows(names))];
    const lastUse = this.lastUseFor(keeping);
    // An eviction that has ended meanwhile may have removed blobs after their rows were read.
    const mayBeEvicted = this.#usedDuringEviction !== null || this.#endedEvictions !== endedBefore;
    const needsLock = (row: BlobRow): boolean =>
      (kind !== 'read' && mayBeEvicted) || !this.#isRecorded(row, kind, lastUse);
    const open = names.flatMap((name, at) => (rows[at] && needsLock(rows[at]) ? { name, at } : []));
    for (let from = 0; from < open.length; from += usesAtOnce) {
      const some = open.slice(from, from + usesAtOnce);
      const locked = some.map(({ name }) => name);
      const found = await this.#locks.runAll(locked, () => this.useLocked(locked, kind, keeping));
      for (const [position, { at }] of some.entries()) rows[at] = found[position] ?? null;
    }
    return rows;
  }

  /** Does the same as `use`, for a caller that holds the locks of the names. */
  async useLocked(names: readonly BlobName[], kind: UseKind, keeping: Keeping): Promise<readonly (BlobRow | null)[]> {
    const lastUse = this.lastUseFor(keeping);
    const rows = await this.#index.rows(names);
    const changes = names.flatMap((name, at) => {
      const before = rows[at] ?? null;
      if (before === null || this.#isRecorded(before, kind, lastUse)) return [];
      return { name, before, row: { ...before, lastUse } };
    });
    if (changes.length > 0) await this.#index.setAll(changes, { project: keeping.project, sync: false });
    if (kind !== 'read') for (const name of names) this.#usedDuringEviction?.add(formatName(name));
    return rows;
  }

  /** Returns the `lastUse` to record, in milliseconds since the epoch. */
  lastUseFor({ keepUntil }: Keeping): number {
    return Math.max(this.#now(), keepUntil ?? 0);
  }

  /**
   * Runs an eviction, and tracks which blobs are used meanwhile. An eviction waits for other members between choosing a
   * blob and removing it, and a client may come to rely on the blob in that time. The index cannot show that, because
   * it does not record every use. The caller must hold the lock of `Space`.
   */
  async duringEviction<Result>(evict: () => Promise<Result>): Promise<Result> {
    assert(this.#usedDuringEviction === null, 'evictions do not overlap');
    this.#usedDuringEviction = new Set();
    try {
      return await evict();
    } finally {
      this.#usedDuringEviction = null;
      this.#endedEvictions += 1;
    }
  }

  /**
   * Returns whether a blob was stored or reported during the current eviction. The caller holds the lock of the name.
   */
  wasUsedDuringEviction(name: BlobName): boolean {
    return this.#usedDuringEviction?.has(formatName(name)) === true;
  }

  /**
   * Removes a blob from the index when its file is gone, so that it can be restored from elsewhere.
   * @returns whether it was gone
   */
  async forgetIfGone(name: BlobName): Promise<boolean> {
    const gone = await this.#locks.run(name, async () => {
      const row = await this.#index.row(name);
      if (row === null || row.inline || (await this.sizeOnDisk(name, row)) !== null) return null;
      await this.#index.remove(name, row);
      return row;
    });
    if (gone !== null) this.#reportLoss(name, gone);
    return gone !== null;
  }

  /** Moves a damaged blob out of the way and reports it to repair. */
  async setAside(name: BlobName): Promise<void> {
    const gone = await this.#locks.run(name, async () => {
      const row = await this.#index.row(name);
      if (row === null) return null;
      // The blob may have been removed while it was read, and stored again since.
      const isSmall = row.size <= this.#limits.shortBytes;
      if (isSmall && (await this.#readVerified(name, row).catch(nullIfUnreadable)) !== null) return null;
      await this.#index.remove(name, row);
      if (hasFile(row)) await this.#files.setAside(name);
      return row;
    });
    if (gone === null) return;
    this.#damaged += 1;
    this.#reportLoss(name, gone);
  }

  #reportLoss(name: BlobName, { size }: BlobRow): void {
    this.#lastLoss = this.#now();
    this.#onLost(name, size);
  }

  /**
   * Calls `forgetIfGone` for each blob, but only if a blob was lost recently. Whatever removed that blob has probably
   * removed others, and a client would otherwise learn of only a few with each attempt.
   */
  async recheckAfterLoss(names: readonly BlobName[]): Promise<void> {
    if (this.#now() - this.#lastLoss >= this.#limits.checkAfterLossMs) return;
    const rows = await this.#index.rows(names);
    const onDisk = names.filter((_, at) => rows[at]?.inline === false);
    await forEachAtOnce(onDisk, CHECKS_AT_ONCE, (name) => this.forgetIfGone(name));
  }

  /** Returns whether the row already covers a use at the time `use`, so that it need not be written again. */
  #isRecorded(row: BlobRow, kind: UseKind, use: number): boolean {
    return kind === 'stored' ? use <= row.lastUse : use - row.lastUse < this.#limits.touchEveryMs;
  }

  bytesOf(name: BlobName, row: BlobRow): AsyncIterable<Uint8Array<ArrayBuffer>> {
    return hasFile(row) ? this.#files.read(name, { start: 0, end: row.size }) : this.#smallBytes(name, row);
  }

  async *#smallBytes(name: BlobName, row: BlobRow, range?: BlobRange): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    const bytes = (await this.#readUnchecked(name, row)).subarray(range?.start, range?.end);
    if (bytes.length > 0) yield bytes;
  }

  /** Returns the unverified bytes of a small blob in a buffer of their own, which is empty if they are missing. */
  async #readUnchecked(name: BlobName, { size, inline, packed }: BlobRow): Promise<Uint8Array<ArrayBuffer>> {
    if (inline) return (await this.#index.bytesOf(name)) ?? new Uint8Array();
    if (packed === undefined) return this.#files.readSmall(name, size);
    return this.#packs.read(packed.pack, [{ at: packed.at, size }])[0] ?? new Uint8Array();
  }

  /** Reads each blob as `readSmall` does, and returns null for large blobs. The results may share buffers. */
  async readMany(names: readonly BlobName[], rows: readonly (BlobRow | null)[]): Promise<(Uint8Array | null)[]> {
    const small = names.flatMap((name, position) => {
      const row = rows[position] ?? null;
      if (row === null || row.size > this.#limits.shortBytes) return [];
      return [{ name, row, position, at: row.packed?.at ?? 0, size: row.size, bytes: NOTHING }];
    });
    for (const [pack, blobs] of Map.groupBy(small, ({ row }) => row.packed?.pack)) {
      const read = pack === undefined ? [] : this.#packs.read(pack, blobs);
      for (const [at, blob] of blobs.entries())
        blob.bytes = read[at] ?? (await this.#readUnchecked(blob.name, blob.row));
    }
    const intact = await areIntact(small);
    const results = names.map((): Uint8Array | null => null);
    for (const [at, { name, row, position, bytes }] of small.entries()) {
      results[position] = intact[at] === true ? bytes : await this.readSmall(name, row);
    }
    return results;
  }

  /**
   * Returns the verified bytes of a small blob, or null if it is absent or damaged. Because no byte is returned before
   * the verification, an unsynced blob that the disk has lost counts as never stored.
   */
  async readSmall(name: BlobName, known: BlobRow): Promise<Uint8Array<ArrayBuffer> | null> {
    for (let row: BlobRow | null = known; row !== null; row = await this.#index.row(name)) {
      const bytes = await this.#readVerified(name, row);
      if (bytes !== null) return bytes;
      await this.setAside(name);
    }
    return null;
  }

  /**
   * Returns the row of a blob, or null if it is absent, or small and damaged. Verifying a large blob would take too
   * long here.
   */
  async findIntact(name: BlobName): Promise<BlobRow | null> {
    const row = await this.find(name);
    if (row === null || row.size > this.#limits.shortBytes) return row;
    return (await this.readSmall(name, row)) === null ? null : row;
  }

  storedBytes(name: BlobName, row: BlobRow): StoredBlobBytes {
    if (!hasFile(row)) return { size: row.size, read: (range) => this.#smallBytes(name, row, range) };
    return { size: row.size, read: (range) => this.#files.read(name, range) };
  }

  /** Returns the bytes of a small blob, or null if they do not match its hash. */
  async #readVerified(name: BlobName, row: BlobRow): Promise<Uint8Array<ArrayBuffer> | null> {
    const bytes = await this.#readUnchecked(name, row);
    const [isIntact] = await areIntact([{ name, bytes }]);
    return isIntact === true ? bytes : null;
  }

  /** Returns the size of the stored bytes, or null if they are missing. */
  async sizeOnDisk(name: BlobName, { size, inline, packed }: BlobRow): Promise<number | null> {
    if (inline) return (await this.#index.bytesOf(name))?.length ?? null;
    if (packed === undefined) return await this.#files.size(name);
    // A packed blob is present if its last byte can be read. For an empty blob, the byte before it is read instead.
    return this.#packs.read(packed.pack, [{ at: packed.at + size - 1, size: 1 }])[0]?.length === 1 ? size : null;
  }

  /**
   * Returns whether the blob's file has the expected size. A file may have been removed by hand, just evicted, or
   * truncated.
   */
  async isInPlace(name: BlobName, row: BlobRow): Promise<boolean> {
    const size = hasFile(row) ? await this.#files.size(name) : row.size;
    if (size === row.size) return true;
    await (size === null ? this.forgetIfGone(name) : this.setAside(name));
    return false;
  }

  /** Returns the row of each blob, or null for one that is absent. */
  async rows(names: readonly BlobName[]): Promise<readonly (BlobRow | null)[]> {
    if (this.#checked) return await this.#index.rows(names);
    return await Promise.all(names.map((name) => this.find(name)));
  }

  async find(name: BlobName): Promise<BlobRow | null> {
    const row = await this.#index.row(name);
    if (row !== null || this.#checked) return row;
    return await this.#locks.run(name, () => this.addFile(name));
  }

  /** Adds a file that is in its place to the index, if it is not there. The caller holds the lock of the name. */
  async addFile(name: BlobName): Promise<BlobRow | null> {
    const known = await this.#index.row(name);
    if (known !== null) return known;
    const size = await this.#files.size(name);
    if (size === null) return null;
    const row = { size, lastUse: this.#now(), inline: false };
    await this.#index.set(name, row, null);
    return row;
  }
}

/**
 * Returns null for an I/O error. Other faults, such as a lack of file descriptors, say nothing about the blob and are
 * rethrown.
 */
function nullIfUnreadable(error: unknown): null {
  if (error instanceof Fault && errorCode(error.cause) === 'EIO') return null;
  throw error;
}

/** Returns whether the error means that the stored bytes have changed. */
export function isDamage(error: unknown): boolean {
  return (
    (error instanceof Fault && error.code === 'corrupt') ||
    (error instanceof Rejection && error.code === 'hashMismatch')
  );
}
