import { hash, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rename, rm, utimes, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Digest } from '../../src/content/cas/digest.ts';
import type { KnownDigests, ScannedFile } from '../blobs/trees/index.ts';
import { hidesChanges } from '../platform/fs/change-times.ts';
import { type CacheLimits, trimUserCache, userCache } from './user-cache.ts';

/** A time longer than one tick of the coarsest file system clock, which counts in steps of two seconds. */
const TICK_MS = 3_000;
const CACHES: CacheLimits = { entries: 32, ttlMs: 30 * 24 * 60 * 60 * 1000, inUseMs: 0 };
/** Opening a file costs about as much as reading this many bytes. */
const FILE_COST_BYTES = 32 * 1024;
/**
 * A folder gets a cache only if reading it costs at least this many bytes, counting `FILE_COST_BYTES` extra per file.
 * The number of caches is limited, so a small folder's cache would evict a more useful one.
 */
export const SMALL_FOLDER_BYTES = 4 * 1024 * 1024;
const CHECKSUM_LENGTH = 64;

/**
 * One entry of the cache. For a file, the key is its path and the stamp is its inode, mtime and ctime. Other keys have
 * no stamp. Times are whole milliseconds, which are quicker to parse, and precise enough because recently changed files
 * are not remembered.
 */
type Row = readonly [key: string, hash: string, size: number, ...stamp: number[]];

/** Selects the cache of one folder. */
export interface DigestCacheOptions {
  /** The environment, which determines the user's cache folder. */
  readonly env: NodeJS.ProcessEnv;
  /** The purpose of the digests. Each purpose has its own cache, because `save` drops unused entries. */
  readonly use: 'input' | 'pipeline' | 'test';
  readonly folder: string;
  /** A time before the first file is read. */
  readonly now: number;
}

/**
 * Remembers the SHA-256 of the files of one folder between commands, so that only changed files are read.
 *
 * A file counts as unchanged if it has the same path, size, inode and times. Programs can restore its mtime, but not
 * its ctime. A file that changed within the last `TICK_MS` is not remembered, because it could change again without
 * getting a new ctime. Git calls such files racily clean. Where the ctime can miss a change, every file is read.
 */
export class DigestCache implements KnownDigests {
  readonly #file: string;
  readonly #stored = new Map<string, Row>();
  readonly #settledBefore: number;
  readonly #trustsTimes: boolean;
  readonly #used: Row[] = [];
  #hasNewRows = false;

  private constructor(file: string, rows: readonly Row[], { folder, now }: DigestCacheOptions) {
    this.#file = file;
    this.#trustsTimes = existsSync(folder) && !hidesChanges(folder);
    for (const row of rows) this.#stored.set(row[0], row);
    this.#settledBefore = now - TICK_MS;
  }

  /** Loads the cache of a folder. A missing or damaged cache counts as empty. */
  static async open(options: DigestCacheOptions): Promise<DigestCache> {
    const { env, use, folder } = options;
    const file = join(userCache(env, 'digests'), `${use}-${hash('sha256', folder).slice(0, 24)}`);
    const bytes = await readFile(file).catch(() => Buffer.alloc(0));
    const json = bytes.subarray(CHECKSUM_LENGTH);
    const isIntact = bytes.toString('latin1', 0, CHECKSUM_LENGTH) === hash('sha256', json);
    return new DigestCache(file, isIntact ? (JSON.parse(json.toString()) as Row[]) : [], options);
  }

  ofFile({ source, size, stamp }: ScannedFile): Digest | undefined {
    const row = this.#stored.get(source);
    if (row === undefined || stamp === undefined || !this.#trustsTimes) return undefined;
    const isUnchanged =
      row[2] === size &&
      row[3] === stamp.inode &&
      row[4] === Math.floor(stamp.mtimeMs) &&
      row[5] === Math.floor(stamp.ctimeMs);
    return isUnchanged ? this.#use(row) : undefined;
  }

  addFile({ source, stamp }: ScannedFile, digest: Digest): void {
    // A file is not remembered if its file system has no inodes, or has fixed times as in a read-only image, because
    // a replacement of the file could not be detected.
    if (stamp === undefined || stamp.inode === 0 || stamp.ctimeMs < TICK_MS) return;
    if (!this.#trustsTimes || Math.max(stamp.mtimeMs, stamp.ctimeMs) >= this.#settledBefore) return;
    this.#add([source, digest.hash, digest.size, stamp.inode, Math.floor(stamp.mtimeMs), Math.floor(stamp.ctimeMs)]);
  }

  /**
   * Returns the remembered digest for a key.
   * @param key a name that determines the content, such as the id of a git object, and never a path
   */
  ofContent(key: string): Digest | undefined {
    const row = this.#stored.get(key);
    return row && this.#use(row);
  }

  addContent(key: string, digest: Digest): void {
    this.#add([key, digest.hash, digest.size]);
  }

  /** Saves the entries that this command has used, and drops the others. If none is new, it only renews the TTL. */
  async save(): Promise<void> {
    // Failures are ignored throughout, because a cache that cannot be written only costs time.
    if (!this.#hasNewRows) return await utimes(this.#file, new Date(), new Date()).catch(() => undefined);
    if (this.#used.reduce((sum, row) => sum + row[2] + FILE_COST_BYTES, 0) < SMALL_FOLDER_BYTES) return;
    const folder = dirname(this.#file);
    const unfinished = `${this.#file}.${randomUUID()}`;
    try {
      const json = Buffer.from(JSON.stringify(this.#used));
      await mkdir(folder, { recursive: true, mode: 0o700 });
      await writeFile(unfinished, [hash('sha256', json), json]);
      await rename(unfinished, this.#file);
      await trimUserCache(folder, CACHES);
      // Versions up to 0.4 kept their digests in `test-digests`, so that obsolete folder is removed.
      await rm(join(folder, '../test-digests'), { recursive: true, force: true });
    } catch {
      // A leftover temporary file does no harm.
      await rm(unfinished, { force: true }).catch(() => undefined);
    }
  }

  #use(row: Row): Digest {
    this.#used.push(row);
    return { function: 'sha256', hash: row[1], size: row[2] };
  }

  #add(row: Row): void {
    this.#used.push(row);
    this.#hasNewRows = true;
  }
}
