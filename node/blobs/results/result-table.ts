import { KeyedLock } from '../../../src/async/keyed-lock.ts';
import { Fault } from '../../../src/base/errors.ts';
import { type Database, openDatabase } from '../../platform/fs/database.ts';

export interface ResultTableOptions {
  /** Maximum number of results; the least recently used ones are dropped first. */
  readonly max: number;
  /** The most that all results may have together. */
  readonly maxBytes: number;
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
  readonly #totals = { count: 0, bytes: 0 };
  /** Each result is read and changed by one call at a time, so that the totals stay right. */
  readonly #locks = new KeyedLock<string>((key) => key);
  #dropping: Promise<void> | null = null;

  /** @throws Fault `diskFull`, `diskFailed` */
  static async open(location: string, options: ResultTableOptions): Promise<ResultTable> {
    const database = await openDatabase<Uint8Array>(location, OPTIONS);
    const table = new ResultTable(database, options);
    for await (const value of database.values(ALL_RESULTS)) table.#count(1, value.length - HEAD_BYTES);
    return table;
  }

  private constructor(database: Database<Uint8Array>, options: ResultTableOptions) {
    this.#database = database;
    this.#options = options;
  }

  /** @param key 64 hexadecimal digits @returns null when there is no result */
  async get(key: string): Promise<Uint8Array | null> {
    return await this.#locks.run(key, async () => {
      const row = this.#read(key);
      if (row === null) return null;
      const now = this.#options.now();
      if (now - row.lastUse >= this.#options.touchEveryMs) await this.#write(key, row.bytes, now, row.lastUse);
      return row.bytes;
    });
  }

  /** Replaces an earlier result. */
  async put(key: string, bytes: Uint8Array): Promise<void> {
    await this.#locks.run(key, async () => {
      const before = this.#read(key);
      await this.#write(key, bytes, this.#options.now(), before?.lastUse ?? null);
      this.#count(before === null ? 1 : 0, bytes.length - (before?.bytes.length ?? 0));
    });
    if (this.#isOver()) await (this.#dropping ??= this.#dropOldest().finally(() => (this.#dropping = null)));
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

  #count(results: number, bytes: number): void {
    this.#totals.count += results;
    this.#totals.bytes += bytes;
  }

  #isOver(): boolean {
    return this.#totals.count > this.#options.max || this.#totals.bytes > this.#options.maxBytes;
  }

  async #dropOldest(): Promise<void> {
    do {
      const limit = Math.ceil(Math.min(this.#totals.count, this.#options.max) * DROPPED_PART);
      const uses = await this.#database.keys({ ...ALL_USES, limit }).all();
      if (uses.length === 0) return;
      const keys = new Set(uses.map((use) => Buffer.from(use.subarray(HEAD_BYTES)).toString('hex')));
      await this.#locks.runAll([...keys], () => this.#drop(keys, uses));
    } while (this.#isOver());
  }

  async #drop(keys: ReadonlySet<string>, uses: readonly Uint8Array[]): Promise<void> {
    const sizes = [...keys].flatMap((key) => this.#database.getSync(resultKey(key))?.length ?? []);
    await this.#database.batch([...uses, ...keys.values().map(resultKey)].map((key) => ({ type: 'del', key })));
    for (const size of sizes) this.#count(-1, HEAD_BYTES - size);
  }
}

const ALL_RESULTS = { gte: Buffer.of(LETTERS.result), lt: Buffer.of(LETTERS.result + 1) };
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
