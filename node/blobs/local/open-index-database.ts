import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Fault } from '../../../src/base/errors.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import { type Database, openDatabase } from '../../platform/fs/database.ts';
import { writeDurably } from '../../platform/fs/files.ts';
import { storageError } from '../../platform/fs/storage-error.ts';
import { checkBeforeOpening, OPENING_BYTES, SUSPECT_FILE } from '../../platform/leveldb/check-database.ts';
import { logNames, readLogFile } from '../../platform/leveldb/log-file.ts';
import { salvageDatabase } from '../../platform/leveldb/salvage-database.ts';
import { areIntact } from '../bytes/blob-hash.ts';
import {
  blobKey,
  type BlobRow,
  bytesKey,
  encodeTotals,
  INDEX_KEY_PREFIXES,
  noteKey,
  readName,
  readRow,
  rowBytes,
  type IndexTotals,
  useKey,
} from './index-format.ts';
import { PACK_RECORDS } from './pack-records.ts';

type IndexDatabase = Database<Uint8Array>;

export const INDEX_OPTIONS = {
  keys: 'view',
  compression: 'none',
  // Every compaction writes inline blobs again; a large buffer makes compactions rarer.
  writeBufferBytes: 16 * 1024 * 1024,
  cacheBytes: 16 * 1024 * 1024,
} as const;

/**
 * A marker file that exists during a rebuild. A half-rebuilt database looks intact, so this file makes the next start
 * repeat the rebuild.
 */
const REBUILDING = 'REBUILDING';
const BAD_SECTOR = /(Input\/output|I\/O) error/i;
const FIRST_KEY = Buffer.of(0);
const LAST_KEY = Buffer.of(0xff);

export interface OpenedIndex {
  readonly database: IndexDatabase;
  /** What was wrong with an index that had to be rebuilt. */
  readonly damage: Fault | null;
}

/**
 * Opens the database of the blob index. A damaged database is rebuilt from its intact rows, and loses its store id. The
 * folder check then adds the files and packs that it lacks.
 * @param now milliseconds since the epoch
 * @throws Fault `diskFull`, `diskFailed`; Rejection `conflict`
 */
export async function openIndexDatabase(location: string, now: () => number): Promise<OpenedIndex> {
  try {
    await expectIntact(location);
    return { database: await openDatabase<Uint8Array>(location, INDEX_OPTIONS), damage: null };
  } catch (error) {
    const damage = storageError(error, 'opening the blob index');
    if (!isAboutData(damage)) throw damage;
    return { database: (await openRebuilt(location, now)) ?? (await openEmpty(location)), damage };
  }
}

/**
 * Returns whether the error shows that the index is damaged. A lack of space, memory or file descriptors does not, but
 * a bad sector does.
 */
function isAboutData(error: unknown): error is Fault {
  return error instanceof Fault && (error.causedBy !== 'machine' || BAD_SECTOR.test(error.message));
}

async function expectIntact(location: string): Promise<void> {
  if (existsSync(join(location, REBUILDING))) throw new Fault('corrupt', `the rebuild of ${location} was interrupted`);
  await checkBeforeOpening(location, { ranges: [], bytes: OPENING_BYTES });
  // The log files are checked here, because LevelDB would silently skip damaged records, which may hold blobs that
  // other members count on.
  for (const name of await logNames(location)) {
    const log = join(location, name);
    if (readLogFile(await readFile(log)).rest === 'damaged') throw new Fault('corrupt', `${log} has a wrong checksum`);
  }
}

/** Rebuilds the index from what can be salvaged. Returns null if nothing can be recovered. */
async function openRebuilt(location: string, now: () => number): Promise<IndexDatabase | null> {
  let database: IndexDatabase | null = null;
  try {
    await writeDurably(join(location, REBUILDING), '', 0o600);
    await salvageDatabase(location);
    database = await openDatabase<Uint8Array>(location, INDEX_OPTIONS);
    // The salvaged tables have lost their order, so a look-up could find an earlier value before this compaction.
    await database.compactRange(FIRST_KEY, LAST_KEY);
    await restoreInlineRows(database, now());
    const totals = await completeRows(database);
    // The folder check counts the packs again.
    await database.clear(PACK_RECORDS);
    await database.del(noteKey('store'));
    await database.put(noteKey('totals'), encodeTotals(totals), { sync: true });
    for (const mark of [SUSPECT_FILE, REBUILDING]) await rm(join(location, mark), { force: true });
    return database;
  } catch (error) {
    await database?.close();
    const failure = storageError(error, 'rebuilding the blob index');
    if (isAboutData(failure)) return null;
    throw failure;
  }
}

async function openEmpty(location: string): Promise<IndexDatabase> {
  await rm(location, { recursive: true, force: true });
  return await openDatabase<Uint8Array>(location, INDEX_OPTIONS);
}

/** Gives a row to each inline blob that matches its hash, and removes the others. */
async function restoreInlineRows(database: IndexDatabase, now: number): Promise<void> {
  for await (const [key, bytes] of database.iterator(rangeOf(INDEX_KEY_PREFIXES.bytes))) {
    const name = readName(key.subarray(1));
    const [isIntact = false] = name === null ? [] : await areIntact([{ name, bytes }]);
    if (name === null || !isIntact) {
      await database.del(key);
      continue;
    }
    const row = rowOrNull(database.getSync(blobKey(name)));
    if (row?.size === bytes.length) continue;
    await database.put(blobKey(name), rowBytes({ size: bytes.length, lastUse: now, inline: true }));
  }
}

/** Removes the rows that lead to no bytes, and gives each of the others its place in the order of use. */
async function completeRows(database: IndexDatabase): Promise<IndexTotals> {
  const totals = { blobs: 0, bytes: 0 };
  for await (const [key, value] of database.iterator(rangeOf(INDEX_KEY_PREFIXES.blob))) {
    const name = readName(key.subarray(1));
    const row = rowOrNull(value);
    if (name === null || row === null || lacksBytes(database, name, row)) {
      await database.del(key);
      continue;
    }
    const use = useKey(name, row.lastUse);
    if (database.getSync(use) === undefined) await database.put(use, new Uint8Array(0));
    totals.blobs += 1;
    totals.bytes += row.size;
  }
  return totals;
}

function lacksBytes(database: IndexDatabase, name: BlobName, row: BlobRow): boolean {
  return row.inline && database.getSync(bytesKey(name)) === undefined;
}

function rowOrNull(value: Uint8Array | undefined): BlobRow | null {
  try {
    return value === undefined ? null : readRow(value);
  } catch {
    // A row that cannot be read is damaged, and the rebuild treats it as absent.
    return null;
  }
}

function rangeOf(letter: number): { readonly gte: Uint8Array; readonly lt: Uint8Array } {
  return { gte: Buffer.of(letter), lt: Buffer.of(letter + 1) };
}
