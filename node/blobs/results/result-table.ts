import { Fault } from '../../../src/base/errors.ts';
import { type Database, openDatabase } from '../../platform/fs/database.ts';

export interface ResultTableOptions {
  /** Maximum number of results; the least recently used ones are dropped first. */
  readonly max: number;
  /** A use is recorded only when the last recorded use is at least this old. */
  readonly touchEveryMs: number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

const OPTIONS = {
  keys: 'view',
  compression: 'none',
  writeBufferBytes: 4 * 1024 * 1024,
  cacheBytes: 8 * 1024 * 1024,
} as const;
const VERSION = 1;
const HEAD_BYTES = 1 + 8;
const LETTERS = { result: 0x72, use: 0x75 } as const;
/** When there are too many results, this fraction of the maximum is dropped. */
const DROPPED_PART = 1 / 64;

/**
 * The action results on this node: short byte strings under keys of 32 bytes. It is a cache, so nothing is synced, and
 * an unreadable result counts as missing (docs/adr/0032-actions.md).
 */
export class ResultTable {
  readonly #database: Database<Uint8Array>;
  readonly #options: ResultTableOptions;
  #count: number;

  /** @throws Fault `diskFull`, `diskFailed` */
  static async open(location: string, options: ResultTableOptions): Promise<ResultTable> {
    const database = await openDatabase<Uint8Array>(location, OPTIONS);
    let count = 0;
    for await (const _ of database.keys(ALL_USES)) count += 1;
    return new ResultTable(database, options, count);
  }

  private constructor(database: Database<Uint8Array>, options: ResultTableOptions, count: number) {
    this.#database = database;
    this.#options = options;
    this.#count = count;
  }

  /** @param key 64 hexadecimal digits @returns null when there is no result */
  async get(key: string): Promise<Uint8Array | null> {
    const row = this.#read(key);
    if (row === null) return null;
    const now = this.#options.now();
    if (now - row.lastUse >= this.#options.touchEveryMs) await this.#write(key, row.bytes, now, row.lastUse);
    return row.bytes;
  }

  /** Replaces an earlier result. */
  async put(key: string, bytes: Uint8Array): Promise<void> {
    const before = this.#read(key);
    await this.#write(key, bytes, this.#options.now(), before?.lastUse ?? null);
    if (before === null) this.#count += 1;
    if (this.#count > this.#options.max) await this.#dropOldest();
  }

  async close(): Promise<void> {
    await this.#database.close();
  }

  #read(key: string): { readonly lastUse: number; readonly bytes: Uint8Array } | null {
    const value = this.#database.getSync(resultKey(key));
    if (value === undefined) return null;
    if (value[0] !== VERSION || value.length < HEAD_BYTES) throw new Fault('corrupt', 'a result cannot be read');
    return { lastUse: timeIn(value), bytes: value.subarray(HEAD_BYTES) };
  }

  async #write(key: string, bytes: Uint8Array, lastUse: number, before: number | null): Promise<void> {
    const head = Buffer.alloc(HEAD_BYTES, VERSION);
    head.writeBigUInt64BE(BigInt(lastUse), 1);
    await this.#database.batch([
      ...(before === null ? [] : [{ type: 'del' as const, key: useKey(key, before) }]),
      { type: 'put', key: resultKey(key), value: Buffer.concat([head, bytes]) },
      { type: 'put', key: useKey(key, lastUse), value: new Uint8Array(0) },
    ]);
  }

  async #dropOldest(): Promise<void> {
    const limit = Math.ceil(this.#options.max * DROPPED_PART);
    const keys = await this.#database.keys({ ...ALL_USES, limit }).all();
    this.#count -= keys.length;
    await this.#database.batch(
      keys.flatMap((use) => [
        { type: 'del' as const, key: use },
        { type: 'del' as const, key: Buffer.concat([Buffer.of(LETTERS.result), use.subarray(HEAD_BYTES)]) },
      ]),
    );
  }
}

const ALL_USES = { gte: Buffer.of(LETTERS.use), lt: Buffer.of(LETTERS.use + 1) };

function resultKey(key: string): Buffer {
  return Buffer.concat([Buffer.of(LETTERS.result), Buffer.from(key, 'hex')]);
}

function useKey(key: string, lastUse: number): Buffer {
  const head = Buffer.alloc(HEAD_BYTES, LETTERS.use);
  head.writeBigUInt64BE(BigInt(lastUse), 1);
  return Buffer.concat([head, Buffer.from(key, 'hex')]);
}

function timeIn(value: Uint8Array): number {
  return Number(new DataView(value.buffer, value.byteOffset, value.byteLength).getBigUint64(1));
}
