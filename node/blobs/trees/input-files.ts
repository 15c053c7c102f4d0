import { randomUUID } from 'node:crypto';
import {
  chmodSync,
  constants,
  copyFileSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  renameSync,
  utimesSync,
} from 'node:fs';
import { copyFile, lstat, mkdir, readdir, rm, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { Digest } from '../../../src/content/cas/digest.ts';
import { Fault } from '../../../src/base/errors.ts';
import { isFreeBelow, NEARLY_FULL, type Room, roomNow } from '../../platform/fs/disk-room.ts';
import type { InputSharing } from '../api/job-trees.ts';
import { SMALL_BYTES } from './tree-of-folder.ts';

export interface InputFilesOptions {
  /** Maximum total size; the least recently used files are removed first. */
  readonly maxBytes: number;
  /** The space on the disk of the folder; replaced in tests. */
  readonly room?: () => Room;
}

/** Writes the verified bytes of a blob to a path that does not exist yet. */
export type WriteBlob = (digest: Digest, path: string) => Promise<void>;

interface Known {
  readonly path: string;
  readonly size: number;
}

/** Programs such as ssh refuse a key that other users can read, so a file that only its owner could read stays so. */
const KINDS = {
  plain: { mode: 0o444, suffix: '' },
  executable: { mode: 0o555, suffix: '.x' },
  private: { mode: 0o400, suffix: '.p' },
  privateExecutable: { mode: 0o500, suffix: '.px' },
} as const;
export type FileKind = keyof typeof KINDS;

export interface InputFile {
  readonly digest: Digest;
  readonly kind: FileKind;
}

/**
 * All cached files have this modification time. A job that runs as root can change them despite their read-only mode,
 * and then the time differs. Copies have it, too, because programs such as `make` compare times.
 */
const INPUT_MTIME = new Date(Date.UTC(2000, 0, 1));
/**
 * The time of the files of a job's caches. It is older than that of the inputs, so that programs such as `make` do not
 * take a cached result for newer than its source.
 */
const CACHE_MTIME = new Date(Date.UTC(1999, 0, 1));
const OWNER_MAY_WRITE = 0o200;
const UNFINISHED = '.part';
/** Fails if there is something at the path, also a link. Shares the bytes on file systems that can. */
const NEW_COPY = constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE;

/**
 * Caches the files of input trees and hard-links them into the folders of jobs. They are copies of the blobs, so a job
 * that changes one despite its mode damages no blob. A changed file is detected by its time, size and mode before the
 * next use and then replaced. Jobs that must not reach the files of others get copies. The cache must be on the same file
 * system as the folders of the jobs.
 */
export class InputFiles {
  readonly #folder: string;
  readonly #write: WriteBlob;
  readonly #maxBytes: number;
  readonly #room: () => Room;
  /** By name, least recently used first. */
  readonly #known = new Map<string, Known>();
  readonly #making = new Map<string, Promise<void>>();
  #bytes = 0;

  private constructor(folder: string, write: WriteBlob, { maxBytes, room }: InputFilesOptions) {
    this.#folder = folder;
    this.#write = write;
    this.#maxBytes = maxBytes;
    this.#room = room ?? (() => roomNow(folder));
  }

  /** Reuses the files of an earlier process and removes incomplete ones. */
  static async open(folder: string, write: WriteBlob, options: InputFilesOptions): Promise<InputFiles> {
    const files = new InputFiles(folder, write, options);
    await mkdir(folder, { recursive: true, mode: 0o700 });
    for (const shard of await readdir(folder)) await files.#load(join(folder, shard));
    return files;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Links or copies the file to a path that does not exist yet.
   * @throws Fault `diskFull`; the errors of the blob's writer; a system error
   */
  async place(digest: Digest, kind: FileKind, path: string, sharing: InputSharing = 'shared'): Promise<void> {
    const name = nameOf(digest, kind);
    while (!this.placeKnown(digest, kind, path, sharing)) {
      if (sharing !== 'shared' && (await this.#copy(name, kind, path, sharing))) return;
      const making = this.#making.get(name) ?? this.#make(name, digest, kind).finally(() => this.#making.delete(name));
      this.#making.set(name, making);
      await making;
    }
  }

  /**
   * Like `place`, but synchronous, for a file that is already cached: it takes some microseconds, and ten times that on
   * other threads.
   * @returns false when the file must be written first
   * @throws a system error
   */
  placeKnown(digest: Digest, kind: FileKind, path: string, sharing: InputSharing = 'shared'): boolean {
    const name = nameOf(digest, kind);
    const known = this.#usable(name, kind);
    if (known === null) return false;
    try {
      if (sharing === 'shared') linkSync(known.path, path);
      else if (known.size > SMALL_BYTES || !this.#hasRoom(known.size)) return false;
      else {
        copyFileSync(known.path, path, NEW_COPY);
        finishCopy(path, kind, sharing);
      }
    } catch (error) {
      // The file has as many links as the file system allows, so the caller writes a new one.
      if ((error as NodeJS.ErrnoException).code === 'EMLINK') return false;
      throw error;
    }
    this.#touch(name, known);
    return true;
  }

  /**
   * Called before the files of a job are placed, so that none is written and no cached one is removed for a job that
   * does not fit on the disk.
   * @param most the total size of the files, in which equal ones count several times
   * @throws Fault `diskFull` if they do not fit even without the other cached files
   */
  async expectRoom(most: number, files: AsyncIterable<InputFile>, sharing: InputSharing = 'shared'): Promise<void> {
    if (this.#hasRoom(sharing === 'shared' ? most : 2 * most)) return;
    const seen = new Set<string>();
    let [missing, cached] = [0, 0];
    for await (const { digest, kind } of files) {
      const name = nameOf(digest, kind);
      if (sharing !== 'shared') missing += digest.size;
      if (seen.has(name)) continue;
      seen.add(name);
      if (this.#known.has(name)) cached += digest.size;
      else missing += digest.size;
    }
    if (missing > 0) this.#expectRoom(missing, this.#bytes - cached);
  }

  /**
   * Removes cached files while the disk has no room for this many bytes: the node could not write its log, and running
   * jobs would be ended.
   * @param except the name of a file that is needed
   * @throws Fault `diskFull`, before any is removed if that would not be enough; a system error
   */
  async makeRoom(bytes: number, except: string | null = null): Promise<void> {
    const needed = except === null ? 0 : (this.#known.get(except)?.size ?? 0);
    this.#expectRoom(bytes, this.#bytes - needed);
    for (const name of this.#known.keys()) {
      if (this.#hasRoom(bytes)) return;
      if (name !== except) await this.#drop(name);
    }
    // Files that running jobs use stay on the disk.
    this.#expectRoom(bytes, 0);
  }

  /** The cached file, if it was neither changed nor is being replaced. */
  #usable(name: string, kind: FileKind): Known | null {
    const known = this.#known.get(name);
    return known === undefined || this.#making.has(name) || !isUnchanged(known, KINDS[kind].mode) ? null : known;
  }

  /** The file was used last. */
  #touch(name: string, known: Known): void {
    if (this.#known.delete(name)) this.#known.set(name, known);
  }

  /** @returns false when the file must be written first @throws Fault `diskFull`; a system error */
  async #copy(name: string, kind: FileKind, path: string, sharing: Copied): Promise<boolean> {
    const size = this.#known.get(name)?.size;
    if (size === undefined) return false;
    await this.makeRoom(size, name);
    const known = this.#usable(name, kind);
    if (known === null) return false;
    try {
      await copyFile(known.path, path, NEW_COPY);
    } catch (error) {
      // It was removed from the cache meanwhile.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT' && this.#known.get(name) !== known) return false;
      throw error;
    }
    finishCopy(path, kind, sharing);
    this.#touch(name, known);
    return true;
  }

  #hasRoom(bytes: number): boolean {
    const { free, total } = this.#room();
    return !isFreeBelow({ free: free - bytes, total }, NEARLY_FULL);
  }

  /** @param removable the size of cached files that may be removed */
  #expectRoom(bytes: number, removable: number): void {
    if (this.#hasRoom(bytes - removable)) return;
    throw new Fault(
      'diskFull',
      `the disk is full: it has ${this.#room().free} bytes left, some of which are reserved for the log, and no room for ${bytes} bytes of input files`,
      { causedBy: 'machine' },
    );
  }

  async #make(name: string, digest: Digest, kind: FileKind): Promise<void> {
    await this.#drop(name);
    await this.makeRoom(digest.size);
    const shard = join(this.#folder, name.slice(0, 2));
    mkdirSync(shard, { recursive: true, mode: 0o700 });
    const path = join(shard, name);
    const unfinished = `${path}.${randomUUID()}${UNFINISHED}`;
    try {
      await this.#write(digest, unfinished);
      chmodSync(unfinished, KINDS[kind].mode);
      utimesSync(unfinished, INPUT_MTIME, INPUT_MTIME);
      renameSync(unfinished, path);
    } catch (error) {
      await rm(unfinished, { force: true });
      throw error;
    }
    this.#known.set(name, { path, size: digest.size });
    this.#bytes += digest.size;
    await this.#evict(name);
  }

  async #evict(except: string): Promise<void> {
    for (const name of this.#known.keys()) {
      if (this.#bytes <= this.#maxBytes) return;
      if (name !== except) await this.#drop(name);
    }
  }

  async #drop(name: string): Promise<void> {
    const known = this.#known.get(name);
    if (known === undefined) return;
    this.#forget(name);
    await unlink(known.path).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
    });
  }

  #forget(name: string): void {
    this.#bytes -= this.#known.get(name)?.size ?? 0;
    this.#known.delete(name);
  }

  async #load(shard: string): Promise<void> {
    for (const name of await readdir(shard)) {
      const path = join(shard, name);
      if (name.endsWith(UNFINISHED)) {
        await unlink(path);
        continue;
      }
      const { size } = await lstat(path);
      this.#known.set(name, { path, size });
      this.#bytes += size;
    }
  }
}

type Copied = Exclude<InputSharing, 'shared'>;

function finishCopy(path: string, kind: FileKind, sharing: Copied): void {
  if (sharing !== 'own') chmodSync(path, KINDS[kind].mode | OWNER_MAY_WRITE);
  const time = sharing === 'cache' ? CACHE_MTIME : INPUT_MTIME;
  lutimesSync(path, time, time);
}

function nameOf({ hash }: Digest, kind: FileKind): string {
  return `${hash}${KINDS[kind].suffix}`;
}

function isUnchanged({ path, size }: Known, mode: number): boolean {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined || (stats.mode & 0o7777) !== mode) return false;
  return stats.size === size && stats.mtimeMs === INPUT_MTIME.getTime();
}
