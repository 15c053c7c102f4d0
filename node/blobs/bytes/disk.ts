import { closeSync, constants, type Dirent, openSync, readSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { type FileHandle, link, lstat, mkdir, open, readdir, rename, rm, rmdir, stat, statfs } from 'node:fs/promises';
import type { Semaphore } from '../../../src/async/semaphore.ts';
import { errorCode } from '../../../src/base/errors.ts';
import { type DiskRoom, roomNow, toRoom } from '../../platform/fs/disk-room.ts';
import { syncFolder } from '../../platform/fs/files.ts';
import { storageError } from '../../platform/fs/storage-error.ts';

/** The file operations of the blob store. All of them throw Fault `diskFull`, `diskFailed`. */
export interface Disk {
  /** Creates a file for writing; it must not exist. */
  create(path: string): Promise<OpenFile>;
  /** Opens an existing file for writing at its end. */
  append(path: string): Promise<OpenFile>;
  /**
   * Writes a small file synchronously, without making it durable. That takes tens of microseconds, whereas the thread
   * pool would take many times as long.
   * @param by a temporary path on the same file system, so that the file appears complete
   */
  writeSmall(path: string, bytes: Uint8Array, by: string): void;
  /**
   * Reads ranges of a file synchronously, each into a buffer of its own, which is shorter if the file ends early.
   * Returns null if the file does not exist.
   */
  readSmall(path: string, ranges: readonly { start: number; end: number }[]): Uint8Array<ArrayBuffer>[] | null;
  /** Opens a file for reading, or returns null if it does not exist. */
  open(path: string): Promise<OpenFile | null>;
  /** Returns the size of a file in bytes, or null if it does not exist. */
  size(path: string): Promise<number | null>;
  rename(from: string, to: string): Promise<void>;
  /**
   * Creates a hard link. Returns false if the file system does not support that, for example across devices. Also
   * returns false for a file that already has several links, since it may be written through one of the others.
   */
  link(from: string, to: string): Promise<boolean>;
  /** Removes a file if it exists. */
  remove(path: string): Promise<void>;
  makeFolder(path: string): Promise<void>;
  /** Removes an empty folder. */
  removeFolder(path: string): Promise<void>;
  /** Makes creations, renames and removals in this folder durable. */
  syncFolder(path: string): Promise<void>;
  /** Returns the entries of a folder, or none if it does not exist. */
  list(path: string): Promise<readonly Dirent[]>;
  /** Returns the space on the file system that holds the folder. */
  room(path: string): Promise<DiskRoom>;
  /** Returns the same as `room` synchronously, which takes microseconds and is much faster than the thread pool. */
  roomNow(path: string): DiskRoom;
}

export interface OpenFile {
  /** The size in bytes at the time that the file was opened. */
  readonly size: number;
  write(bytes: Uint8Array): Promise<void>;
  /** Writes the parts in order, with fewer system calls than `write` would need. */
  writeAll(parts: readonly Uint8Array[]): Promise<void>;
  /** Reads `length` bytes at the offset `at`, or fewer at the end of the file. */
  read(length: number, at: number): Promise<Uint8Array<ArrayBuffer>>;
  sync(): Promise<void>;
  close(): Promise<void>;
}

const FOLDER_MODE = 0o700;
const FILE_MODE = 0o600;
/** A job's output may have been replaced by a FIFO. Without O_NONBLOCK, a thread would wait for its writer forever. */
const READ_ONLY = constants.O_RDONLY | constants.O_NONBLOCK;

/**
 * Returns the `Disk` that uses the real file system.
 * @param semaphore limits the number of concurrent operations
 */
export function systemDisk(semaphore: Semaphore): Disk {
  const guarded = async <Result>(action: string, work: () => Promise<Result>): Promise<Result> => {
    try {
      return await semaphore.run(work);
    } catch (error) {
      throw storageError(error, action);
    }
  };
  const ifExists = async <Result>(action: string, work: () => Promise<Result>): Promise<Result | null> =>
    await guarded(action, async () => {
      try {
        return await work();
      } catch (error) {
        if (errorCode(error) === 'ENOENT') return null;
        throw error;
      }
    });
  return {
    create: (path) =>
      guarded(`writing ${path}`, async () => openFile(await open(path, 'wx', FILE_MODE), { size: 0, path, guarded })),
    append: (path) =>
      guarded(`writing ${path}`, async () => {
        const handle = await open(path, constants.O_WRONLY | constants.O_APPEND);
        return openFile(handle, { size: (await handle.stat()).size, path, guarded });
      }),
    writeSmall(path, bytes, by) {
      try {
        writeFileSync(by, bytes, { flag: 'wx', mode: FILE_MODE });
        renameSync(by, path);
      } catch (error) {
        rmSync(by, { force: true });
        throw storageError(error, `writing ${path}`);
      }
    },
    readSmall(path, ranges) {
      let file: number | null = null;
      try {
        const opened = (file = openSync(path, READ_ONLY));
        return ranges.map(({ start, end }) => {
          const bytes = Buffer.allocUnsafeSlow(end - start);
          const length = readSync(opened, bytes, 0, bytes.length, start);
          return length === bytes.length ? new Uint8Array(bytes.buffer) : new Uint8Array(bytes.subarray(0, length));
        });
      } catch (error) {
        if (errorCode(error) === 'ENOENT') return null;
        throw storageError(error, `reading ${path}`);
      } finally {
        if (file !== null) closeSync(file);
      }
    },
    open: (path) =>
      ifExists(`reading ${path}`, async () => {
        const handle = await open(path, READ_ONLY);
        return openFile(handle, { size: (await handle.stat()).size, path, guarded });
      }),
    size: (path) => ifExists(`checking ${path}`, async () => (await stat(path)).size),
    rename: (from, to) => guarded(`creating ${to}`, () => rename(from, to)),
    link: (from, to) =>
      guarded(`creating ${to}`, async () => {
        try {
          if ((await lstat(from)).nlink > 1) return false;
          await link(from, to);
          return true;
        } catch (error) {
          if (CANNOT_LINK.has(errorCode(error) ?? '')) return false;
          throw error;
        }
      }),
    remove: (path) => guarded(`removing ${path}`, () => rm(path, { force: true })),
    makeFolder: (path) =>
      guarded(`creating ${path}`, async () => {
        await mkdir(path, { recursive: true, mode: FOLDER_MODE });
      }),
    removeFolder: (path) => guarded(`removing ${path}`, () => rmdir(path)),
    syncFolder: (path) => guarded(`syncing ${path}`, () => syncFolder(path)),
    list: async (path) =>
      (await ifExists(`listing ${path}`, async () => await readdir(path, { withFileTypes: true }))) ?? [],
    room: (path) => guarded(`checking the disk space of ${path}`, async () => toRoom(await statfs(path))),
    roomNow(path) {
      try {
        return roomNow(path);
      } catch (error) {
        throw storageError(error, `checking the disk space of ${path}`);
      }
    },
  };
}

const CANNOT_LINK = new Set(['EXDEV', 'EPERM', 'EMLINK', 'ENOTSUP', 'EOPNOTSUPP']);

interface FileParts {
  readonly size: number;
  readonly path: string;
  guarded<Result>(action: string, work: () => Promise<Result>): Promise<Result>;
}

function openFile(handle: FileHandle, { size, path, guarded }: FileParts): OpenFile {
  return {
    size,
    write: (bytes) =>
      guarded(`writing ${path}`, async () => {
        for (let at = 0; at < bytes.length;) {
          at += (await handle.write(bytes, at, bytes.length - at)).bytesWritten;
        }
      }),
    writeAll: (parts) =>
      guarded(`writing ${path}`, async () => {
        const { bytesWritten } = await handle.writev(parts);
        // A short write says nothing about its reason, so the rest is tried again.
        if (bytesWritten < parts.reduce((sum, { length }) => sum + length, 0)) {
          await handle.appendFile(Buffer.concat(parts).subarray(bytesWritten));
        }
      }),
    read: (length, at) =>
      guarded(`reading ${path}`, async () => {
        // The buffer must not come from Node's pool, because the whole ArrayBuffer is transferred to another thread.
        const buffer = new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
        const { bytesRead } = await handle.read(buffer, 0, length, at);
        return bytesRead === length ? buffer : buffer.slice(0, bytesRead);
      }),
    sync: () => guarded(`syncing ${path}`, () => handle.datasync()),
    close: () => handle.close(),
  };
}

/**
 * A file that is synced in steps while the next bytes arrive, so that at most twice `everyBytes` are not durable. A
 * failed sync is reported by all later calls.
 */
export class SyncedFile {
  readonly #file: OpenFile;
  readonly #everyBytes: number;
  #unsynced = 0;
  #syncing: Promise<void> = Promise.resolve();

  constructor(file: OpenFile, everyBytes: number) {
    this.#file = file;
    this.#everyBytes = everyBytes;
  }

  async write(bytes: Uint8Array): Promise<void> {
    await this.#file.write(bytes);
    this.#unsynced += bytes.length;
    if (this.#unsynced < this.#everyBytes) return;
    this.#unsynced = 0;
    const earlier = this.#syncing;
    this.#syncing = earlier.then(() => this.#file.sync());
    // The next write or sync awaits this promise, and reports its failure.
    this.#syncing.catch(ignore);
    await earlier;
  }

  /** Makes all bytes durable, but not a new directory entry. */
  async sync(): Promise<void> {
    await this.#syncing;
    await this.#file.sync();
  }

  async close(): Promise<void> {
    // The file must be closed even after a failed sync, which `write` and `sync` report.
    await this.#syncing.catch(ignore);
    await this.#file.close();
  }
}

function ignore(): void {}
