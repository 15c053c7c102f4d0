import { rm } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { Fault } from '../../../src/base/errors.ts';
import { type Database, openDatabase } from '../../platform/fs/database.ts';
import { ALL_TABLES, checkBeforeOpening, isCorrupt } from '../../platform/leveldb/check-database.ts';
import { DatabaseWatch } from '../../platform/leveldb/database-watch.ts';

export interface ResultDatabaseOptions {
  /** Maximum number of results; the least recently used ones are dropped first. */
  readonly max: number;
  /** The maximum total size of all results. */
  readonly maxBytes: number;
  /** A use is recorded only when the last recorded use is at least this old. */
  readonly touchEveryMs: number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
  /** Returns a number that grows whenever the stored results may have been replaced elsewhere. Default: 0. */
  readonly doubts?: () => number;
  /** Returns whether the cluster has the feature `valueChecksums`. Default: false. */
  readonly hasChecksums?: () => boolean;
  /** Called when results are lost, because they could not be written or are damaged. */
  readonly onLost: (error: unknown) => void;
}

export interface FoundResult {
  readonly bytes: Uint8Array;
  /** Whether the result was stored after the database was opened, and after the last doubt. */
  readonly isConfirmed: boolean;
}

interface Row {
  readonly lastUse: number;
  readonly bytes: Uint8Array;
}

/** A change to the result of a key. A null row means that there is no result. */
interface Change {
  readonly key: string;
  readonly row: Row | null;
  readonly before: Row | null;
  /** Set if the write of the change has failed. */
  isLost?: true;
}

const OPTIONS = {
  keys: 'view',
  compression: 'none',
  writeBufferBytes: 4 * 1024 * 1024,
  cacheBytes: 8 * 1024 * 1024,
} as const;
const VERSIONS = { plain: 1, checked: 2 } as const;
/** The size of a version or a letter followed by a time. */
const HEAD_BYTES = 1 + 8;
const CHECKSUM_BYTES = 4;
const LETTERS = { result: 0x72, use: 0x75 } as const;
/** When there are too many results, this fraction of the maximum is dropped. */
const DROPPED_PART = 1 / 64;
/** Above this fraction of a maximum, results may have been dropped. */
const NEARLY_FULL_PART = 1 / 2;
/** The checksum does not cover the time of use. A time beyond this one, in the year 10889, is damaged. */
const TIME_MAX = 2 ** 48;
/** Changes are written together after this time, or once they have this many bytes. */
const GATHERED = { ms: 100, bytes: 1024 * 1024 } as const;

/**
 * The action results on this node: short byte strings under keys of 32 bytes. It is a cache, so new results are
 * written shortly after they are accepted and are not synced, a damaged result counts as missing, and a damaged
 * database is discarded (docs/internals/formats.md#the-action-cache).
 *
 * The time of a result's last use also shows whether it is confirmed. A doubt raises `#confirmedFrom` above every time
 * in the database, and the database's clock never returns an earlier one. So a doubt writes nothing, and a wrong wall
 * clock confirms nothing.
 */
export class ResultDatabase {
  #database: Database<Uint8Array>;
  #watch: DatabaseWatch;
  /** The replacement of a damaged database. Until it has succeeded, no result is returned or stored. */
  #discarding: Promise<void> | null = null;
  readonly #options: ResultDatabaseOptions;
  readonly #totals = { count: 0, bytes: 0 };
  /** The last change of each key that the database does not have yet. */
  readonly #unwritten = new Map<string, Change>();
  readonly #gathered: Change[] = [];
  /** The total size of the changes that are gathered or being written. */
  #gatheredBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  #written: Promise<void> = Promise.resolve();
  #dropping: Promise<void> | null = null;
  #latestUse = 0;
  #confirmedFrom = 0;
  /** How far the clock of the database is ahead of the wall clock. */
  #aheadMs = 0;
  #doubts = 0;

  /**
   * Opens the table, and discards its database if that is damaged.
   * @throws Fault `diskFull`, `diskFailed`
   */
  static async open(location: string, options: ResultDatabaseOptions): Promise<ResultDatabase> {
    const database = await openIntact(location).catch((error: unknown) => {
      if (!isCorrupt(error)) throw error;
      options.onLost(error);
      return openEmpty(location);
    });
    const table = new ResultDatabase(database, options);
    for await (const value of database.values(ALL_RESULTS)) {
      table.#count(1, resultIn(value).length);
      if (hasTime(value)) table.#latestUse = Math.max(table.#latestUse, timeIn(value));
    }
    table.#doubtAll();
    return table;
  }

  private constructor(database: Database<Uint8Array>, options: ResultDatabaseOptions) {
    this.#database = database;
    this.#options = options;
    this.#watch = this.#startWatch();
  }

  /** Whether results may have been dropped to make room. */
  get isNearlyFull(): boolean {
    const { max, maxBytes } = this.#options;
    return this.#totals.count > max * NEARLY_FULL_PART || this.#totals.bytes > maxBytes * NEARLY_FULL_PART;
  }

  /** Returns the result of a key of 64 hexadecimal digits, or null. Only a confirmed result counts as used. */
  find(key: string): FoundResult | null {
    const row = this.#discarding === null ? this.#read(key) : null;
    if (row === null) return null;
    const now = this.#now();
    const isConfirmed = row.lastUse >= this.#confirmedFrom;
    if (isConfirmed && now - row.lastUse >= this.#options.touchEveryMs)
      this.#change(key, { ...row, lastUse: now }, row);
    return { bytes: row.bytes, isConfirmed };
  }

  /**
   * Stores a result. If it replaces a different one, it is synced, so that a crash cannot bring that one back.
   * @throws Fault `diskFailed` if the earlier result remains
   */
  async put(key: string, bytes: Uint8Array): Promise<void> {
    if (this.#discarding !== null) return;
    const before = this.#read(key);
    // The bytes are copied, because they may be a view of a large buffer, or of a buffer that is reused.
    const change = this.#change(key, { lastUse: this.#now(), bytes: new Uint8Array(bytes) }, before);
    if (isReplacement(change) && !this.#isOnlyGathered(key)) await this.#writeReplacement(change);
    if (this.#gatheredBytes >= GATHERED.bytes) await this.#written;
    if (this.#discarding !== null || !this.#isOverLimit()) return;
    await (this.#dropping ??= this.#dropOldest().finally(() => (this.#dropping = null)));
  }

  /** Verifies the database at once, and discards it if it is damaged. */
  async check(): Promise<void> {
    await this.#watch.checkAll().catch(() => this.#discarding);
  }

  async close(): Promise<void> {
    await this.#discarding;
    await this.#watch.stop();
    await this.#flush();
    await this.#database.close();
  }

  /** Follows the doubts, and returns the time of the database, at which a result counts as confirmed. */
  #now(): number {
    const doubts = this.#options.doubts?.() ?? 0;
    if (doubts !== this.#doubts) this.#doubtAll();
    this.#doubts = doubts;
    const wallTime = this.#options.now();
    this.#aheadMs = Math.max(this.#aheadMs, this.#confirmedFrom - wallTime);
    return wallTime + this.#aheadMs;
  }

  #doubtAll(): void {
    this.#confirmedFrom = this.#latestUse + 1;
  }

  /** Whether the disk has no result of this key yet, so that a crash would lose the earlier result too. */
  #isOnlyGathered(key: string): boolean {
    return this.#gathered.find((change) => change.key === key)?.before === null;
  }

  async #writeReplacement(change: Change): Promise<void> {
    await this.#flush();
    if (change.isLost) throw new Fault('diskFailed', `the result ${change.key} could not be replaced`);
  }

  #startWatch(): DatabaseWatch {
    return new DatabaseWatch(this.#database.location, (fault) => {
      this.#options.onLost(fault);
      this.#discarding = this.#discard().catch(this.#options.onLost);
    });
  }

  async #discard(): Promise<void> {
    // The put that began the dropping reports its failure.
    await this.#dropping?.catch(() => undefined);
    await this.#flush();
    await this.#database.close();
    this.#database = await openEmpty(this.#database.location);
    this.#count(-this.#totals.count, -this.#totals.bytes);
    this.#watch = this.#startWatch();
    this.#discarding = null;
  }

  #read(key: string): Row | null {
    const unwritten = this.#unwritten.get(key);
    if (unwritten !== undefined) return unwritten.row;
    const value = this.#database.getSync(resultKey(key));
    if (value === undefined) return null;
    if (isIntact(key, value)) return { lastUse: timeIn(value), bytes: resultIn(value) };
    this.#options.onLost(new Fault('corrupt', `the result ${key} is damaged`));
    this.#drop(key);
    return null;
  }

  #change(key: string, row: Row | null, before: Row | null): Change {
    const change = { key, row, before };
    this.#latestUse = Math.max(this.#latestUse, row?.lastUse ?? 0);
    this.#unwritten.set(key, change);
    this.#gathered.push(change);
    this.#replaceInTotals(before, row);
    this.#gatheredBytes += row?.bytes.length ?? 0;
    if (this.#gatheredBytes >= GATHERED.bytes) void this.#flush();
    else this.#timer ??= setTimeout(() => void this.#flush(), GATHERED.ms);
    return change;
  }

  /** Writes the gathered changes. The promise never rejects. */
  #flush(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    return (this.#written = this.#written.then(() => this.#write(this.#gathered.splice(0))));
  }

  async #write(changes: readonly Change[]): Promise<void> {
    try {
      const version = this.#options.hasChecksums?.() === true ? VERSIONS.checked : VERSIONS.plain;
      const operations = changes.flatMap((change) => operationsOf(change, version));
      if (changes.length > 0) await this.#database.batch(operations, { sync: changes.some(isReplacement) });
    } catch (error) {
      for (const change of changes) {
        change.isLost = true;
        this.#replaceInTotals(change.row, change.before);
      }
      this.#options.onLost(error);
    }
    for (const change of changes) {
      this.#gatheredBytes -= change.row?.bytes.length ?? 0;
      if (this.#unwritten.get(change.key) === change) this.#unwritten.delete(change.key);
    }
  }

  #replaceInTotals(before: Row | null, row: Row | null): void {
    if (before !== null) this.#count(-1, -before.bytes.length);
    if (row !== null) this.#count(1, row.bytes.length);
  }

  #count(results: number, bytes: number): void {
    this.#totals.count += results;
    this.#totals.bytes += bytes;
  }

  #isOverLimit(): boolean {
    return this.#totals.count > this.#options.max || this.#totals.bytes > this.#options.maxBytes;
  }

  async #dropOldest(): Promise<void> {
    await this.#flush();
    do {
      const limit = Math.ceil(Math.min(this.#totals.count, this.#options.max) * DROPPED_PART);
      const uses = await this.#database.keys({ ...ALL_USES, limit }).all();
      if (uses.length === 0) return;
      for (const use of uses) this.#drop(Buffer.from(use.subarray(HEAD_BYTES)).toString('hex'));
      await this.#flush();
      // This also removes uses without a result, and throws while nothing can be written.
      await this.#database.batch(uses.map((key) => ({ type: 'del', key })));
    } while (this.#isOverLimit());
  }

  /** Drops a result, even if it cannot be read. A result that was just used or replaced stays. */
  #drop(key: string): void {
    const value = this.#unwritten.has(key) ? undefined : this.#database.getSync(resultKey(key));
    if (value === undefined) return;
    this.#change(key, null, { lastUse: 0, bytes: resultIn(value) });
  }
}

async function openIntact(location: string): Promise<Database<Uint8Array>> {
  await checkBeforeOpening(location, ALL_TABLES);
  return await openDatabase<Uint8Array>(location, OPTIONS);
}

async function openEmpty(location: string): Promise<Database<Uint8Array>> {
  await rm(location, { recursive: true, force: true });
  return await openDatabase<Uint8Array>(location, OPTIONS);
}

function isReplacement({ row, before }: Change): boolean {
  return row !== null && before !== null && Buffer.compare(row.bytes, before.bytes) !== 0;
}

function hasTime(value: Uint8Array): boolean {
  return value.length >= headBytesOf(value[0]) && timeIn(value) < TIME_MAX;
}

function headBytesOf(version: number | undefined): number {
  return version === VERSIONS.checked ? HEAD_BYTES + CHECKSUM_BYTES : HEAD_BYTES;
}

function resultIn(value: Uint8Array): Uint8Array {
  return value.subarray(headBytesOf(value[0]));
}

/** The checksum includes the key, so that a damaged key cannot lead to the result of another action. */
function checksumOf(key: string, result: Uint8Array): number {
  return crc32(result, crc32(key));
}

function isIntact(key: string, value: Uint8Array): boolean {
  const [version] = value;
  if (!hasTime(value)) return false;
  if (version !== VERSIONS.checked) return version === VERSIONS.plain;
  return new DataView(value.buffer, value.byteOffset).getUint32(HEAD_BYTES) === checksumOf(key, resultIn(value));
}

function operationsOf({ key, row, before }: Change, version: number) {
  if (row === null) return [{ type: 'del' as const, key: resultKey(key) }];
  const head = Buffer.alloc(headBytesOf(version), version);
  head.writeBigUInt64BE(BigInt(row.lastUse), 1);
  if (version === VERSIONS.checked) head.writeUInt32BE(checksumOf(key, row.bytes), HEAD_BYTES);
  return [
    ...(before === null ? [] : [{ type: 'del' as const, key: useKey(key, before.lastUse) }]),
    { type: 'put' as const, key: resultKey(key), value: Buffer.concat([head, row.bytes]) },
    { type: 'put' as const, key: useKey(key, row.lastUse), value: new Uint8Array(0) },
  ];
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
