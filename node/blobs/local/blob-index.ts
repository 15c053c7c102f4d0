import { randomBytes } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Batcher } from '../../../src/async/batcher.ts';
import type { Fault } from '../../../src/base/errors.ts';
import type { BlobName, DigestFunction } from '../../../src/content/cas/digest.ts';
import { type Database, openDatabase } from '../../platform/fs/database.ts';
import { storageError } from '../../platform/fs/storage-error.ts';
import { buildCacheAccount } from './stored-keeping.ts';
import {
  blobKey,
  type BlobRow,
  bytesKey,
  decodeTotals,
  encodeTotals,
  hashPrefixKey,
  keyAfterPrefix,
  INDEX_KEY_PREFIXES,
  noteKey,
  readName,
  readRow,
  readUseKey,
  rowBytes,
  type IndexTotals,
  useKey,
  usesAt,
} from './index-format.ts';
import { INDEX_OPTIONS, openIndexDatabase } from './open-index-database.ts';
import { type IndexOperation, type PackChange, type PackRecord, PackRecords } from './pack-records.ts';

export interface IndexedBlob extends BlobRow {
  readonly name: BlobName;
}

export interface BlobUse extends Pick<IndexedBlob, 'name' | 'lastUse'> {
  /** The account that the blob is charged to (see `stored-keeping.ts`), or null if it is unknown. */
  readonly account: string | null;
}

export interface UsedBlob extends IndexedBlob, BlobUse {}

/** A request for one page of the blobs in the order of their last use. */
export interface UseQuery {
  /** The number of blobs that are examined. */
  readonly limit: number;
  /** The `last` of the previous page, or null to begin at `from`. */
  readonly after: Pick<BlobUse, 'name' | 'lastUse'> | null;
  /** The earliest last use. Default: 0. */
  readonly from?: number;
  /** Selects blobs before their rows are read. Default: all. */
  readonly where?: (use: BlobUse) => boolean;
}

export interface UsePage {
  readonly blobs: readonly UsedBlob[];
  /** The last blob that was examined; null if no more follow. */
  readonly last: BlobUse | null;
}

/** A new or changed row. `bytes` are those of a new inline blob. */
export interface RowChange {
  readonly name: BlobName;
  readonly row: BlobRow;
  /** The current row, as `BlobIndex.row` or `BlobIndex.rows` returned it. */
  readonly before: BlobRow | null;
  readonly bytes?: Uint8Array;
}

interface SetOptions {
  /**
   * The project or account that the blobs are charged to. A row keeps its account if this is absent, or if its
   * `lastUse` does not change.
   */
  readonly project?: string | undefined;
  /** Whether to wait until the change is durable. */
  readonly sync: boolean;
  /** The record of a new pack, which is written before the rows are counted in it. */
  readonly created?: PackRecord & { readonly pack: number };
}

interface Change {
  readonly operations: readonly IndexOperation[];
  readonly added: IndexTotals;
  readonly sync: boolean;
  readonly packs: readonly PackChange[];
}

const NOTHING = new Uint8Array(0);
const NO_BLOBS: IndexTotals = { blobs: 0, bytes: 0 };
/** Up to this many rows are read synchronously, which takes some microseconds each; more are read on other threads. */
const SYNC_READS_MAX = 64;

/**
 * The blobs on this node by name and by last use, and the bytes of small blobs. Rows of files can be rebuilt from the
 * folders, except for their last use, so they are not synced: after a crash, the folder check restores lost rows.
 * Changes are written in the order in which they are requested.
 */
export class BlobIndex {
  /**
   * The id of the store. It changes when the index is recreated, which shows other members that blobs stored here may
   * be gone.
   */
  readonly storeId: string;
  /** What was wrong with the index, if it was rebuilt when it was opened. */
  readonly damage: Fault | null;
  readonly #location: string;
  readonly #now: () => number;
  #database: Database<Uint8Array>;
  #totals: IndexTotals;
  #packs: PackRecords;
  /** Runs one write at a time, because each write stores the totals. The changes in one write share a sync. */
  readonly #writes = new Batcher<Change>((changes) => this.#write(changes), { gather: nextTurn });
  #addedBytes = 0;
  #broken = false;
  #isClosed = false;
  #reopening: Promise<void> | null = null;

  /**
   * Opens the index, and rebuilds it if it is damaged.
   * @param now milliseconds since the epoch
   * @throws Fault `diskFull`, `diskFailed`
   */
  static async open(location: string, now: () => number = Date.now): Promise<BlobIndex> {
    const { database, damage } = await openIndexDatabase(location, now);
    const stored = await database.get(noteKey('store'));
    const storeId = stored === undefined ? randomBytes(9).toString('base64url') : Buffer.from(stored).toString();
    if (stored === undefined) await database.put(noteKey('store'), Buffer.from(storeId));
    const totals = decodeTotals(await database.get(noteKey('totals')));
    const packs = await PackRecords.read(database);
    return new BlobIndex({ location, now, database, damage, storeId, totals, packs });
  }

  private constructor(opened: {
    readonly location: string;
    readonly now: () => number;
    readonly database: Database<Uint8Array>;
    readonly damage: Fault | null;
    readonly storeId: string;
    readonly totals: IndexTotals;
    readonly packs: PackRecords;
  }) {
    this.#location = opened.location;
    this.#now = opened.now;
    this.#database = opened.database;
    this.damage = opened.damage;
    this.storeId = opened.storeId;
    this.#totals = opened.totals;
    this.#packs = opened.packs;
  }

  get blobs(): number {
    return this.#totals.blobs;
  }

  get bytes(): number {
    return this.#totals.bytes;
  }

  /** The bytes of all blobs that were added since the index was opened. */
  get addedBytes(): number {
    return this.#addedBytes;
  }

  get packs(): ReadonlyMap<number, PackRecord> {
    return this.#packs.all;
  }

  /** The bytes of removed blobs that are still in packs. */
  get wastedBytes(): number {
    return this.#packs.wastedBytes;
  }

  /**
   * Returns the row of each blob, or null for a blob that is not in the index.
   * @throws Fault `diskFailed`, `corrupt`
   */
  async rows(names: readonly BlobName[]): Promise<(BlobRow | null)[]> {
    const keys = names.map(blobKey);
    const values = await this.#reading(() =>
      keys.length > SYNC_READS_MAX ? this.#database.getMany(keys) : keys.map((key) => this.#database.getSync(key)),
    );
    return values.map((value) => (value === undefined ? null : readRow(value)));
  }

  async row(name: BlobName): Promise<BlobRow | null> {
    const value = await this.#reading(() => this.#database.getSync(blobKey(name)));
    return value === undefined ? null : readRow(value);
  }

  /**
   * Returns the bytes of an inline blob, or null if the index has none.
   * @throws Fault `diskFailed`
   */
  async bytesOf(name: BlobName): Promise<Uint8Array<ArrayBuffer> | null> {
    const value = await this.#reading(() => this.#database.getSync(bytesKey(name)));
    return value === undefined ? null : new Uint8Array(value);
  }

  /**
   * Sets the row of a blob. The caller must serialise changes of the same blob.
   * @param before the current row, as the method `row` returned it
   * @param project the project or account that the blob is charged to: see `SetOptions`
   */
  async set(name: BlobName, row: BlobRow, before: BlobRow | null, project?: string): Promise<void> {
    await this.setAll([{ name, row, before }], { project, sync: false });
  }

  /** Sets several rows in a single write. The caller must serialise changes of the same blob. */
  async setAll(changes: readonly RowChange[], { project, sync, created }: SetOptions): Promise<void> {
    const operations: IndexOperation[] = [];
    const packs: PackChange[] = created === undefined ? [] : [[created.pack, created]];
    const added = { blobs: 0, bytes: 0 };
    const now = this.#now();
    const earlier = project === undefined && changes.some(isNewUse) ? await this.#accountsBefore(changes) : [];
    for (const [at, { name, row, before, bytes }] of changes.entries()) {
      operations.push({ type: 'put', key: blobKey(name), value: rowBytes(row) });
      if (before?.lastUse !== row.lastUse) {
        const owner = project ?? earlier[at] ?? undefined;
        const account = owner === undefined || row.lastUse > now ? owner : buildCacheAccount(owner);
        if (before !== null) operations.push({ type: 'del', key: useKey(name, before.lastUse) });
        operations.push(putUse(name, row, account));
      }
      if (bytes !== undefined) operations.push({ type: 'put', key: bytesKey(name), value: bytes });
      if (before?.packed?.pack !== row.packed?.pack) {
        if (before?.packed !== undefined) packs.push([before.packed.pack, -before.size]);
        if (row.packed !== undefined) packs.push([row.packed.pack, row.size]);
      }
      added.blobs += before === null ? 1 : 0;
      added.bytes += row.size - (before?.size ?? 0);
    }
    await this.#writes.add({ operations, added, sync, packs });
    this.#addedBytes += added.bytes;
  }

  async removePack(pack: number): Promise<void> {
    await this.#writes.add({ operations: [], added: NO_BLOBS, sync: false, packs: [[pack, null]] });
  }

  /** Adds a new blob together with its bytes. With `sync`, the call waits until they are durable. */
  async add(
    name: BlobName,
    bytes: Uint8Array,
    { lastUse, project, sync }: { lastUse: number; project?: string | undefined; sync: boolean },
  ): Promise<void> {
    const row = { size: bytes.length, lastUse, inline: true };
    await this.setAll([{ name, row, before: null, bytes }], { project, sync });
  }

  /** Makes an inline blob durable that was added without `sync`. */
  async sync(name: BlobName, row: BlobRow): Promise<void> {
    const value = await this.bytesOf(name);
    if (value === null) return;
    // The value must be written again: syncing a later write is not enough, since LevelDB may have closed the log file
    // that holds the first one.
    const account = await this.accountOf(name, row);
    await this.#change([...putRow(name, row, account), { type: 'put', key: bytesKey(name), value }], NO_BLOBS, true);
  }

  async remove(name: BlobName, row: BlobRow): Promise<void> {
    await this.#writes.add({
      operations: [
        { type: 'del', key: blobKey(name) },
        { type: 'del', key: useKey(name, row.lastUse) },
        ...(row.inline ? [{ type: 'del' as const, key: bytesKey(name) }] : []),
      ],
      added: { blobs: -1, bytes: -row.size },
      sync: false,
      packs: row.packed === undefined ? [] : [[row.packed.pack, -row.size]],
    });
  }

  /** Returns the account that a blob is charged to, if that is known. */
  async accountOf(name: BlobName, { lastUse }: Pick<BlobRow, 'lastUse'>): Promise<string | undefined> {
    return decodeAccount(await this.#reading(() => this.#database.getSync(useKey(name, lastUse)))) ?? undefined;
  }

  /** Returns a page of the blobs, the least recently used first. */
  async leastUsed({ limit, after, from = 0, where = () => true }: UseQuery): Promise<UsePage> {
    const start = after === null ? { gte: usesAt(from) } : { gt: useKey(after.name, after.lastUse) };
    const lt = Buffer.of(INDEX_KEY_PREFIXES.use + 1);
    const entries = await this.#reading(() => this.#database.iterator({ ...start, lt, limit }).all());
    const uses = entries.flatMap(([key, value]) => {
      const use = readUseKey(key);
      return use === null ? [] : [{ ...use, account: decodeAccount(value) }];
    });
    const selected = uses.filter(where);
    const rows = await this.rows(selected.map(({ name }) => name));
    // A blob that was used or removed meanwhile no longer belongs at this place.
    const blobs = selected.flatMap((use, at) => {
      const row = rows[at] ?? null;
      return row === null || row.lastUse > use.lastUse ? [] : [{ ...row, ...use }];
    });
    return { blobs, last: entries.length < limit ? null : (uses.at(-1) ?? null) };
  }

  /** Returns up to `limit` blobs in the order of their names, from the beginning if `after` is null. */
  async listAfter(after: BlobName | null, limit: number): Promise<readonly IndexedBlob[]> {
    const from = after === null ? { gte: Buffer.of(INDEX_KEY_PREFIXES.blob) } : { gt: blobKey(after) };
    return await this.#indexed({ ...from, lt: Buffer.of(INDEX_KEY_PREFIXES.blob + 1), limit });
  }

  /**
   * Returns the blobs whose hash starts with these digits.
   * @param digits an even number of hexadecimal digits
   */
  async listByPrefix(digestFunction: DigestFunction, digits: string): Promise<readonly IndexedBlob[]> {
    const prefix = hashPrefixKey(digestFunction, digits);
    return await this.#indexed({ gte: prefix, lt: keyAfterPrefix(prefix) });
  }

  /**
   * Returns the first blob whose hash comes after all those that start with these digits, or the very first blob if
   * `digits` is null.
   */
  async firstAfter(digestFunction: DigestFunction, digits: string | null): Promise<BlobName | null> {
    const ofFunction = hashPrefixKey(digestFunction, '');
    const from = digits === null ? ofFunction : keyAfterPrefix(hashPrefixKey(digestFunction, digits));
    const keys = await this.#reading(() =>
      this.#database.keys({ gte: from, lt: keyAfterPrefix(ofFunction), limit: 1 }).all(),
    );
    return keys[0] === undefined ? null : readName(keys[0].subarray(1));
  }

  async note(name: string): Promise<string | null> {
    const value = await this.#reading(() => this.#database.get(noteKey(name)));
    return value === undefined ? null : Buffer.from(value).toString();
  }

  async setNote(name: string, text: string, { sync = false } = {}): Promise<void> {
    const put: IndexOperation = { type: 'put', key: noteKey(name), value: Buffer.from(text) };
    await this.#change([put], NO_BLOBS, sync);
  }

  async close(): Promise<void> {
    await this.#writes.settled();
    this.#isClosed = true;
    // The call that began the reopening reports its failure.
    await this.#reopening?.catch(() => undefined);
    await this.#database.close();
  }

  async #accountsBefore(changes: readonly RowChange[]): Promise<readonly (string | null)[]> {
    return await this.#reading(() =>
      changes.map(({ name, before }) => before && decodeAccount(this.#database.getSync(useKey(name, before.lastUse)))),
    );
  }

  async #indexed(range: object): Promise<readonly IndexedBlob[]> {
    const entries = await this.#reading(() => this.#database.iterator(range).all());
    return entries.flatMap(([key, value]) => {
      const name = readName(key.subarray(1));
      return name === null ? [] : [{ name, ...readRow(value) }];
    });
  }

  async #reading<Result>(read: () => Result | Promise<Result>): Promise<Result> {
    try {
      if (this.#broken) await this.#reopen();
      return await read();
    } catch (error) {
      throw storageError(error, 'reading the blob index');
    }
  }

  async #change(operations: readonly IndexOperation[], added: IndexTotals, sync = false): Promise<void> {
    await this.#writes.add({ operations, added, sync, packs: [] });
  }

  async #write(changes: readonly Change[]): Promise<void> {
    try {
      if (this.#broken) await this.#reopen();
      const totals = changes.reduce(
        (sum, { added }) => ({ blobs: sum.blobs + added.blobs, bytes: sum.bytes + added.bytes }),
        this.#totals,
      );
      const counted: IndexOperation = { type: 'put', key: noteKey('totals'), value: encodeTotals(totals) };
      const packs = this.#packs.prepare(changes.flatMap((change) => change.packs));
      const operations = [...changes.flatMap((change) => change.operations), ...packs.operations, counted];
      await this.#database.batch(operations, { sync: changes.some((change) => change.sync) });
      this.#totals = totals;
      packs.written();
    } catch (error) {
      this.#broken = true;
      throw storageError(error, 'writing the blob index');
    }
  }

  /** Opens the database again, because LevelDB accepts no more writes after a failed one, such as on a full disk. */
  async #reopen(): Promise<void> {
    // A write that arrives after `close` fails too, but must not open the database again.
    if (this.#isClosed) return;
    await (this.#reopening ??= this.#closeAndOpen().finally(() => (this.#reopening = null)));
  }

  async #closeAndOpen(): Promise<void> {
    await this.#database.close();
    this.#database = await openDatabase<Uint8Array>(this.#location, INDEX_OPTIONS);
    // The failed write may have reached the disk.
    this.#totals = decodeTotals(await this.#database.get(noteKey('totals')));
    this.#packs = await PackRecords.read(this.#database);
    this.#broken = false;
  }
}

function isNewUse({ row, before }: RowChange): boolean {
  return before !== null && before.lastUse !== row.lastUse;
}

function putRow(name: BlobName, row: BlobRow, account: string | undefined): IndexOperation[] {
  return [{ type: 'put', key: blobKey(name), value: rowBytes(row) }, putUse(name, row, account)];
}

function putUse(name: BlobName, { lastUse }: BlobRow, account: string | undefined): IndexOperation {
  return { type: 'put', key: useKey(name, lastUse), value: account === undefined ? NOTHING : Buffer.from(account) };
}

function decodeAccount(value: Uint8Array | undefined): string | null {
  return value === undefined || value.length === 0 ? null : Buffer.from(value).toString();
}
