import {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  type Stats,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { setImmediate } from 'node:timers/promises';
import { errorCode } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';

/** How long the copy counts as current. Comparing a usual /etc takes about 20 ms, which not every job should pay. */
const CURRENT_FOR_MS = 2_000;
/** The times of files are coarse: a file that changed this recently may change again without getting a later one. */
const SETTLED_AFTER_MS = 1_000;
/** The first copy lets other work run after this many entries. */
const ENTRIES_AT_ONCE = 50;
/** The error codes for an entry that was removed or replaced since it was listed, or is closed to this user. */
const UNAVAILABLE = new Set(['ENOENT', 'ENOTDIR', 'ELOOP', 'EINVAL', 'ENXIO', 'EACCES', 'EPERM']);
const OPEN_FLAGS = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
const REMOVAL = { recursive: true, force: true } as const;

/** What was copied from a folder, by name: the entries of a folder, or the version of a file or link. */
type Copied = Map<string, Copied | string>;
/** Yields once for each entry. */
type Steps = Generator<undefined, void>;

/**
 * A copy of what every user of the machine may read in some folders. A sandbox that has the user of the node gets the
 * copy instead of these folders. In the originals it could read that user's private files, including those that appear
 * while it runs.
 */
export class PublicCopy {
  readonly #folder: string;
  readonly #copied: ReadonlyMap<string, Copied>;
  #comparedAt = -Infinity;

  private constructor(folder: string, sources: readonly string[]) {
    this.#folder = folder;
    this.#copied = new Map(sources.map((source) => [source, new Map()]));
  }

  /**
   * Creates the first copy.
   * @param folder the folder for the copy, whose contents are replaced
   * @param sources absolute paths of folders
   * @throws the errors of `update`
   */
  static async make(folder: string, sources: readonly string[]): Promise<PublicCopy> {
    await rm(folder, REMOVAL);
    const copy = new PublicCopy(folder, sources);
    for (const count of copy.#compare()) if (count % ENTRIES_AT_ONCE === 0) await setImmediate();
    return copy;
  }

  /** Returns the path of a folder's copy, or null if the folder is not a source. */
  pathOf(source: string): string | null {
    return this.#copied.has(source) ? this.#folder + source : null;
  }

  /**
   * Copies what has changed, unless that was done a moment ago. Running sandboxes see the changes too.
   * @param now in milliseconds of the monotonic clock
   * @throws a system error, or Error if there are too many entries
   */
  update(now = performance.now()): void {
    if (now - this.#comparedAt > CURRENT_FOR_MS) this.#compare().forEach(() => {});
  }

  /** Brings the copy up to date step by step, and yields the number of entries so far. */
  *#compare(): Generator<number, void> {
    const startedAt = performance.now();
    let count = 0;
    for (const [source, copied] of this.#copied) {
      mkdirSync(this.#folder + source, { recursive: true });
      for (const _ of this.#copyFolder(source, this.#folder + source, copied)) {
        count += 1;
        if (count > LIMITS.sandboxSettingsEntries) {
          throw new Error(`${source} has more than ${LIMITS.sandboxSettingsEntries} entries to copy for sandboxes`);
        }
        yield count;
      }
    }
    this.#comparedAt = startedAt;
  }

  /**
   * Updates the copy of a folder. Its entries are reached through the descriptor that was checked, whatever replaces
   * the folder meanwhile.
   */
  *#copyFolder(source: string, target: string, copied: Copied): Steps {
    using folder = openIfPublic(source);
    const names = new Set(folder?.stats.isDirectory() === true ? readdirSync(folder.path) : []);
    for (const name of copied.keys()) if (!names.has(name)) remove(target, name, copied);
    for (const name of names) {
      yield;
      const path = `${folder?.path}/${name}`;
      const stats = ifAvailable(() => lstatSync(path));
      const before = copied.get(name);
      if (stats === null || !isPublic(stats)) {
        remove(target, name, copied);
      } else if (stats.isDirectory()) {
        const entries = before instanceof Map ? before : makeFolder(target, name, copied);
        yield* this.#copyFolder(path, `${target}/${name}`, entries);
      } else if (before !== versionOf(stats)) {
        if (before instanceof Map) remove(target, name, copied);
        const isSettled = Math.abs(Date.now() - stats.ctimeMs) > SETTLED_AFTER_MS;
        if (this.#copyFile(path, `${target}/${name}`, stats)) copied.set(name, isSettled ? versionOf(stats) : '');
        else remove(target, name, copied);
      }
    }
  }

  /**
   * Replaces the target atomically, because jobs may be reading it.
   * @returns false if there is nothing to copy
   */
  #copyFile(source: string, target: string, listed: Stats): boolean {
    const next = `${this.#folder}/next`;
    rmSync(next, REMOVAL);
    if (listed.isSymbolicLink()) {
      const link = ifAvailable(() => readlinkSync(source));
      if (link === null) return false;
      symlinkSync(link, next);
    } else {
      using file = openIfPublic(source);
      if (file?.stats.isFile() !== true) return false;
      writeFileSync(next, readFileSync(file.fd), { mode: (file.stats.mode & constants.S_IXOTH) === 0 ? 0o644 : 0o755 });
    }
    renameSync(next, target);
    return true;
  }
}

function isPublic(stats: Stats): boolean {
  if (stats.isSymbolicLink()) return true;
  if ((stats.mode & constants.S_IROTH) === 0) return false;
  if (stats.isDirectory()) return (stats.mode & constants.S_IXOTH) !== 0;
  return stats.isFile() && stats.size <= LIMITS.sandboxSettingsFileBytes;
}

/**
 * Opens a path if every user may read it. The check applies to what was opened, because the name may belong to a
 * private file by now.
 */
function openIfPublic(path: string): (Disposable & { fd: number; path: string; stats: Stats }) | null {
  const fd = ifAvailable(() => openSync(path, OPEN_FLAGS));
  if (fd === null) return null;
  const stats = fstatSync(fd);
  if (isPublic(stats)) return { fd, path: `/proc/self/fd/${fd}`, stats, [Symbol.dispose]: () => closeSync(fd) };
  closeSync(fd);
  return null;
}

function versionOf({ ino, ctimeMs, size }: Stats): string {
  return `${ino} ${ctimeMs} ${size}`;
}

function makeFolder(parent: string, name: string, copied: Copied): Copied {
  remove(parent, name, copied);
  mkdirSync(`${parent}/${name}`, { recursive: true });
  const entries: Copied = new Map();
  copied.set(name, entries);
  return entries;
}

function remove(parent: string, name: string, copied: Copied): void {
  if (copied.has(name)) rmSync(`${parent}/${name}`, REMOVAL);
  copied.delete(name);
}

function ifAvailable<Result>(read: () => Result): Result | null {
  try {
    return read();
  } catch (error) {
    if (UNAVAILABLE.has(errorCode(error) ?? '')) return null;
    throw error;
  }
}
