import { rename, rm } from 'node:fs/promises';
import { errorCode, Fault } from '../../../src/base/errors.ts';
import { type Database, openDatabase } from '../../platform/fs/database.ts';
import { storageError } from '../../platform/fs/storage-error.ts';

export type CatalogRow = readonly [key: Uint8Array, value: Uint8Array];

export type TableWrite =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

export type CatalogKeyRange = ({ readonly gte: Uint8Array } | { readonly gt: Uint8Array }) & {
  readonly lt: Uint8Array;
};

/** The sorted rows that hold a member's catalog. All methods throw Fault `diskFull`, `diskFailed`, `corrupt`. */
export interface CatalogTable {
  getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]>;
  /** Yields the rows of a range in pages, as they were when the first page was requested. */
  pages(range: CatalogKeyRange, pageRows: number): AsyncIterable<readonly CatalogRow[]>;
  /** Makes all changes durable, or none. */
  write(writes: readonly TableWrite[]): Promise<void>;
  /** Removes all rows, even if they cannot be read. */
  clear(): Promise<void>;
  close(): Promise<void>;
}

const MIB = 1024 * 1024;
const OPTIONS = { keys: 'view', compression: 'snappy', writeBufferBytes: 4 * MIB, cacheBytes: 8 * MIB } as const;
/** Up to this many rows are read synchronously, as in the index of blobs. */
const SYNC_READS_MAX = 64;
const LOST_FILE = /No such file or directory|Invalid argument/;

/** A `CatalogTable` in LevelDB, which is opened by the first call. */
export class LevelCatalogTable implements CatalogTable {
  readonly #location: string;
  #database: Promise<Database<Uint8Array>> | null = null;
  /** Resolves once the database is closed, and its files are removed if that was asked for. */
  #released: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(location: string) {
    this.#location = location;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    const database = await this.#open();
    try {
      return keys.length > SYNC_READS_MAX
        ? await database.getMany([...keys])
        : keys.map((key) => database.getSync(key));
    } catch (error) {
      throw readingError(error);
    }
  }

  async *pages(range: CatalogKeyRange, pageRows: number): AsyncGenerator<readonly CatalogRow[], void> {
    const database = await this.#open();
    try {
      await using rows = database.iterator({ ...range, fillCache: false, highWaterMarkBytes: 64 * MIB });
      for (let page = await rows.nextv(pageRows); page.length > 0; page = await rows.nextv(pageRows)) yield page;
    } catch (error) {
      throw readingError(error);
    }
  }

  async write(writes: readonly TableWrite[]): Promise<void> {
    const database = await this.#open();
    try {
      await database.batch([...writes], { sync: true });
    } catch (error) {
      // After a failed write, LevelDB accepts no more writes until it is opened again.
      await this.#release(async () => {});
      throw storageError(error, 'writing the catalog of the bucket');
    }
  }

  async clear(): Promise<void> {
    const removed = `${this.#location}-removed`;
    await this.#release(async () => {
      await rm(removed, { recursive: true, force: true });
      // The folder is renamed before it is removed, because LevelDB would open a partly removed folder as if it were
      // complete.
      await rename(this.#location, removed).catch((error: unknown) => {
        if (errorCode(error) !== 'ENOENT') throw error;
      });
      await rm(removed, { recursive: true, force: true });
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#release(async () => {});
  }

  #open(): Promise<Database<Uint8Array>> {
    if (this.#database !== null) return this.#database;
    if (this.#isClosed) return Promise.reject(new Fault('stopping', 'the member is stopping'));
    const opening = this.#released
      .then(() => openDatabase<Uint8Array>(this.#location, OPTIONS))
      .catch((error: unknown) => {
        throw readingError(error);
      });
    opening.catch(() => {
      // The caller gets the error, and the next caller tries again.
      if (this.#database === opening) this.#database = null;
    });
    return (this.#database = opening);
  }

  async #release(afterwards: () => Promise<void>): Promise<void> {
    const opening = this.#database;
    this.#database = null;
    const released = this.#released.then(async () => {
      // A database that could not be opened has nothing to close.
      await (await opening?.catch(() => null))?.close();
      await afterwards();
    });
    this.#released = Promise.allSettled([released]);
    await released.catch((error: unknown) => {
      throw storageError(error, 'closing the catalog of the bucket');
    });
  }
}

/**
 * Converts an error of a read. LevelDB reports a missing or truncated file as an I/O error, but only a new database
 * repairs that, so it becomes Fault `corrupt`.
 */
function readingError(error: unknown): Error {
  const fault = storageError(error, 'reading the catalog of the bucket');
  const isDamage = fault instanceof Fault && fault.code === 'diskFailed' && LOST_FILE.test(fault.message);
  return isDamage ? new Fault('corrupt', fault.message, { cause: error }) : fault;
}
