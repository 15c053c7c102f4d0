import { randomUUID } from 'node:crypto';
import { chmodSync, constants, copyFileSync, linkSync, lutimesSync, renameSync } from 'node:fs';
import { copyFile, rm } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { assert, errorCode } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Digest } from '../../../../src/content/cas/digest.ts';
import type { DiskRoom } from '../../../platform/fs/disk-room.ts';
import type { InputSharing, TreeBlobs } from '../../../blobs/index.ts';
import { FileCache, type FileCacheOptions, FILES_PER_TURN, PARTIAL_FILE_SUFFIX } from './file-cache.ts';
import { type FileKind, type InputFile, fileMode, cacheFileName, modificationTime } from './file-kinds.ts';
import { FileWriter } from './file-writer.ts';
import { expectSize } from '../../../blobs/trees/index.ts';

export interface InputBlobs extends Required<Pick<TreeBlobs, 'readMany' | 'areHere'>> {
  /** Writes the verified bytes of a large blob to a path that does not exist yet. */
  write(digest: Digest, path: string): Promise<void>;
}

/** A file, and a path for it that does not exist yet. */
export interface PlacedFile extends InputFile {
  readonly path: string;
}

/** The bytes of blobs by their hash. */
type Contents = ReadonlyMap<string, Uint8Array | undefined>;

/**
 * The flags of a copy that fails if anything exists at the path, even a link, and shares its blocks on file systems
 * that can.
 */
const NEW_COPY = constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE;

/**
 * Puts the files of input trees into the folders of jobs, as hard links to a cache. The cached files are copies of the
 * blobs, so a job that changes one despite its mode damages no blob. Jobs that must not reach the files of others get
 * copies. The cache must be on the same file system as the folders of the jobs.
 *
 * Small files are handled with synchronous calls, which take some microseconds, and ten times that in the thread pool.
 */
export class InputFiles {
  readonly #cache: FileCache;
  readonly #blobs: InputBlobs;
  readonly #writer = new FileWriter();
  /** The files that are being fetched, by `fetchKey`. Other jobs wait for them. */
  readonly #making = new Map<string, Promise<void>>();

  private constructor(cache: FileCache, blobs: InputBlobs) {
    this.#cache = cache;
    this.#blobs = blobs;
  }

  /** Reuses the files of an earlier process. */
  static async open(folder: string, blobs: InputBlobs, options: FileCacheOptions): Promise<InputFiles> {
    return new InputFiles(await FileCache.open(folder, options), blobs);
  }

  get bytes(): number {
    return this.#cache.bytes;
  }

  /**
   * Links or copies a file that is cached, if that needs no waiting.
   * @returns false when `placeSmall` or `placeLarge` is needed
   * @throws a system error
   */
  placeKnown(file: PlacedFile, sharing: InputSharing): boolean {
    const { size } = file.digest;
    if (sharing !== 'shared' && size > LIMITS.batchedBlobBytes) return false;
    const cached = this.#cache.use(file);
    if (cached === null) return false;
    if (sharing === 'shared') return tryLink(cached, file.path);
    if (!this.#cache.hasRoom(size)) return false;
    copyFileSync(cached, file.path, NEW_COPY);
    setModeAndTime(file.path, file.kind, sharing);
    return true;
  }

  /**
   * Places a batch of files of at most `batchedBlobBytes` each, and reads those that are not cached together. After an
   * abort, files may still appear until `settled` resolves.
   * @throws Fault `diskFull`; as `TreeBlobs.readMany`; a system error
   */
  async placeSmall(files: readonly PlacedFile[], sharing: InputSharing, signal: AbortSignal): Promise<void> {
    const packed = await this.#cache.readPacked(files.map(({ digest }) => digest));
    const unpacked: PlacedFile[] = [];
    const missing: PlacedFile[] = [];
    const later: PlacedFile[] = [];
    let placed = 0;
    for (const file of files) {
      if (this.#cache.isUnverified(cacheFileName(file))) await this.#cache.verify(file);
      signal.throwIfAborted();
      if (packed.has(file.digest.hash)) unpacked.push(file);
      else if (this.#making.has(fetchKey(file))) later.push(file);
      else if (!this.placeKnown(file, sharing)) missing.push(file);
      else if ((placed += 1) % FILES_PER_TURN === 0) await nextTurn();
    }
    if (missing.length > 0) await this.#make(missing.map(fetchKey), this.#fetch(missing, sharing, signal));
    if (unpacked.length > 0) {
      await this.#cache.makeRoom(bytesToCreate(unpacked, sharing));
      await this.#create(unpacked, packed, sharing, signal);
    }
    if (later.length === 0) return;
    // The errors of the other jobs' fetches are ignored, because those jobs may be aborted or fail for their own
    // reasons. The files are tried again below.
    await Promise.allSettled(new Set(later.flatMap((file) => this.#making.get(fetchKey(file)) ?? [])));
    await this.placeSmall(later, sharing, signal);
  }

  /**
   * Places a large file, and fetches it first if it is not cached.
   * @throws Fault `diskFull`; the errors of the blob's writer; a system error
   */
  async placeLarge(file: PlacedFile, sharing: InputSharing, signal: AbortSignal): Promise<void> {
    const key = fetchKey(file);
    for (;;) {
      signal.throwIfAborted();
      if (sharing === 'shared' ? this.placeKnown(file, sharing) : await this.#copy(file, sharing)) return;
      await (this.#making.get(key) ?? this.#make([key], this.#write(file)));
    }
  }

  /**
   * Checks that the files of a job fit on the disk. Call it before they are placed, so that no file is written and no
   * cached file is removed for a job that does not fit.
   * @param most the total size of the files, in which equal ones count several times
   * @throws Fault `diskFull` if they do not fit even without the other cached files
   */
  async expectRoom(
    most: number,
    files: AsyncIterable<InputFile> | Iterable<InputFile>,
    sharing: InputSharing = 'shared',
  ): Promise<void> {
    if (this.hasRoom(most, sharing)) return;
    const seen = new Set<string>();
    let missing = 0;
    let cached = 0;
    for await (const file of files) {
      const name = cacheFileName(file);
      const { size } = file.digest;
      if (sharing !== 'shared') missing += size;
      if (seen.has(name)) continue;
      seen.add(name);
      if (this.#cache.sizeOf(name) > 0) cached += size;
      else missing += size;
    }
    if (missing > 0) this.#cache.expectRoom(missing, this.#cache.bytes - cached);
  }

  /**
   * Returns whether files of this total size fit on the disk even if none is cached. Copies count twice, because each
   * may also be added to the cache.
   */
  hasRoom(bytes: number, sharing: InputSharing): boolean {
    return this.#cache.hasRoom(sharing === 'shared' ? bytes : 2 * bytes);
  }

  /** Returns whether the cache lists this content, even if its file is not usable. */
  isCached(digest: Digest): boolean {
    return this.#cache.lists(digest);
  }

  /** Returns the space that is left for input files. */
  room(): DiskRoom {
    return this.#cache.room();
  }

  /** Removes cached files while they exceed their limit. */
  async trim(): Promise<void> {
    await this.#cache.trim('');
  }

  /** Waits for the files that were sent to the writer thread so far. */
  async settled(): Promise<void> {
    await this.#writer.settled();
  }

  /** Removes cached files until jobs have room again: see `FileCache.giveWay`. */
  async giveWay(removable: number): Promise<void> {
    await this.#cache.giveWay(removable);
  }

  async removeUntil(isEnough: () => boolean): Promise<void> {
    await this.#cache.removeUntil(isEnough);
  }

  #make(keys: readonly string[], work: Promise<void>): Promise<void> {
    const making = work.finally(() => {
      for (const key of keys) if (this.#making.get(key) === making) this.#making.delete(key);
    });
    for (const key of keys) this.#making.set(key, making);
    return making;
  }

  /**
   * Fetches small files and creates them. If the job gets copies, the blobs that are on this machine anyway are not
   * cached.
   */
  async #fetch(files: readonly PlacedFile[], sharing: InputSharing, signal: AbortSignal): Promise<void> {
    const digests = [...new Map(files.map(({ digest }) => [digest.hash, digest])).values()];
    const areHere = sharing === 'shared' ? [] : await this.#blobs.areHere(digests);
    const toPack = sharing === 'shared' ? [] : digests.filter((_, at) => !areHere[at]);
    await this.#cache.makeRoom(toPack.reduce((sum, { size }) => sum + size, bytesToCreate(files, sharing)));
    const read = await this.#blobs.readMany(digests);
    const contents: Contents = new Map(digests.map(({ hash }, at) => [hash, read[at]]));
    await this.#create(files, contents, sharing, signal);
    if (toPack.length === 0) return;
    await this.#cache.trim(this.#cache.addPack(toPack.map((name) => ({ name, bytes: bytesOf(name, contents) }))));
  }

  /** Writes each file in the folder of the job, and links a shared one from there into the cache. */
  async #create(
    files: readonly PlacedFile[],
    contents: Contents,
    sharing: InputSharing,
    signal: AbortSignal,
  ): Promise<void> {
    const withBytes = ({ path, kind, digest }: PlacedFile) => ({ path, kind, bytes: bytesOf(digest, contents) });
    if (sharing !== 'shared') return await this.#writer.create(files.map(withBytes), sharing, signal);
    const fresh = new Map<string, PlacedFile>();
    const repeated: PlacedFile[] = [];
    let linked = 0;
    let last = '';
    for (const file of files) {
      signal.throwIfAborted();
      const name = cacheFileName(file);
      if (fresh.has(name)) repeated.push(file);
      else if (!this.placeKnown(file, sharing)) fresh.set(name, file);
      else if ((linked += 1) % FILES_PER_TURN === 0) await nextTurn();
    }
    await this.#writer.create([...fresh.values()].map(withBytes), sharing, signal);
    for (const [name, file] of fresh) {
      if ((linked += 1) % FILES_PER_TURN === 0) await nextTurn();
      // After an abort, the path may already belong to another attempt.
      signal.throwIfAborted();
      this.#cache.add(file, (path) => linkSync(file.path, path));
      last = name;
    }
    if (repeated.length > 0) await this.#create(repeated, contents, sharing, signal);
    if (last !== '') await this.#cache.trim(last);
  }

  /**
   * Copies a cached file. Returns false if the file must be written to the cache first.
   * @throws Fault `diskFull`; a system error
   */
  async #copy(file: PlacedFile, sharing: InputSharing): Promise<boolean> {
    if (this.#cache.use(file) === null) return false;
    await this.#cache.makeRoom(file.digest.size, cacheFileName(file));
    const cached = this.#cache.use(file);
    if (cached === null) return false;
    try {
      await copyFile(cached, file.path, NEW_COPY);
    } catch (error) {
      // The file may have been removed from the cache meanwhile.
      if (errorCode(error) === 'ENOENT' && this.#cache.use(file) === null) return false;
      throw error;
    }
    setModeAndTime(file.path, file.kind, sharing);
    return true;
  }

  async #write(file: InputFile): Promise<void> {
    if (await this.#cache.verify(file)) return;
    const name = cacheFileName(file);
    await this.#cache.remove(name);
    await this.#cache.makeRoom(file.digest.size);
    this.#cache.makeShard(name);
    const unfinished = `${this.#cache.pathOf(name)}.${randomUUID()}${PARTIAL_FILE_SUFFIX}`;
    try {
      await this.#blobs.write(file.digest, unfinished);
      setModeAndTime(unfinished, file.kind, 'shared');
      this.#cache.add(file, (path) => renameSync(unfinished, path));
    } catch (error) {
      await rm(unfinished, { force: true });
      throw error;
    }
    await this.#cache.trim(name);
  }
}

/**
 * Returns the bytes of a blob, which must have the declared size.
 * @throws Rejection `invalidTree`
 */
function bytesOf(digest: Digest, contents: Contents): Uint8Array {
  const bytes = contents.get(digest.hash);
  assert(bytes !== undefined, 'there are bytes for each digest');
  expectSize(digest, bytes.length);
  return bytes;
}

function bytesToCreate(files: readonly PlacedFile[], sharing: InputSharing): number {
  const created = sharing === 'shared' ? new Map(files.map((file) => [cacheFileName(file), file])) : files;
  return created.values().reduce((sum, { digest }) => sum + digest.size, 0);
}

/** Returns the key of a fetch. It includes the size, so that a job whose tree declares a wrong size fails alone. */
function fetchKey(file: InputFile): string {
  return `${cacheFileName(file)}/${file.digest.size}`;
}

/**
 * Creates a hard link. Returns false if the file has as many links as the file system allows, so that the caller writes
 * a new one.
 */
function tryLink(cached: string, path: string): boolean {
  try {
    linkSync(cached, path);
    return true;
  } catch (error) {
    if (errorCode(error) === 'EMLINK') return false;
    throw error;
  }
}

function setModeAndTime(path: string, kind: FileKind, sharing: InputSharing): void {
  chmodSync(path, fileMode(kind, sharing));
  lutimesSync(path, modificationTime(sharing), modificationTime(sharing));
}
