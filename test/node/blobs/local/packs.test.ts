import { open, readdir, rm, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { describe, expect, test, vi } from 'vitest';
import type { BufferedBlob } from '../../../../node/blobs/api/blob-store.ts';
import { type Disk, systemDisk } from '../../../../node/blobs/bytes/disk.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { FolderCheck } from '../../../../node/blobs/local/folder-check.ts';
import type { LocalStore } from '../../../../node/blobs/local/local-store.ts';
import type { OpenStoreOptions } from '../../../../node/blobs/local/open-local-store.ts';
import { Scrubber } from '../../../../node/blobs/local/scrubber.ts';
import { storageError } from '../../../../node/platform/fs/storage-error.ts';
import { Semaphore } from '../../../../src/async/semaphore.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { memoryFolder } from '../../server/storage/temp-folder.ts';
import { asSurplus, bytesOf, filesIn, bufferedBlobs, openStore, put, read } from '../support.ts';

const SIZE = 4096;
const BLOBS = bufferedBlobs(100, SIZE);
const UPLOAD = { keepUntil: null };

async function packing(options: Partial<OpenStoreOptions> = {}, folder?: string): Promise<LocalStore> {
  const store = await openStore(folder ?? (await memoryFolder()), options);
  store.allowPacks();
  store.foldersChecked();
  return store;
}

async function packsOf({ layout }: LocalStore): Promise<readonly string[]> {
  return (await readdir(layout.packs)).map((name) => join(layout.packs, name));
}

async function bytesOfPacks(store: LocalStore): Promise<number> {
  const sizes = await Promise.all((await packsOf(store)).map(async (path) => (await stat(path)).size));
  return sizes.reduce((sum, size) => sum + size, 0);
}

/** The positions of the blobs that are not returned. The others must have their bytes. */
async function absentIn(store: LocalStore, blobs: readonly BufferedBlob[] = BLOBS): Promise<readonly number[]> {
  const found = await store.readMany(blobs.map(({ name }) => name));
  expect(blobs.every(({ bytes }, at) => Buffer.compare(bytes, found[at] ?? bytes) === 0)).toBe(true);
  return found.flatMap((bytes, at) => (bytes === null ? [at] : []));
}

async function overwrite(path: string, position: number): Promise<void> {
  await using file = await open(path, 'r+');
  await file.write(Buffer.from('damage'), 0, 6, position);
}

async function damage(store: LocalStore, { name }: BufferedBlob): Promise<void> {
  await overwrite((await packsOf(store))[0]!, (await store.index.row(name))!.packed!.at);
}

async function check(store: LocalStore): Promise<void> {
  await new FolderCheck({ store, disk: store.disk, logger: pino({ level: 'silent' }) }, BLOB_LIMITS).run();
}

async function removeAll(store: LocalStore, blobs: readonly BufferedBlob[]): Promise<void> {
  await Promise.all(blobs.map(({ name }) => store.remove(name, asSurplus)));
}

/** A disk on which reads fail with this code where `isBad` says so. */
function failingReads(code: string, isBad: (path: string, range: { start: number; end: number }) => boolean): Disk {
  const disk = systemDisk(new Semaphore(2));
  const readSmall: Disk['readSmall'] = (path, ranges) => {
    if (!ranges.some((range) => isBad(path, range))) return disk.readSmall(path, ranges);
    throw storageError(Object.assign(new Error(code), { code }), `reading ${path}`);
  };
  return { ...disk, readSmall };
}

describe('a batch', () => {
  test('is read whole, singly and in parts, also after a restart', async () => {
    const before = await packing();
    const stored = await before.putMany([...BLOBS, ...bufferedBlobs(1, SIZE)], UPLOAD);
    expect(stored.filter(({ existed }) => !existed)).toHaveLength(100);
    await before.close();
    const store = await packing({}, before.layout.folder);
    await check(store);
    const { name, bytes } = BLOBS[42]!;
    expect(store.index.blobs).toBe(100);
    expect(store.index.bytes).toEqual(100 * SIZE);
    expect(await absentIn(store)).toEqual([]);
    expect((await read(store, name)).equals(bytes)).toBe(true);
    expect(await bytesOf((await store.open(name, { start: 5, end: 9 })).stream)).toEqual(bytes.subarray(5, 9));
    expect(await store.pin(name, 1)).toBe(true);
    expect((await put(store, bytes)).existed).toBe(true);
    expect(await store.readMany([{ ...name, size: SIZE + 1 }])).toEqual([null]);
  });

  test.each(['durable', 'written'] as const)('that is %s makes no pack while old versions may return', async (how) => {
    const store = await openStore(await memoryFolder());
    const large = bufferedBlobs(3, 20_000);
    await store.putMany([...BLOBS, ...large], { ...UPLOAD, acknowledge: how });
    expect(await absentIn(store, [...BLOBS, ...large])).toEqual([]);
    expect((await filesIn(store.layout.folder)).toSorted()).toEqual(large.map(({ name }) => name.hash).toSorted());
  });

  test('keeps blobs that exist for its project, and stores them once when it is repeated meanwhile', async () => {
    const store = await packing();
    await Promise.all([store.putMany(BLOBS, UPLOAD), store.putMany(BLOBS, UPLOAD)]);
    const keepUntil = Date.UTC(2100, 0, 1);
    expect((await store.putMany(BLOBS, { keepUntil, project: 'team' })).every(({ existed }) => existed)).toBe(true);
    const { blobs: used } = await store.index.leastUsed({ limit: 1000, after: null });
    expect(used.map(({ lastUse, account }) => [lastUse, account])).toEqual(BLOBS.map(() => [keepUntil, 'team']));
    expect(await packsOf(store)).toHaveLength(1);
  });

  test('that is larger than the capacity is refused', async () => {
    const store = await packing({ capacityBytes: 99 * SIZE });
    await expect(store.putMany(BLOBS, UPLOAD)).rejects.toMatchObject({ code: 'diskFull' });
    expect(await filesIn(store.layout.folder)).toEqual([]);
  });

  test.each(['writeAll', 'sync'] as const)('leaves nothing when %s fails', async (step) => {
    const disk = systemDisk(new Semaphore(2));
    const fail = () => Promise.reject(new Fault('diskFailed', 'broken'));
    const store = await packing({
      disk: { ...disk, create: async (path) => ({ ...(await disk.create(path)), [step]: fail }) },
    });
    await expect(store.putMany(BLOBS, UPLOAD)).rejects.toMatchObject({ code: 'diskFailed' });
    expect(store.index.blobs).toBe(0);
    expect(await packsOf(store)).toEqual([]);
  });
});

describe('a damaged pack', () => {
  test('loses only the damaged blob, which a new batch stores again', async () => {
    const store = await packing();
    const onLost = vi.fn();
    store.setHooks({ onLost });
    await store.putMany(BLOBS, UPLOAD);
    await damage(store, BLOBS[7]!);
    expect(await absentIn(store)).toEqual([7]);
    expect(onLost.mock.calls).toEqual([[BLOBS[7]!.name, SIZE]]);
    await damage(store, BLOBS[8]!);
    expect((await store.putMany(BLOBS, UPLOAD)).filter(({ existed }) => !existed)).toHaveLength(2);
    expect(await absentIn(store)).toEqual([]);
  });

  test('that is gone is noticed by the folder check', async () => {
    const store = await packing();
    await store.putMany(BLOBS, UPLOAD);
    await rm((await packsOf(store))[0]!);
    expect(await store.pin(BLOBS[0]!.name, 1)).toBe(false);
    await check(store);
    expect(store.index.blobs).toBe(0);
    expect(store.index.packs.size).toBe(0);
    expect(store.index.wastedBytes).toBe(0);
  });

  test('keeps the blobs that its table no longer lists, until they are removed', async () => {
    const store = await packing();
    await store.putMany(BLOBS, UPLOAD);
    await overwrite((await packsOf(store))[0]!, 0);
    await removeAll(store, BLOBS.slice(10));
    await store.reclaim(0);
    expect(await absentIn(store, BLOBS.slice(0, 10))).toEqual([]);
    await removeAll(store, BLOBS);
    await store.reclaim();
    expect(await packsOf(store)).toEqual([]);
  });

  test('that cannot be read does not keep others from being reclaimed', async () => {
    const disk = systemDisk(new Semaphore(2));
    const readSmall = vi.fn(disk.readSmall);
    const store = await packing({ disk: { ...disk, readSmall } });
    const others = bufferedBlobs(100, SIZE, 100);
    for (const blobs of [BLOBS, others]) await store.putMany(blobs, UPLOAD);
    await removeAll(store, [...BLOBS, ...others]);
    readSmall.mockImplementationOnce(() => {
      throw new Fault('diskFailed', 'a bad sector');
    });
    const onPackFault = vi.fn();
    store.setHooks({ onPackFault });
    await store.reclaim();
    expect(await packsOf(store)).toHaveLength(1);
    expect(onPackFault.mock.calls).toMatchObject([[{ message: 'a bad sector' }]]);
  });

  test('that cannot be read is reported once, and does not keep others from being restored', async () => {
    const before = await packing();
    await before.putMany(BLOBS, UPLOAD);
    const others = bufferedBlobs(100, SIZE, 100);
    await before.putMany(others, UPLOAD);
    await before.close();
    await rm(before.layout.index, { recursive: true });
    let bad: string | undefined;
    const store = await packing({ disk: failingReads('EIO', (path) => path === (bad ??= path)) }, before.layout.folder);
    const onPackFault = vi.fn();
    store.setHooks({ onPackFault });
    await check(store);
    await check(store);
    expect(store.index.blobs).toBe(100);
    expect(onPackFault.mock.calls.length).toBe(1);
    expect((await packsOf(store)).length).toBe(2);
  });

  test('loses only the blob on a bad sector, and scrubbing continues after it', async () => {
    let bad = -1;
    const store = await packing({ disk: failingReads('EIO', (_, { start, end }) => start <= bad && bad < end) });
    await store.putMany(BLOBS, UPLOAD);
    bad = (await store.index.row(BLOBS[7]!.name))!.packed!.at;
    const limits = { ...BLOB_LIMITS, scrubBytesPerSecond: 1e12 };
    const scrubber = new Scrubber({ store, logger: pino({ level: 'silent' }), now: Date.now }, limits);
    const running = scrubber.run();
    await expect.poll(() => [scrubber.scrubbedBytes, store.damaged]).toEqual([99 * SIZE, 1]);
    scrubber.stop();
    await running;
    expect(await absentIn(store)).toEqual([7]);
  });

  test('loses nothing because the process is short of files', async () => {
    let isShort = false;
    const store = await packing({ disk: failingReads('EMFILE', () => isShort) });
    await store.putMany(BLOBS, UPLOAD);
    isShort = true;
    await expect(store.setAside(BLOBS[7]!.name)).rejects.toMatchObject({ code: 'diskFailed' });
    expect(store.index.blobs).toBe(100);
  });

  test.each([
    ['whole', 0, []],
    ['cut off in its blobs', SIZE + 1, [98, 99]],
    ['cut off in its table', 100 * SIZE + 1000, BLOBS.map((_, at) => at)],
  ])('without rows gives back what is intact: %s', async (_, cut, absent) => {
    const before = await packing();
    await before.putMany(BLOBS, UPLOAD);
    await before.close();
    await rm(before.layout.index, { recursive: true });
    await truncate((await packsOf(before))[0]!, (await bytesOfPacks(before)) - cut);
    const store = await packing({}, before.layout.folder);
    await check(store);
    expect(await absentIn(store)).toEqual(absent);
    expect(store.index.blobs).toEqual(100 - absent.length);
    expect(await packsOf(store)).toHaveLength(absent.length === 100 ? 0 : 1);
  });
});

describe('the space of removed blobs', () => {
  test('is freed once it is half of a pack, and the others keep their time and project', async () => {
    const store = await packing();
    const keepUntil = Date.UTC(2100, 0, 1);
    await store.putMany(BLOBS, { keepUntil, project: 'team' });
    await removeAll(store, BLOBS.slice(51));
    await store.reclaim();
    expect(store.index.wastedBytes).toBe(49 * SIZE);
    await removeAll(store, BLOBS.slice(50));
    await damage(store, BLOBS[3]!);
    const [, absent] = await Promise.all([store.reclaim(), absentIn(store, BLOBS.slice(10, 50))]);
    expect(absent).toEqual([]);
    expect(store.damaged).toBe(1);
    expect(await absentIn(store, BLOBS.slice(0, 50))).toEqual([3]);
    expect(await bytesOfPacks(store)).toBeLessThan(50 * SIZE);
    const { blobs } = await store.index.leastUsed({ limit: 1, after: null });
    expect(blobs).toMatchObject([{ lastUse: keepUntil, account: 'team' }]);
  });

  test('is not taken from blobs that a wrong count of the pack leaves out', async () => {
    const store = await packing();
    await store.putMany(BLOBS, UPLOAD);
    const [pack] = store.index.packs.keys();
    await store.index.setAll([], { sync: false, created: { pack: pack!, bytes: 100 * SIZE, live: 0 } });
    await store.reclaim();
    expect(await absentIn(store)).toEqual([]);
  });

  test('is freed later if the new pack cannot be written', async () => {
    const disk = systemDisk(new Semaphore(2));
    const create = vi.fn(disk.create);
    const store = await packing({ disk: { ...disk, create } });
    await store.putMany(BLOBS, UPLOAD);
    await removeAll(store, BLOBS.slice(10));
    create.mockRejectedValueOnce(new Fault('diskFull', 'the disk is full'));
    await store.reclaim();
    expect(await absentIn(store, BLOBS.slice(0, 10))).toEqual([]);
    expect(store.index.wastedBytes).toEqual(90 * SIZE);
    await store.reclaim();
    expect(await absentIn(store, BLOBS.slice(0, 10))).toEqual([]);
    expect(store.index.wastedBytes).toBe(0);
  });

  test('is left for the next start when the node stops', async () => {
    const store = await packing();
    const others = bufferedBlobs(100, SIZE, 100);
    for (const blobs of [BLOBS, others]) await store.putMany(blobs, UPLOAD);
    await removeAll(store, [...BLOBS, ...others]);
    const remove = store.packFiles.remove.bind(store.packFiles);
    store.packFiles.remove = (pack) => (store.packs.stop(), remove(pack));
    await store.reclaim();
    expect(await packsOf(store)).toHaveLength(1);
  });

  test('stays within its part of the capacity', async () => {
    const capacityBytes = 300 * SIZE;
    const store = await packing({ capacityBytes });
    for (let round = 0; round < 6; round += 1) {
      await store.putMany(bufferedBlobs(70, SIZE, round * 70), UPLOAD);
      expect(store.index.wastedBytes).toBeLessThanOrEqual(capacityBytes * BLOB_LIMITS.wastedPart);
    }
    expect(await bytesOfPacks(store)).toBeLessThan(capacityBytes * (1 + BLOB_LIMITS.wastedPart));
  });

  test('is freed on a full disk before any blob is evicted', async () => {
    const disk = systemDisk(new Semaphore(2));
    let free = (): number => 1e9;
    const store = await packing({
      disk: { ...disk, roomNow: () => ({ total: 1e9, free: free() }) },
      limits: { reservedBytes: 0 },
    });
    await store.putMany(BLOBS, UPLOAD);
    await removeAll(store, BLOBS.slice(90));
    free = () => 100 * SIZE - store.index.bytes - store.index.wastedBytes;
    await store.putMany(bufferedBlobs(5, SIZE, 100), UPLOAD);
    expect(store.eviction.evicted).toBe(0);
    await store.putMany(bufferedBlobs(10, SIZE, 105), UPLOAD);
    expect(store.eviction.evicted).toBe(5);
    expect(store.index.wastedBytes).toBe(0);
  });
});

describe('costs', () => {
  test('a batch takes one write and two syncs of files, one synced write of the index, and one read', async () => {
    const disk = systemDisk(new Semaphore(2));
    const calls: string[] = [];
    const noted = <Call extends (...parts: never[]) => unknown>(name: string, call: Call) =>
      ((...parts) => (calls.push(name), call(...parts))) as Call;
    const create: Disk['create'] = async (path) => {
      const file = await disk.create(path);
      return { ...file, writeAll: noted('write', file.writeAll), sync: noted('sync', file.sync) };
    };
    const readSmall: Disk['readSmall'] = (path, ranges) => (
      calls.push(`read ${ranges.length}`),
      disk.readSmall(path, ranges)
    );
    const store = await packing({
      disk: { ...disk, create, readSmall, syncFolder: noted('sync folder', disk.syncFolder) },
    });
    await store.putMany(BLOBS, UPLOAD);
    const setAll = store.index.setAll.bind(store.index);
    store.index.setAll = (rows, options) => (
      calls.push(`${rows.length} rows, sync ${options.sync}`),
      setAll(rows, options)
    );
    calls.length = 0;
    const blobs = [...bufferedBlobs(500, 100), ...bufferedBlobs(20, 20_000)];
    await store.putMany(blobs, UPLOAD);
    expect(await absentIn(store, blobs)).toEqual([]);
    expect(calls).toEqual(['write', 'sync', 'sync folder', '520 rows, sync true', 'read 1']);
  });
});
