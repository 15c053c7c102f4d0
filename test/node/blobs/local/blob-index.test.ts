import { writeFile, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Level } from 'level';
import { expect, onTestFinished, test, vi } from 'vitest';
import { BlobIndex } from '../../../../node/blobs/local/blob-index.ts';
import { blobKey, bytesKey, useKey } from '../../../../node/blobs/local/index-format.ts';
import { openDatabase } from '../../../../node/platform/fs/database.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';
import { nameOf, sample } from '../support.ts';

async function open(folder: string): Promise<BlobIndex> {
  const index = await BlobIndex.open(folder);
  onTestFinished(() => index.close().catch(() => {}));
  return index;
}

const names = Array.from({ length: 6 }, (_, at) => nameOf(sample(at, 10)));
const [a, b, c] = names as [(typeof names)[0], (typeof names)[0], (typeof names)[0]];

test('keeps rows, totals and the store id across a restart', async () => {
  const folder = await tempFolder();
  const index = await open(folder);
  await index.set(a, { size: 10, lastUse: 1000, inline: false }, null);
  await index.set(b, { size: 20, lastUse: 500, inline: false }, null);
  await index.set(b, { size: 20, lastUse: 2000, inline: false }, { size: 20, lastUse: 500, inline: false });
  await index.setNote('scrub', 'here');
  await index.close();
  const again = await open(folder);
  expect(again.storeId).toBe(index.storeId);
  expect(again.blobs).toBe(2);
  expect(again.bytes).toBe(30);
  expect(await again.rows([c, b, a])).toEqual([
    null,
    { size: 20, lastUse: 2000, inline: false },
    { size: 10, lastUse: 1000, inline: false },
  ]);
  expect(await again.note('scrub')).toBe('here');
});

test('lists blobs by last use and by name, from any position', async () => {
  const index = await open(await tempFolder());
  for (const [at, name] of names.entries())
    await index.set(name, { size: at, lastUse: 10 ** (6 - at), inline: false }, null);
  const first = await index.leastUsed({ limit: 2, after: null });
  expect(first.blobs.map(({ name }) => name)).toEqual([names[5], names[4]]);
  const rest = await index.leastUsed({ limit: 10, after: first.last, where: ({ lastUse }) => lastUse !== 10_000 });
  expect(rest.blobs.map(({ lastUse }) => lastUse)).toEqual([1000, 100_000, 1_000_000]);
  expect(rest.last).toBeNull();
  const sorted = names.toSorted((x, y) => (x.hash < y.hash ? -1 : 1));
  expect((await index.listAfter(null, 10)).map(({ name }) => name)).toEqual(sorted);
  expect((await index.listAfter(sorted[1]!, 2)).map(({ name }) => name)).toEqual([sorted[2], sorted[3]]);
  expect((await index.listByPrefix('sha256', a.hash.slice(0, 2))).map(({ name }) => name)).toContainEqual(a);
});

test('removes a blob together with its entry in the order of use', async () => {
  const index = await open(await tempFolder());
  await index.set(a, { size: 10, lastUse: 1000, inline: false }, null);
  await index.remove(a, { size: 10, lastUse: 1000, inline: false });
  expect(index.blobs).toBe(0);
  expect(index.bytes).toBe(0);
  expect(await index.row(a)).toBeNull();
  expect((await index.leastUsed({ limit: 10, after: null })).blobs).toEqual([]);
});

test('charges a blob that is used after its time to the build cache of its project', async () => {
  const index = await open(await tempFolder());
  const kept = { size: 10, lastUse: Date.UTC(2100, 0, 1), inline: false };
  await index.set(a, kept, null, 'team');
  expect(await index.accountOf(a, kept)).toBe('team');
  const used = { ...kept, lastUse: 1000 };
  await index.set(a, used, kept);
  expect(await index.accountOf(a, used)).toBe('~team');
});

test('repairs an index that cannot be opened, under a new store id', async () => {
  const folder = await tempFolder();
  const index = await open(folder);
  await index.set(a, { size: 10, lastUse: 1000, inline: false }, null);
  await index.add(b, sample(1, 10), { lastUse: 500, sync: false });
  await index.close();
  await rot(folder, (file) => file.startsWith('MANIFEST'));
  const again = await open(folder);
  expect(again.storeId).not.toBe(index.storeId);
  expect(again.blobs).toBe(2);
  expect(again.bytes).toBe(20);
  expect(await again.bytesOf(b)).toEqual(new Uint8Array(sample(1, 10)));
});

test('repeats a rebuild that was interrupted', async () => {
  const folder = await tempFolder();
  const index = await open(folder);
  await index.add(a, sample(0, 10), { lastUse: 500, sync: false });
  await index.close();
  await writeFile(join(folder, 'REBUILDING'), '');
  const again = await open(folder);
  expect(again.storeId).not.toBe(index.storeId);
  expect(await again.row(a)).toEqual({ size: 10, lastUse: 500, inline: true });
  expect(await readdir(folder)).not.toContain('REBUILDING');
});

test('counts blobs of a write that reached the disk although it failed', async () => {
  const index = await open(await tempFolder());
  const batch = Level.prototype.batch as (...given: unknown[]) => Promise<void>;
  const failing = vi.spyOn(Level.prototype, 'batch').mockImplementationOnce(async function (
    this: Level,
    ...given: unknown[]
  ) {
    await batch.apply(this, given);
    throw new Error('the sync failed');
  } as never);
  onTestFinished(() => failing.mockRestore());
  await expect(index.add(a, sample(1, 10), { lastUse: 500, sync: true })).rejects.toMatchObject({ code: 'diskFailed' });
  await index.add(b, sample(2, 20), { lastUse: 500, sync: true });
  expect(await index.rows([a, b])).toMatchObject([{ size: 10 }, { size: 20 }]);
  expect(index.blobs).toBe(2);
  expect(index.bytes).toBe(30);
});

test('makes a blob durable together with all its entries', async () => {
  const index = await open(await tempFolder());
  const row = { size: 10, lastUse: 500, inline: true };
  await index.add(a, sample(1, 10), { lastUse: 500, sync: false });
  const batch = vi.spyOn(Level.prototype, 'batch');
  onTestFinished(() => batch.mockRestore());
  await index.sync(a, row);
  const [operations, options] = batch.mock.lastCall as unknown as [{ key: Uint8Array }[], object];
  expect(operations.map(({ key }) => hexOf(key))).toEqual(
    expect.arrayContaining([blobKey(a), useKey(a, 500), bytesKey(a)].map(hexOf)),
  );
  expect(options).toEqual({ sync: true });
});

function hexOf(key: Uint8Array): string {
  return Buffer.from(key).toString('hex');
}

test('drops an unreadable row when it repairs an index', async () => {
  const folder = await tempFolder();
  const index = await open(folder);
  await index.set(a, { size: 10, lastUse: 1000, inline: false }, null);
  await index.close();
  const database = await openDatabase<Uint8Array>(folder, {
    keys: 'view',
    compression: 'none',
    writeBufferBytes: 1e6,
    cacheBytes: 1e6,
  });
  await database.put(blobKey(b), Buffer.from('rot'));
  await database.close();
  await rot(folder, (file) => file.startsWith('MANIFEST'));
  const again = await open(folder);
  expect(again.blobs).toBe(1);
  expect(await again.rows([a, b])).toMatchObject([{ size: 10 }, null]);
});

test('starts over when nothing in the index can be read', async () => {
  const folder = await tempFolder();
  const index = await open(folder);
  await index.set(a, { size: 10, lastUse: 1000, inline: false }, null);
  await index.close();
  await rot(folder, (file) => !file.startsWith('LOCK'));
  const again = await open(folder);
  expect(again.storeId).not.toBe(index.storeId);
  expect(again.blobs).toBe(0);
  expect(await again.row(a)).toBeNull();
});

async function rot(folder: string, which: (file: string) => boolean): Promise<void> {
  for (const file of await readdir(folder)) if (which(file)) await writeFile(join(folder, file), 'rot');
}

test('looks up 100,000 names without walking the disk', async () => {
  const index = await open(await tempFolder());
  await index.set(a, { size: 10, lastUse: 1000, inline: false }, null);
  const many = Array.from({ length: 100_000 }, (_, at) => ({
    function: 'sha256' as const,
    hash: at.toString(16).padStart(64, '0'),
  }));
  const rows = await index.rows([...many, a]);
  expect(rows.filter((row) => row !== null)).toEqual([{ size: 10, lastUse: 1000, inline: false }]);
});
