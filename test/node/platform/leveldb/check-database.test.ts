import { execFileSync } from 'node:child_process';
import { open as openFile, readdir, readFile, rename, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Database, openDatabase } from '../../../../node/platform/fs/database.ts';
import { ALL_TABLES, checkBeforeOpening } from '../../../../node/platform/leveldb/check-database.ts';
import { DatabaseWatch, WATCH_LIMITS } from '../../../../node/platform/leveldb/database-watch.ts';
import { damagedBlocks } from '../../../../node/platform/leveldb/table-file.ts';
import { flipInTable } from '../../../support/file-damage.ts';
import { memoryFolder } from '../../server/storage/temp-folder.ts';

const CORRUPT = { code: 'corrupt' };
const NO_TABLES = { ranges: [], bytes: 0 };

async function open(folder: string, compression: 'snappy' | 'none' = 'none'): Promise<Database<string>> {
  const database = await openDatabase<string>(folder, {
    keys: 'utf8',
    compression,
    writeBufferBytes: 1e7,
    cacheBytes: 0,
  });
  onTestFinished(() => database.close());
  return database;
}

/** Writes one table for each key. */
async function addTables(database: Database<string>, ...keys: string[]): Promise<void> {
  for (const key of keys) {
    await database.put(key, Buffer.from(`value of ${key}`));
    await database.compactRange('', '');
  }
}

async function filesOf(folder: string, part: string): Promise<string[]> {
  return (await readdir(folder)).filter((name) => name.includes(part)).map((name) => join(folder, name));
}

test('every flipped bit of a compressed table is noticed, except in the padding of its footer', async () => {
  const folder = await memoryFolder();
  const database = await open(folder, 'snappy');
  for (let row = 0; row < 60; row++) await database.put(`${'long key '.repeat(9)}${row}`, Buffer.alloc(1500, row));
  await addTables(database, 'z');
  const [path = ''] = await filesOf(folder, '.ldb');
  const table = await readFile(path);
  expect(damagedBlocks(table)).toEqual([]);
  const unnoticed = [...table.keys()].filter((at) => {
    const flipped = Buffer.from(table);
    flipped[at]! ^= 1 << (at % 8);
    return damagedBlocks(flipped).length === 0;
  });
  expect(unnoticed.filter((at) => table[at] !== 0 || at < table.length - 48)).toEqual([]);
});

describe('before a database is opened', () => {
  async function closedWith(...keys: string[]): Promise<string> {
    const folder = await memoryFolder();
    const database = await open(folder);
    await addTables(database, ...keys);
    await database.close();
    return folder;
  }

  test('the tables of the given ranges are verified, and the others only within the limit', async () => {
    const folder = await closedWith('a', 'm', 'z');
    await flipInTable(folder, 'value of m');
    await checkBeforeOpening(folder, { ranges: [{ gte: 'a', lt: 'm' }, { gte: 'n' }], bytes: 0 });
    await expect(checkBeforeOpening(folder, { ranges: [{ gte: 'm' }], bytes: 0 })).rejects.toMatchObject(CORRUPT);
    await expect(checkBeforeOpening(folder, ALL_TABLES)).rejects.toMatchObject(CORRUPT);
  });

  test('an unfinished table of a crash is ignored', async () => {
    const folder = await closedWith('a');
    await writeFile(join(folder, '000099.ldb'), 'the beginning of a table');
    await expect(checkBeforeOpening(folder, ALL_TABLES)).resolves.toBeUndefined();
  });

  test('a manifest that has lost its last table is refused', async () => {
    const folder = await closedWith('a', 'b');
    const [manifest = ''] = await filesOf(folder, 'MANIFEST');
    await truncate(manifest, (await stat(manifest)).size - 1);
    await expect(checkBeforeOpening(folder, NO_TABLES)).rejects.toMatchObject(CORRUPT);
  });

  test('tables without the file CURRENT are refused, because LevelDB would delete them', async () => {
    const folder = await closedWith('a');
    await rm(join(folder, 'CURRENT'));
    await expect(checkBeforeOpening(folder, NO_TABLES)).rejects.toMatchObject(CORRUPT);
  });

  test('a CURRENT that names a missing manifest is refused', async () => {
    const folder = await closedWith('a');
    await writeFile(join(folder, 'CURRENT'), 'MANIFEST-000099\n');
    await expect(checkBeforeOpening(folder, NO_TABLES)).rejects.toMatchObject(CORRUPT);
  });

  test('damage is found that was not verified at the last opening, and was then compacted', async () => {
    const folder = await closedWith('a');
    await flipInTable(folder, 'value of a');
    await checkBeforeOpening(folder, NO_TABLES);
    const database = await open(folder);
    await compactAround(database);
    await database.close();
    await expect(checkBeforeOpening(folder, NO_TABLES)).rejects.toThrow(/\.held has a wrong checksum/);
  });
});

async function compactAround(database: Database<string>): Promise<void> {
  await database.batch(['0', 'zz'].map((key) => ({ type: 'put', key, value: Buffer.of(1) })));
  await database.compactRange('', '~');
}

describe('a watch', () => {
  async function watched(keys: readonly string[], limits: Partial<typeof WATCH_LIMITS> = {}) {
    const folder = await memoryFolder();
    const database = await open(folder);
    await addTables(database, ...keys);
    const faults: string[] = [];
    const watch = new DatabaseWatch(folder, ({ message }) => faults.push(message), {
      ...WATCH_LIMITS,
      stepMs: 1e9,
      ...limits,
    });
    onTestFinished(() => watch.stop());
    return { folder, database, watch, faults };
  }

  test('reaches the oldest table in steps, and makes the next opening verify everything', async () => {
    const { folder, database, watch, faults } = await watched(['a', 'm', 'z'], { stepBytes: 1 });
    await flipInTable(folder, 'value of a');
    await watch.step();
    await watch.step();
    expect(faults).toEqual([]);
    await watch.step();
    expect(faults).toEqual([expect.stringContaining('.ldb has a wrong checksum')]);
    await database.close();
    await expect(checkBeforeOpening(folder, NO_TABLES)).rejects.toMatchObject(CORRUPT);
  });

  test('finds damage between two passes that a compaction has given a new checksum', async () => {
    const { folder, database, watch, faults } = await watched(['a']);
    await watch.step();
    await flipInTable(folder, 'value of a');
    await compactAround(database);
    await watch.step();
    expect(faults).toEqual([expect.stringContaining('.held has a wrong checksum')]);
  });

  test('frees intact tables after their compaction', async () => {
    const { folder, database, watch, faults } = await watched(['a', 'm']);
    await watch.step();
    await compactAround(database);
    await watch.step();
    const tables = (await filesOf(folder, '.ldb')).filter((name) => name.endsWith('.ldb'));
    expect(await filesOf(folder, '.held')).toEqual(tables.map((name) => `${name}.held`));
    expect(faults).toEqual([]);
  });

  test('finds no damage in a database that is opened again while its manifest is read', async () => {
    const { folder, database, watch, faults } = await watched(['a']);
    const pointer = join(folder, 'CURRENT');
    const earlier = await readFile(pointer);
    await database.close();
    await database.open();
    // A named pipe gives the first reader the earlier content, and is replaced before that read ends.
    await rename(pointer, `${pointer}.next`);
    execFileSync('mkfifo', [pointer]);
    const step = watch.step();
    const pipe = await openFile(pointer, 'w');
    await rename(`${pointer}.next`, pointer);
    await pipe.write(earlier);
    await pipe.close();
    await step;
    expect(faults).toEqual([]);
  });

  test('verifies a large database on another thread', async () => {
    const { folder, watch } = await watched(['a'], { threadBytes: 0 });
    await flipInTable(folder, 'value of a');
    await expect(watch.checkAll()).rejects.toMatchObject(CORRUPT);
  });
});
