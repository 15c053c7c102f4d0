import { randomUUID } from 'node:crypto';
import { createReadStream, lstatSync, mkdirSync, readFileSync, type Stats, unlinkSync } from 'node:fs';
import { mkdir, readdir, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { errorCode, Fault } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Digest } from '../../../../src/content/cas/digest.ts';
import {
  AMPLE_FREE_SPACE,
  isFreeBelow,
  NEARLY_FULL,
  type DiskRoom,
  roomNow,
  shareInBytes,
} from '../../../platform/fs/disk-room.ts';
import type { BufferedBlob } from '../../../blobs/index.ts';
import { blobHash, digester } from '../../../blobs/bytes/index.ts';
import { hasContentMark, keepsContentMarks, markContent } from './content-marks.ts';
import { type InputFile, fileMode, cacheFileName, cacheFileNames, modificationTime } from './file-kinds.ts';
import { FilePacks } from './file-packs.ts';

export interface FileCacheOptions {
  /** Maximum total size; the least recently used files are removed first. */
  readonly maxBytes: number;
  /** The space that input files may use, if that is less than their file system shows. */
  readonly spaceBytes?: number | undefined;
  /** Returns the number of bytes that kept input folders occupy, which count towards both limits. Default: 0. */
  readonly keptBytes?: () => number;
  /** Returns the space on the disk of the folder; tests replace it. */
  readonly room?: () => DiskRoom;
}

/** The suffix of a cached file that is still being written. */
export const PARTIAL_FILE_SUFFIX = '.part';
const PACK = '.pack';
/** The number of files after which a loop yields to the event loop. */
export const FILES_PER_TURN = 128;

/**
 * The input files that a machine keeps between jobs, by `cacheFileName` or in packs. A file that a job has changed is
 * detected by its times, size and mode. Nothing is synced, so the files of an earlier process are used only after their
 * hash was checked.
 */
export class FileCache {
  /** The space that is left for input files. */
  readonly room: () => DiskRoom;
  readonly #folder: string;
  readonly #maxBytes: () => number;
  /** The sizes by name, least recently used first. */
  readonly #sizes = new Map<string, number>();
  readonly #unverified = new Set<string>();
  readonly #packs = new FilePacks((name) => this.pathOf(name));
  readonly #hasMarks: boolean;
  #bytes = 0;
  #removed = 0;

  private constructor(
    folder: string,
    { maxBytes, spaceBytes = Infinity, keptBytes = () => 0, room = () => roomNow(folder) }: FileCacheOptions,
  ) {
    this.#folder = folder;
    this.#hasMarks = keepsContentMarks(`${folder}-probe`);
    this.#maxBytes = () => maxBytes - keptBytes();
    this.room = () => {
      const { free, total } = room();
      return { free: Math.min(free, spaceBytes - this.#bytes - keptBytes()), total: Math.min(total, spaceBytes) };
    };
  }

  /** Lists the files of an earlier process and removes incomplete ones. */
  static async open(folder: string, options: FileCacheOptions): Promise<FileCache> {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const cache = new FileCache(folder, options);
    for (const shard of await readdir(folder)) await cache.#load(join(folder, shard));
    return cache;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the size of a listed file, even if the file is not usable, or 0 if it is not listed. */
  sizeOf(name: string): number {
    return this.#sizes.get(name) ?? 0;
  }

  /** Returns whether any file or pack with this content is listed, even if it is not usable. */
  lists(digest: Digest): boolean {
    return this.#packs.has(digest) || cacheFileNames(digest).some((name) => this.#sizes.has(name));
  }

  pathOf(name: string): string {
    return `${this.#folder}/${name.slice(0, 2)}/${name}`;
  }

  /**
   * Returns the path of a cached file and records a use, or returns null if the file is absent, changed or not verified
   * yet.
   */
  use(file: InputFile): string | null {
    const name = cacheFileName(file);
    const { size } = file.digest;
    if (this.#sizes.get(name) !== size || this.#unverified.has(name)) return null;
    const path = this.pathOf(name);
    const stats = statIfUnchanged(path, file);
    if (stats === null || (this.#hasMarks && !hasContentMark(stats, file.digest))) return null;
    this.#recordUse(name);
    return path;
  }

  /** Returns the bytes of the requested blobs that are intact in packs, by hash, and records a use of those packs. */
  readPacked(digests: readonly Digest[]): Promise<Map<string, Uint8Array>> {
    return this.#packs.read(digests, (name) => this.#recordUse(name));
  }

  /**
   * Adds a batch of small blobs as a pack, and returns its name. The caller has made room for it, and calls `trim`
   * afterwards.
   */
  addPack(blobs: readonly BufferedBlob[]): string {
    const name = randomUUID() + PACK;
    this.makeShard(name);
    const size = this.#packs.write(name, blobs);
    if (size !== null) this.#list(name, size);
    return name;
  }

  isUnverified(name: string): boolean {
    return this.#unverified.has(name);
  }

  /** Verifies a file of an earlier process, and returns whether `use` accepts it now. */
  async verify(file: InputFile): Promise<boolean> {
    const name = cacheFileName(file);
    const path = this.pathOf(name);
    if (!this.#unverified.has(name) || statIfUnchanged(path, file) === null) return false;
    // A file that cannot be read is replaced like a wrong one.
    const hash = await hashOf(path, file.digest).catch(() => null);
    // A job of the earlier process may have written meanwhile, and the mark would reset the time that shows it.
    if (hash !== file.digest.hash || statIfUnchanged(path, file) === null || !this.#unverified.delete(name))
      return false;
    if (this.#hasMarks) markContent(path, file.digest);
    return true;
  }

  /**
   * Adds or replaces a file. The caller has made room for it, and calls `trim` afterwards.
   * @param create creates the complete file at a path, or fails with `EEXIST` or `ENOENT`
   */
  add(file: InputFile, create: (path: string) => void): void {
    const name = cacheFileName(file);
    const path = this.pathOf(name);
    this.#forget(name);
    try {
      create(path);
    } catch (error) {
      const code = errorCode(error);
      if (code === 'EEXIST') unlinkSync(path);
      else if (code === 'ENOENT') this.makeShard(name);
      else throw error;
      create(path);
    }
    if (this.#hasMarks) markContent(path, file.digest);
    this.#list(name, file.digest.size);
  }

  makeShard(name: string): void {
    mkdirSync(dirname(this.pathOf(name)), { recursive: true, mode: 0o700 });
  }

  /**
   * Removes files while they exceed the limit.
   * @param except the name of a file that is needed
   */
  async trim(except: string): Promise<void> {
    if (this.#bytes <= this.#maxBytes()) return;
    for (const name of this.#sizes.keys()) {
      if (this.#bytes <= this.#maxBytes()) return;
      if (name !== except) await this.remove(name);
    }
  }

  /**
   * Removes files until the disk has room for this many bytes. On a full disk, the node could not write its log, and
   * running jobs would be ended.
   * @param except the name of a file that is needed
   * @throws Fault `diskFull`, before any is removed if that would not be enough; a system error
   */
  async makeRoom(bytes: number, except = ''): Promise<void> {
    if (this.hasRoom(bytes)) return;
    this.expectRoom(bytes, this.#bytes - this.sizeOf(except));
    for (const name of this.#sizes.keys()) {
      if (this.hasRoom(bytes)) return;
      if (name !== except) await this.remove(name);
    }
    // The room is checked again, because a removed file stays on the disk while a running job has a link to it.
    this.expectRoom(bytes, 0);
  }

  /**
   * Removes files until jobs have room again, after the machine has run out of space.
   * @param removable the size of other files that will be removed
   * @throws as `makeRoom`
   */
  async giveWay(removable: number): Promise<void> {
    await this.removeUntil(() => {
      const { free, total } = this.room();
      return this.#bytes <= this.#maxBytes() && !isFreeBelow({ free: free + removable, total }, AMPLE_FREE_SPACE);
    });
    this.expectRoom(0, removable);
  }

  /** Removes files, the least recently used first, until their space is no longer needed. */
  async removeUntil(isEnough: () => boolean): Promise<void> {
    for (const name of this.#sizes.keys()) {
      if (isEnough()) return;
      await this.remove(name);
    }
  }

  hasRoom(bytes: number): boolean {
    const { free, total } = this.room();
    return !isFreeBelow({ free: free - bytes, total }, NEARLY_FULL);
  }

  /**
   * Checks that the disk has room for this many bytes.
   * @param removable the size of cached files that may be removed
   * @throws Fault `diskFull`
   */
  expectRoom(bytes: number, removable: number): void {
    if (this.hasRoom(bytes - removable)) return;
    const { free, total } = this.room();
    throw new Fault(
      'diskFull',
      `the disk is full: it has ${free} bytes left, some of which are reserved for the log, and no room for ${bytes} bytes of input files`,
      { causedBy: 'machine', neededBytes: bytes + shareInBytes(total, NEARLY_FULL) },
    );
  }

  async remove(name: string): Promise<void> {
    const size = this.#sizes.get(name);
    if (size === undefined) return;
    this.#forget(name);
    try {
      if (size > LIMITS.batchedBlobBytes) await unlink(this.pathOf(name));
      else unlinkSync(this.pathOf(name));
    } catch (error) {
      if (errorCode(error) !== 'ENOENT') throw error;
    }
    if ((this.#removed += 1) % FILES_PER_TURN === 0) await nextTurn();
  }

  #list(name: string, size: number): void {
    this.#sizes.set(name, size);
    this.#bytes += size;
  }

  #recordUse(name: string): void {
    const size = this.sizeOf(name);
    if (this.#sizes.delete(name)) this.#sizes.set(name, size);
  }

  #forget(name: string): void {
    this.#packs.forget(name);
    this.#bytes -= this.sizeOf(name);
    this.#sizes.delete(name);
    this.#unverified.delete(name);
  }

  async #load(shard: string): Promise<void> {
    for (const name of await readdir(shard)) {
      const path = `${shard}/${name}`;
      if (name.endsWith(PARTIAL_FILE_SUFFIX)) {
        await unlink(path);
        continue;
      }
      const { size } = lstatSync(path);
      this.#list(name, size);
      if (name.endsWith(PACK)) this.#packs.load(name, size);
      else this.#unverified.add(name);
    }
  }
}

/** Returns null unless the file has the mode, the size and the modification time that it was given. */
function statIfUnchanged(path: string, { digest, kind }: InputFile): Stats | null {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined || (stats.mode & 0o7777) !== fileMode(kind, 'shared')) return null;
  return stats.size === digest.size && stats.mtimeMs === modificationTime('shared') * 1000 ? stats : null;
}

async function hashOf(path: string, digest: Digest): Promise<string> {
  if (digest.size <= LIMITS.batchedBlobBytes) return (await digester(digest.function))(readFileSync(path)).hash;
  const hash = await blobHash(digest.function);
  for await (const chunk of createReadStream(path, { highWaterMark: LIMITS.batchedBlobBytes })) {
    hash.update(chunk as Buffer);
  }
  return hash.digest();
}
