import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, renameSync, rmdirSync, unlinkSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { errorCode } from '../../../../src/base/errors.ts';
import { AMPLE_FREE_SPACE, isFreeBelow, type DiskRoom } from '../../../platform/fs/disk-room.ts';
import { FILES_PER_TURN } from './file-cache.ts';
import type { FolderRecord } from './folder-record.ts';
import type { Outline } from './outlines.ts';

export interface KeptFoldersOptions {
  /** The maximum number of bytes that the folders may occupy. */
  readonly maxBytes: number;
  /** The number of inodes of the file system, or 0 if it has no limit. */
  readonly inodes: number;
  /** Returns the space that is left for input files. */
  readonly room: () => DiskRoom;
}

/** What a folder on the disk contains. */
export interface KeptFolderContents {
  readonly record: FolderRecord;
  /**
   * Encodes the borrowers, and the `InputSharing` and the owner with which the files were created. Only folders of the
   * same style can replace each other.
   */
  readonly style: string;
  /** The path of the folder among the inputs of its last job. A later version of it is likely to be wanted there. */
  readonly origin: string;
}

export interface KeptFolder extends KeptFolderContents {
  readonly path: string;
  readonly keptAt: number;
}

/** The limits of `KeptFolders`. */
export const KEPT_LIMITS = {
  /** The maximum number of entries of all kept folders, whose records stay in memory. */
  entries: 2_000_000,
  /** The part of the file system's inodes that they may take. */
  inodesPart: 0.1,
  folders: 50_000,
  unusedMs: 24 * 60 * 60_000,
  /** A smaller folder is not kept, because it is created as fast as it is moved. */
  leastBytes: 16 * 1024,
} as const;

/** The minimum number of bytes that a file or folder occupies. */
const BLOCK_BYTES = 4096;
const TRIM_EVERY_MS = 5_000;

/**
 * The input folders that no job uses at present: whole trees, and the subfolders that were taken out of them. Each
 * serves one job at a time.
 *
 * What a folder contains is known only in memory, and only once it is complete. A process therefore removes the folders
 * of its predecessor, so that a crash cannot leave a folder that is mistaken for another tree.
 */
export class KeptFolders {
  readonly #root: string;
  readonly #options: KeptFoldersOptions;
  /** All kept folders, the least recently used first. */
  readonly #all = new Set<KeptFolder>();
  readonly #byId = new Map<string, Set<KeptFolder>>();
  readonly #byOrigin = new Map<string, Set<KeptFolder>>();
  /** A random prefix, so that new folder names differ from those of an earlier process. */
  readonly #prefix = randomBytes(4).toString('hex');
  #named = 0;
  #bytes = 0;
  #entries = 0;
  /** The size of the folders that are being removed. */
  #leavingBytes = 0;
  #removals: Promise<void> = Promise.resolve();
  #timer: NodeJS.Timeout | null = null;

  /**
   * @param root a folder on the same file system as the folders of jobs
   * @throws a system error
   */
  constructor(root: string, options: KeptFoldersOptions) {
    this.#root = root;
    this.#options = options;
    for (const name of namesIn(root)) this.discard(`${root}/${name}`);
  }

  /** The number of bytes that the folders occupy, including those that are being removed. */
  get bytes(): number {
    return this.#bytes + this.#leavingBytes;
  }

  /** Returns a path at which a folder can be prepared. If the folder stays there, the next process removes it. */
  newPath(): string {
    if (this.#named === 0) mkdirSync(this.#root, { recursive: true, mode: 0o700 });
    this.#named += 1;
    return `${this.#root}/${this.#prefix}-${this.#named}`;
  }

  findEqual(style: string, { id }: Outline): KeptFolder | undefined {
    return this.#byId.get(keyOf(style, id))?.values().next().value;
  }

  /** Returns the folders that were at this path among the inputs of a job, the most recent last. */
  findByOrigin(style: string, origin: string): readonly KeptFolder[] {
    return [...(this.#byOrigin.get(keyOf(style, origin)) ?? [])];
  }

  has(folder: KeptFolder): boolean {
    return this.#all.has(folder);
  }

  /**
   * Moves a kept folder to a path.
   * @throws a system error
   */
  moveOut(folder: KeptFolder, path: string): void {
    this.#unlist(folder);
    try {
      renameSync(folder.path, path);
    } catch (error) {
      this.discard(folder.path, diskBytesOf(folder.record.outline));
      throw error;
    }
  }

  /**
   * Moves a folder here that is no longer used or changed.
   * @throws a system error
   */
  add(path: string, contents: KeptFolderContents): void {
    const own = this.newPath();
    renameSync(path, own);
    const bytes = diskBytesOf(contents.record.outline);
    if (bytes < KEPT_LIMITS.leastBytes || bytes > this.#options.maxBytes) this.discard(own, bytes);
    else this.#list({ ...contents, path: own, keptAt: Date.now() });
  }

  /** Removes a folder at a path from `newPath` in the background. */
  discard(path: string, bytes = 0): void {
    this.#leavingBytes += bytes;
    this.#removals = this.#removals
      .then(() => removeInTurns(path))
      // What is left is removed by the next process.
      .catch(() => undefined)
      .finally(() => (this.#leavingBytes -= bytes));
  }

  /** Removes the folders that are old, exceed the limits, or leave too little of the disk. */
  trim(now: number): void {
    if (this.#all.size === 0) return;
    const { free, total } = this.#options.room();
    const maxEntries = Math.min(KEPT_LIMITS.entries, this.#options.inodes * KEPT_LIMITS.inodesPart || Infinity);
    for (const folder of this.#all) {
      const isWithinLimits =
        this.#bytes <= this.#options.maxBytes && this.#entries <= maxEntries && this.#all.size <= KEPT_LIMITS.folders;
      const hasRoom = !isFreeBelow({ free: free + this.#leavingBytes, total }, AMPLE_FREE_SPACE);
      if (isWithinLimits && hasRoom && now - folder.keptAt <= KEPT_LIMITS.unusedMs) return;
      this.evict(folder);
    }
  }

  /** Removes folders until their space is no longer needed, or none is left. */
  async giveWay(isEnough: () => boolean): Promise<void> {
    while (!isEnough()) {
      await this.#removals;
      const [oldest] = this.#all;
      if (oldest === undefined || isEnough()) return;
      this.evict(oldest);
    }
  }

  /** Removes a kept folder in the background. */
  evict(folder: KeptFolder): void {
    this.#unlist(folder);
    this.discard(folder.path, diskBytesOf(folder.record.outline));
  }

  #list(folder: KeptFolder): void {
    const { style, record, origin } = folder;
    const { outline } = record;
    this.#all.add(folder);
    this.#byId.getOrInsert(keyOf(style, outline.id), new Set()).add(folder);
    this.#byOrigin.getOrInsert(keyOf(style, origin), new Set()).add(folder);
    this.#bytes += diskBytesOf(outline);
    this.#entries += outline.entries;
    // A timer also trims the folders, because running jobs may need the space while no job starts or ends.
    this.#timer ??= setInterval(() => this.#trimOnTime(), TRIM_EVERY_MS).unref();
  }

  #unlist(folder: KeptFolder): void {
    const { style, record, origin } = folder;
    const { outline } = record;
    this.#all.delete(folder);
    deleteFrom(this.#byId, keyOf(style, outline.id), folder);
    deleteFrom(this.#byOrigin, keyOf(style, origin), folder);
    this.#bytes -= diskBytesOf(outline);
    this.#entries -= outline.entries;
  }

  #trimOnTime(): void {
    try {
      this.trim(Date.now());
    } catch {
      // The disk cannot be measured, which the next job reports.
    }
    if (this.#all.size > 0 || this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
  }
}

/** Estimates the space that a folder occupies, which is also a measure of the work that creating it takes. */
export function diskBytesOf({ entries, bytes }: Pick<Outline, 'entries' | 'bytes'>): number {
  return entries * BLOCK_BYTES + bytes;
}

function keyOf(style: string, text: string): string {
  return `${style} ${text}`;
}

function deleteFrom(index: Map<string, Set<KeptFolder>>, key: string, folder: KeptFolder): void {
  const folders = index.get(key);
  folders?.delete(folder);
  if (folders?.size === 0) index.delete(key);
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return [];
    throw error;
  }
}

/**
 * Removes a folder in small synchronous steps. `fs.rm` would fill the thread pool, in which the log is synced, with one
 * request for each file.
 */
async function removeInTurns(folder: string): Promise<void> {
  await nextTurn();
  for (const [at, entry] of readdirSync(folder, { withFileTypes: true }).entries()) {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) await removeInTurns(path);
    else unlinkSync(path);
    if ((at + 1) % FILES_PER_TURN === 0) await nextTurn();
  }
  rmdirSync(folder);
}
