import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { FolderCheck } from '../../../../node/blobs/local/folder-check.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import type { LocalStore } from '../../../../node/blobs/local/local-store.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';
import { filesIn, nameOf, openStore, put, read, sample } from '../support.ts';

const logger = pino({ level: 'silent' });
const blobs = Array.from({ length: 20 }, (_, at) => sample(at, 100 + at));

async function check(store: LocalStore): Promise<void> {
  await new FolderCheck({ store, disk: store.disk, logger }, { ...BLOB_LIMITS, checkedFiles: 2 }).run();
}

test('blobs missing from the index are found: single ones on request, all of them by the check', async () => {
  const folder = await tempFolder();
  const before = await openStore(folder);
  for (const bytes of blobs) await put(before, bytes);
  await before.close();
  await rm(join(folder, 'index'), { recursive: true });
  const store = await openStore(folder);
  expect(store.index.blobs).toBe(0);
  expect(await store.stat(nameOf(blobs[3]!))).toEqual({ size: 103 });
  expect(await store.sizes([nameOf(blobs[4]!), nameOf(Buffer.from('none'))])).toEqual([104, null]);
  expect((await put(store, blobs[5]!)).existed).toBe(true);
  await check(store);
  expect(store.index.blobs).toBe(blobs.length);
  expect(store.index.bytes).toBe(blobs.reduce((sum, bytes) => sum + bytes.length, 0));
});

test('blobs missing from the folders are removed from the index and reported to repair', async () => {
  const store = await openStore(await tempFolder());
  for (const bytes of blobs) await put(store, bytes);
  const lost: string[] = [];
  store.setHooks({ mayEvict: async () => [], onLost: ({ hash }) => lost.push(hash) });
  await rm(store.layout.pathOf(nameOf(blobs[7]!)));
  await check(store);
  expect(lost).toEqual([nameOf(blobs[7]!).hash]);
  expect(await store.stat(nameOf(blobs[7]!))).toBeNull();
  expect(store.index.blobs).toBe(blobs.length - 1);
});

test('whole folders that are missing are noticed, in each digest function', async () => {
  const folder = await tempFolder();
  const store = await openStore(folder);
  for (const bytes of blobs) await put(store, bytes);
  const other = { function: 'blake3', hash: 'f'.repeat(64) } as const;
  await store.index.set(other, { size: 1, lastUse: 1, inline: false }, null);
  await rm(join(folder, 'sha256'), { recursive: true });
  await check(store);
  expect(store.index.blobs).toBe(0);
});

test('files that are not blobs are ignored', async () => {
  const folder = await tempFolder();
  const store = await openStore(folder);
  const shard = join(folder, 'sha256', '00');
  await mkdir(shard, { recursive: true });
  await writeFile(join(shard, 'notes'), 'mine');
  await writeFile(join(shard, 'f'.repeat(64)), 'in the wrong folder');
  await check(store);
  expect(store.index.blobs).toBe(0);
  expect((await filesIn(folder)).length).toBe(2);
});

test('blobs in the folders of earlier versions are moved', async () => {
  const folder = await tempFolder();
  const { hash } = nameOf(blobs[0]!);
  const old = join(folder, hash.slice(0, 2), hash.slice(2, 4));
  await mkdir(old, { recursive: true });
  await writeFile(join(old, hash), blobs[0]!);
  const store = await openStore(folder);
  await check(store);
  expect((await read(store, nameOf(blobs[0]!))).equals(blobs[0]!)).toBe(true);
  expect(await filesIn(folder)).toEqual([hash]);
});
