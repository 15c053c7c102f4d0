import { link, mkdir, open, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Level } from 'level';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type OpenFile, systemDisk } from '../../../../node/blobs/bytes/disk.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import type { LocalStore } from '../../../../node/blobs/local/local-store.ts';
import { Semaphore } from '../../../../src/async/semaphore.ts';
import { descriptorPath } from '../../../../node/worker/trees/outputs/user-outputs.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';
import { asSurplus, bytesOf, chunksOf, filesIn, nameOf, openStore, put, read, sample } from '../support.ts';

const HELLO = Buffer.from('hello, '.repeat(200_000) + 'world');
const NAME = nameOf(HELLO);
const KEPT_UNTIL = Date.UTC(2100, 0, 1);
const UNKNOWN = { size: null, keepUntil: null };

/** A disk that counts the files open for reading. */
function countingDisk() {
  const disk = systemDisk(new Semaphore(4));
  const counts = { open: 0 };
  return {
    ...disk,
    filesOpen: () => counts.open,
    open: async (path: string) => {
      const file = await disk.open(path);
      if (file === null) return null;
      counts.open += 1;
      const close = async (): Promise<void> => {
        counts.open -= 1;
        await file.close();
      };
      return { ...file, close };
    },
  };
}

/** A disk on which one sync of a file fails. */
function failingOnce(failing: number) {
  const disk = systemDisk(new Semaphore(4));
  let syncs = 0;
  return {
    ...disk,
    create: async (path: string) => {
      const file = await disk.create(path);
      const sync = async (): Promise<void> => {
        syncs += 1;
        if (syncs === failing) throw new Fault('diskFailed', 'it did not get there');
        await file.sync();
      };
      return { ...file, sync };
    },
  };
}

/** A disk that counts syncs of files and folders. */
function syncingDisk() {
  const disk = systemDisk(new Semaphore(4));
  const counts = { syncs: 0 };
  const counting = (file: OpenFile | null): OpenFile | null =>
    file === null
      ? null
      : {
          ...file,
          async sync() {
            counts.syncs += 1;
            await file.sync();
          },
        };
  return {
    ...disk,
    syncs: () => counts.syncs,
    create: async (path: string) => counting(await disk.create(path)) as OpenFile,
    open: async (path: string) => counting(await disk.open(path)),
  };
}

describe('a blob of a few KiB', () => {
  const TINY = sample(1, BLOB_LIMITS.inlineBytes);
  const NAMED = nameOf(TINY);
  const SIZED = { size: TINY.length, keepUntil: null } as const;

  test('is stored without a file, readable in full and in part, also after a restart, until it is removed', async () => {
    const folder = await tempFolder();
    const store = await openStore(folder);
    expect(await store.put(NAMED, chunksOf(TINY), SIZED)).toEqual({ size: TINY.length, existed: false });
    expect(await store.put(NAMED, chunksOf(TINY), SIZED)).toEqual({ size: TINY.length, existed: true });
    await store.close();
    const again = await openStore(folder);
    expect(await filesIn(folder)).toEqual([]);
    expect((await read(again, NAMED)).equals(TINY)).toBe(true);
    const part = await again.open(NAMED, { start: 3, end: 7 });
    expect((await bytesOf(part.stream)).equals(TINY.subarray(3, 7))).toBe(true);
    expect(await again.remove(NAMED, asSurplus)).toBe(true);
    expect(again.index.bytes).toBe(0);
    expect(await again.index.bytesOf(NAMED)).toBeNull();
  });

  test('is synced with its row, or later when durability is required', async () => {
    const store = await openStore(await tempFolder());
    const add = vi.spyOn(store.index, 'add');
    const sync = vi.spyOn(store.index, 'sync');
    await store.put(NAMED, chunksOf(TINY), SIZED);
    expect(add.mock.lastCall?.[2].sync).toBe(true);
    const early = sample(2, 100);
    const options = { size: early.length, keepUntil: null, acknowledge: 'written' } as const;
    await store.put(nameOf(early), chunksOf(early), options);
    await store.useAll([nameOf(early)], 'written');
    expect(add.mock.lastCall?.[2].sync).toBe(false);
    expect(sync.mock.calls.length).toBe(0);
    await store.useAll([nameOf(early)], 'durable');
    await store.put(nameOf(early), chunksOf(early), { ...options, acknowledge: 'durable' });
    expect(sync.mock.calls.map(([name]) => name)).toEqual([nameOf(early)]);
    expect((await read(store, nameOf(early))).equals(early)).toBe(true);
  });

  test('is synced for a caller that requires durability while another write without it is in progress', async () => {
    const store = await openStore(await tempFolder());
    const add = store.index.add.bind(store.index);
    const sync = vi.spyOn(store.index, 'sync');
    const written = Promise.withResolvers<void>();
    const acknowledged = Promise.withResolvers<void>();
    // Other callers can read the row before the writer learns that it is written.
    vi.spyOn(store.index, 'add').mockImplementationOnce(async (...given) => {
      await add(...given);
      written.resolve();
      await acknowledged.promise;
    });
    const early = store.put(NAMED, chunksOf(TINY), { ...SIZED, acknowledge: 'written' });
    await written.promise;
    const durable = store.put(NAMED, chunksOf(TINY), SIZED);
    await new Promise((resolve) => setTimeout(resolve, 10));
    acknowledged.resolve();
    expect([await early, await durable].map(({ existed }) => existed)).toEqual([false, true]);
    expect(sync).toHaveBeenCalledTimes(1);
  });

  test('shares a sync with others that must become durable', async () => {
    const store = await openStore(await tempFolder());
    const blobs = Array.from({ length: 60 }, (_, at) => sample(at, 100));
    const early = { size: 100, keepUntil: null, acknowledge: 'written' } as const;
    for (const bytes of blobs) await store.put(nameOf(bytes), chunksOf(bytes), early);
    const batch = vi.spyOn(Level.prototype, 'batch');
    onTestFinished(() => batch.mockRestore());
    await store.useAll(blobs.map(nameOf), 'durable');
    expect(batch.mock.calls.length).toBeLessThan(10);
  });

  test('is kept when it was removed during a read and stored again', async () => {
    const store = await openStore(await tempFolder());
    await store.put(NAMED, chunksOf(TINY), SIZED);
    vi.spyOn(store.index, 'bytesOf').mockImplementationOnce(async () => {
      await store.remove(NAMED, asSurplus);
      await store.put(NAMED, chunksOf(TINY), SIZED);
      return null;
    });
    expect((await read(store, NAMED)).equals(TINY)).toBe(true);
    expect(await store.stat(NAMED)).toEqual({ size: TINY.length });
    expect(store.damaged).toBe(0);
  });

  test('is not promised to other nodes when the index has lost its bytes', async () => {
    const store = await openStore(await tempFolder());
    await store.index.set(NAMED, { size: TINY.length, lastUse: 0, inline: true }, null);
    expect(await store.pin(NAMED, 60_000)).toBe(false);
  });

  test('counts as missing when its bytes have changed, and can be stored again', async () => {
    const store = await openStore(await tempFolder());
    const lost: string[] = [];
    store.setHooks({ onLost: ({ hash }) => lost.push(hash) });
    await store.index.add(NAMED, Buffer.from(TINY).fill(0, 9, 10), { lastUse: 0, sync: false });
    await expect(read(store, NAMED)).rejects.toMatchObject({ code: 'notFound' });
    expect(await store.stat(NAMED)).toBeNull();
    expect(store.damaged).toBe(1);
    expect(lost).toEqual([NAMED.hash]);
    expect(await store.put(NAMED, chunksOf(TINY), SIZED)).toMatchObject({ existed: false });
  });

  test('is stored again by a put when its bytes have changed', async () => {
    const store = await openStore(await tempFolder());
    await store.index.add(NAMED, Buffer.from(TINY).fill(0, 9, 10), { lastUse: 0, sync: false });
    expect(await store.put(NAMED, chunksOf(TINY), SIZED)).toMatchObject({ existed: false });
    expect((await read(store, NAMED)).equals(TINY)).toBe(true);
  });

  test('is refused when its bytes do not match its hash or exceed the announced size', async () => {
    const store = await openStore(await tempFolder());
    for (const [bytes, size] of [[sample(2, 10), 10] as const, [TINY, TINY.length - 1] as const]) {
      const wrong = store.put(NAMED, chunksOf(bytes), { ...SIZED, size });
      await expect(wrong).rejects.toMatchObject({ code: 'hashMismatch' });
    }
    expect(await store.stat(NAMED)).toBeNull();
    expect(store.index.blobs).toBe(0);
  });
});

describe('a small blob that is acknowledged before it is durable', () => {
  const SMALL = sample(1, BLOB_LIMITS.inlineBytes + 1);
  const EARLY = { size: SMALL.length, keepUntil: null, acknowledge: 'written' } as const;

  test('is synced only when durability is required', async () => {
    const disk = syncingDisk();
    const store = await openStore(await tempFolder(), { disk });
    await store.put(nameOf(SMALL), chunksOf(SMALL), EARLY);
    expect(await store.useAll([nameOf(SMALL)], 'written')).toEqual([SMALL.length]);
    expect((await read(store, nameOf(SMALL))).equals(SMALL)).toBe(true);
    expect(disk.syncs()).toBe(0);
    await store.put(nameOf(SMALL), chunksOf(SMALL), { ...EARLY, acknowledge: 'durable' });
    expect(disk.syncs()).toBe(1);
    await store.useAll([nameOf(SMALL)], 'durable');
    expect(disk.syncs()).toBe(1);
  });

  test('counts as missing when the disk has lost part of it, and can be stored again', async () => {
    const folder = await tempFolder();
    const store = await openStore(folder);
    const name = nameOf(SMALL);
    await store.put(name, chunksOf(SMALL), EARLY);
    for (const left of [Buffer.alloc(0), Buffer.alloc(SMALL.length)]) {
      await writeFile(join(folder, 'sha256', name.hash.slice(0, 2), name.hash), left);
      await expect(read(store, name)).rejects.toMatchObject({ code: 'notFound' });
      expect(await store.stat(name)).toBeNull();
      expect(await store.put(name, chunksOf(SMALL), EARLY)).toMatchObject({ existed: false });
      expect((await read(store, name)).equals(SMALL)).toBe(true);
    }
  });

  test('is synced immediately when it is not small', async () => {
    const disk = syncingDisk();
    const store = await openStore(await tempFolder(), { disk });
    await store.put(NAME, chunksOf(HELLO), { ...EARLY, size: HELLO.length });
    expect(disk.syncs()).toBeGreaterThan(0);
  });
});

describe('a blob', () => {
  test('is readable under its name, in full and in part, also after a restart', async () => {
    const folder = await tempFolder();
    const store = await openStore(folder);
    expect(await store.stat(NAME)).toBeNull();
    expect(await put(store, HELLO)).toEqual({ size: HELLO.length, existed: false });
    await store.close();
    const again = await openStore(folder);
    expect(await again.stat(NAME)).toEqual({ size: HELLO.length });
    expect((await read(again, NAME)).equals(HELLO)).toBe(true);
    const part = await again.open(NAME, { start: HELLO.length - 5, end: HELLO.length + 100 });
    expect(part.size).toEqual(HELLO.length);
    expect((await bytesOf(part.stream)).toString()).toBe('world');
    expect((await bytesOf((await again.open(NAME, { start: 0, end: 5 })).stream)).toString()).toBe('hello');
    expect(await readFile(join(folder, 'sha256', NAME.hash.slice(0, 2), NAME.hash))).toEqual(HELLO);
    expect(again.index.blobs).toBe(1);
    expect(again.index.bytes).toEqual(HELLO.length);
  });

  test('may be empty', async () => {
    const store = await openStore(await tempFolder());
    const empty = new Uint8Array(0);
    expect(await put(store, empty)).toEqual({ size: 0, existed: false });
    expect(await read(store, nameOf(empty))).toHaveLength(0);
  });

  test('is verified but not written again when it already exists', async () => {
    const store = await openStore(await tempFolder());
    await put(store, HELLO);
    expect(await put(store, HELLO)).toEqual({ size: HELLO.length, existed: true });
    const wrong = store.put(NAME, chunksOf(Buffer.from('other')), UNKNOWN);
    await expect(wrong).rejects.toMatchObject({ code: 'hashMismatch' });
    expect((await read(store, NAME)).equals(HELLO)).toBe(true);
  });

  test('is stored once when many callers put it at the same time, one of them with wrong bytes', async () => {
    const folder = await tempFolder();
    const store = await openStore(folder);
    const puts = Array.from({ length: 8 }, (_, at) => store.put(NAME, chunksOf(HELLO, 5000 + at), UNKNOWN));
    const wrong = store.put(NAME, chunksOf(HELLO.subarray(1)), UNKNOWN);
    await expect(wrong).rejects.toMatchObject({ code: 'hashMismatch' });
    const results = await Promise.all(puts);
    expect(results.filter(({ existed }) => !existed)).toHaveLength(1);
    expect(await filesIn(folder)).toEqual([NAME.hash]);
    expect(store.index.bytes).toBe(HELLO.length);
  });

  test('waits only a limited time for another put of the same blob that has stalled', async () => {
    const store = await openStore(await tempFolder(), { limits: { sharedPutMs: 20 } });
    const { promise: never, resolve } = Promise.withResolvers<void>();
    async function* stalling() {
      yield HELLO.subarray(0, 10);
      await never;
    }
    const stalled = store.put(NAME, stalling(), UNKNOWN);
    expect(await put(store, HELLO)).toEqual({ size: HELLO.length, existed: false });
    resolve();
    await expect(stalled).rejects.toMatchObject({ code: 'hashMismatch' });
    expect((await read(store, NAME)).equals(HELLO)).toBe(true);
  });

  test.each([1, 2, 3, 4])('is not stored when part %i of it could not be synced', async (failing) => {
    const folder = await tempFolder();
    const store = await openStore(folder, {
      disk: failingOnce(failing),
      limits: { syncEveryBytes: 400_000, writeBytes: 1000 },
    });
    await expect(put(store, HELLO)).rejects.toMatchObject({ code: 'diskFailed' });
    expect(await filesIn(folder)).toEqual([]);
    expect(await put(store, HELLO)).toMatchObject({ existed: false });
  });

  test('is reported when it does not exist', async () => {
    const store = await openStore(await tempFolder());
    await expect(store.open(NAME, { start: 0, end: 1 })).rejects.toMatchObject({ code: 'notFound' });
  });

  test('is reported as damaged at the end of a read, set aside, and can be stored again', async () => {
    const folder = await tempFolder();
    const store = await openStore(folder);
    const lost: string[] = [];
    store.setHooks({ mayEvict: async () => [], onLost: ({ hash }) => lost.push(hash) });
    await put(store, HELLO);
    const bytes = Buffer.from(HELLO);
    bytes[700_000]! ^= 1;
    await writeFile(store.layout.pathOf(NAME), bytes);
    await expect(read(store, NAME)).rejects.toMatchObject({ code: 'corrupt' });
    expect(await store.stat(NAME)).toBeNull();
    expect(await readFile(join(folder, 'damaged', NAME.hash))).toEqual(bytes);
    expect(lost).toEqual([NAME.hash]);
    expect(store.damaged).toBe(1);
    expect(store.index.bytes).toBe(0);
    expect((await put(store, HELLO)).existed).toBe(false);
    expect((await read(store, NAME)).equals(HELLO)).toBe(true);
  });

  test.each([
    ['changed', (bytes: Buffer) => bytes.fill(1, 50_000, 50_001)],
    ['shorter', (bytes: Buffer) => bytes.subarray(0, -1)],
    ['gone', () => null],
  ])('is stored again by a put when its file is %s', async (_, damage) => {
    const store = await openStore(await tempFolder());
    for (const bytes of [HELLO, HELLO.subarray(0, 100_000)]) {
      const name = nameOf(bytes);
      const path = store.layout.pathOf(name);
      expect(await put(store, bytes)).toMatchObject({ existed: false });
      const damaged = damage(Buffer.from(bytes));
      await rm(path);
      if (damaged !== null) await writeFile(path, damaged);
      expect(await put(store, bytes)).toEqual({ size: bytes.length, existed: false });
      expect((await readFile(path)).equals(bytes)).toBe(true);
      expect(await put(store, bytes)).toMatchObject({ existed: true });
      expect(await store.stat(name)).toEqual({ size: bytes.length });
    }
    expect(store.index.bytes).toBe(HELLO.length + 100_000);
  });

  test('counts as missing when its file was removed by hand, and can be stored again', async () => {
    const store = await openStore(await tempFolder());
    await put(store, HELLO);
    await rm(store.layout.pathOf(NAME));
    await expect(read(store, NAME)).rejects.toMatchObject({ code: 'notFound' });
    expect(await store.stat(NAME)).toBeNull();
    expect((await put(store, HELLO)).existed).toBe(false);
  });

  test.each([100_000, 300_000])('of %i bytes counts as missing unread, once another one was lost', async (size) => {
    const store = await openStore(await tempFolder());
    const blobs = [1, 2, 3].map((number) => sample(number, size));
    const names = blobs.map(nameOf);
    for (const bytes of blobs) await put(store, bytes);
    for (const name of names.slice(0, 2)) await rm(store.layout.pathOf(name));
    await expect(read(store, names[0]!)).rejects.toMatchObject({ code: 'notFound' });
    expect(await store.useAll(names, 'written')).toEqual([null, null, size]);
  });

  test('opens no file until it is read', async () => {
    const disk = countingDisk();
    const store = await openStore(await tempFolder(), { disk });
    await put(store, HELLO);
    const { stream } = await store.open(NAME, { start: 0, end: HELLO.length });
    expect(disk.filesOpen()).toBe(0);
    expect((await bytesOf(stream)).equals(HELLO)).toBe(true);
    expect(disk.filesOpen()).toBe(0);
  });

  test('can be read to its end although it is removed meanwhile', async () => {
    const store = await openStore(await tempFolder());
    await put(store, HELLO);
    const { stream } = await store.open(NAME, { start: 0, end: HELLO.length });
    const iterator = stream[Symbol.asyncIterator]();
    const first = await iterator.next();
    expect(await store.remove(NAME, asSurplus)).toBe(true);
    const rest = await bytesOf({ [Symbol.asyncIterator]: () => iterator });
    expect(Buffer.concat([first.value ?? Buffer.alloc(0), rest]).equals(HELLO)).toBe(true);
  });
});

describe('a file of this machine', () => {
  test('leaves neither a link nor an open file when there is no room for it', async () => {
    const folder = await tempFolder();
    const disk = countingDisk();
    const store = await openStore(join(folder, 'blobs'), { disk, capacityBytes: HELLO.length - 1 });
    const path = join(folder, 'output');
    await writeFile(path, HELLO);
    await expect(store.adopt(NAME, path, { keepUntil: null })).rejects.toMatchObject({ code: 'diskFull' });
    expect(await filesIn(join(folder, 'blobs'))).toEqual([]);
    expect(disk.filesOpen()).toBe(0);
    expect((await stat(path)).nlink).toBe(1);
  });

  test('is linked into the folder of blobs only once it has room there', async () => {
    const folder = await tempFolder();
    const disk = systemDisk(new Semaphore(4));
    const link = vi.fn(disk.link);
    const store = await openStore(join(folder, 'blobs'), { disk: { ...disk, link }, capacityBytes: HELLO.length - 1 });
    const path = join(folder, 'output');
    await writeFile(path, HELLO);
    await expect(store.adopt(NAME, path, { keepUntil: null })).rejects.toMatchObject({ code: 'diskFull' });
    expect(link).not.toHaveBeenCalled();
  });

  test('becomes a blob without a copy of its bytes, and stays in place', async () => {
    const folder = await tempFolder();
    const store = await openStore(join(folder, 'blobs'));
    const path = join(folder, 'output');
    await writeFile(path, HELLO);
    expect(await store.adopt(NAME, path, { keepUntil: KEPT_UNTIL })).toEqual({
      size: HELLO.length,
      existed: false,
    });
    expect((await stat(store.layout.pathOf(NAME))).ino).toBe((await stat(path)).ino);
    expect(await store.index.row(NAME)).toMatchObject({ lastUse: KEPT_UNTIL });
    expect(await store.adopt(NAME, path, { keepUntil: null })).toMatchObject({ existed: true });
    await rm(path);
    expect((await read(store, NAME)).equals(HELLO)).toBe(true);
    expect(await filesIn(join(folder, 'blobs'))).toEqual([NAME.hash]);
  });

  test('is copied when it has other hard links, since all jobs of a machine share the files of inputs', async () => {
    const folder = await tempFolder();
    const store = await openStore(join(folder, 'blobs'));
    const path = join(folder, 'output');
    await writeFile(join(folder, 'input'), HELLO);
    await link(join(folder, 'input'), path);
    expect(await store.adopt(NAME, path, { keepUntil: null })).toEqual({ size: HELLO.length, existed: false });
    await writeFile(join(folder, 'input'), 'other');
    expect((await read(store, NAME)).equals(HELLO)).toBe(true);
  });

  test.runIf(process.platform === 'linux')('is copied from an open file, which its user may replace', async () => {
    const folder = await tempFolder();
    const store = await openStore(join(folder, 'blobs'));
    const path = join(folder, 'output');
    await writeFile(path, HELLO);
    await using file = await open(path);
    await rm(path);
    expect(await store.adopt(NAME, descriptorPath(file.fd), { keepUntil: null })).toMatchObject({ existed: false });
    expect((await stat(store.layout.pathOf(NAME))).ino).not.toBe((await file.stat()).ino);
    expect((await read(store, NAME)).equals(HELLO)).toBe(true);
  });

  test('leaves nothing when it is missing or has another hash', async () => {
    const folder = await tempFolder();
    const store = await openStore(join(folder, 'blobs'));
    const path = join(folder, 'output');
    await writeFile(path, 'other');
    await expect(store.adopt(NAME, path, { keepUntil: null })).rejects.toMatchObject({ code: 'hashMismatch' });
    await expect(store.adopt(NAME, join(folder, 'none'), { keepUntil: null })).rejects.toMatchObject({
      code: 'notFound',
    });
    expect(await filesIn(join(folder, 'blobs'))).toEqual([]);
  });
});

describe('nothing is left of', () => {
  test('bytes with another hash', async () => {
    const folder = await tempFolder();
    const store = await openStore(folder);
    const wrong = store.put(NAME, chunksOf(Buffer.from('not hello')), UNKNOWN);
    await expect(wrong).rejects.toMatchObject({ code: 'hashMismatch' });
    expect(await filesIn(folder)).toEqual([]);
    expect(await store.stat(NAME)).toBeNull();
    expect(store.index.blobs).toBe(0);
  });

  test('too many bytes, which are not read completely', async () => {
    const folder = await tempFolder();
    const store = await openStore(folder, { limits: { blobBytes: 5000 } });
    let pieces = 0;
    async function* endless() {
      for (;;) yield Buffer.alloc(1000, pieces++);
    }
    await expect(store.put(NAME, endless(), UNKNOWN)).rejects.toMatchObject({
      code: 'tooLarge',
      details: { limit: { name: 'blobBytes', value: 5000 } },
    });
    expect(pieces).toBe(6);
    const announced = store.put(NAME, endless(), { size: 5001, keepUntil: null });
    await expect(announced).rejects.toMatchObject({ code: 'tooLarge' });
    expect(pieces).toBe(6);
    expect(await filesIn(folder)).toEqual([]);
    expect((await put(store, Buffer.alloc(5000, 1))).size).toBe(5000);
  });

  test('a sender that disconnects', async () => {
    const folder = await tempFolder();
    const store = await openStore(folder);
    async function* breakingOff() {
      yield HELLO.subarray(0, 5000);
      throw new Error('connection lost');
    }
    await expect(store.put(NAME, breakingOff(), UNKNOWN)).rejects.toThrow('connection lost');
    expect(await filesIn(folder)).toEqual([]);
    expect(store.space.isFull).toBe(false);
  });

  test('a crash, after the store is opened again', async () => {
    const folder = await tempFolder();
    await mkdir(join(folder, 'incoming'), { recursive: true });
    await writeFile(join(folder, 'incoming', 'half'), 'half');
    await openStore(folder);
    expect(await filesIn(folder)).toEqual([]);
  });
});

test.each([
  [5, 4],
  [-1, 4],
  [0.5, 4],
  [HELLO.length, HELLO.length + 1],
  [Number.NaN, 4],
])('a range from %d to %d is refused', async (start, end) => {
  const store = await openStore(await tempFolder());
  await put(store, HELLO);
  await expect(store.open(NAME, { start, end })).rejects.toMatchObject({ code: 'invalidRequest' });
});

describe('space', () => {
  const KIB = 1024;

  test('is freed by evicting the least recently used blobs', async () => {
    let now = 1_000_000;
    const store = await openStore(await tempFolder(), { capacityBytes: 10 * KIB, now: () => now });
    const blobs = Array.from({ length: 5 }, (_, at) => sample(at, 2 * KIB));
    for (const bytes of blobs) {
      now += 100_000;
      await put(store, bytes);
    }
    now += 100_000;
    await read(store, nameOf(blobs[0]!));
    await put(store, sample(9, 3 * KIB));
    const there = await store.sizes(blobs.map(nameOf));
    expect(there.map((size) => size !== null)).toEqual([true, false, false, true, true]);
    expect(store.index.bytes).toBe(9 * KIB);
    expect(store.eviction.evicted).toBe(2);
  });

  test('is never freed by evicting blobs that are needed or without other copies', async () => {
    let now = 1_000_000;
    const store = await openStore(await tempFolder(), { capacityBytes: 4 * KIB, now: () => now });
    const [needed, alone] = [1, 2].map((number) => sample(number, 2 * KIB));
    for (const bytes of [needed!, alone!]) await put(store, bytes);
    let isNeeded = true;
    store.setHooks({
      needed: {
        mark: async () => true,
        has: ({ hash }) => isNeeded && hash === nameOf(needed!).hash,
        forgetStale: () => false,
        crowding: () => [],
        parts: () => [],
      },
      mayEvict: async (names) => names.map(({ hash }) => hash !== nameOf(alone!).hash),
    });
    await expect(put(store, sample(5, KIB))).rejects.toMatchObject({ code: 'diskFull' });
    expect(store.index.blobs).toBe(2);
    isNeeded = false;
    now += 6000;
    await put(store, sample(5, KIB));
    expect(await store.stat(nameOf(needed!))).toBeNull();
    expect(await store.stat(nameOf(alone!))).not.toBeNull();
  });

  test('is freed by evicting a pinned blob, which is not removed as a surplus copy', async () => {
    const store = await openStore(await tempFolder(), { capacityBytes: 2 * KIB });
    const pinned = sample(1, 2 * KIB);
    await put(store, pinned);
    expect(await store.pin(nameOf(pinned), 60_000)).toBe(true);
    expect(await store.remove(nameOf(pinned), asSurplus)).toBe(false);
    await put(store, sample(2, KIB));
    expect(await store.stat(nameOf(pinned))).toBeNull();
  });

  test('is freed by evicting the outputs whose time ends first, while they take more than the build cache', async () => {
    let now = 1_000_000;
    const day = 24 * 60 * 60 * 1000;
    const store = await openStore(await tempFolder(), { capacityBytes: 8 * KIB, now: () => now });
    const [long, short, none, both] = [1, 2, 3, 4].map((number) => sample(number, 2 * KIB));
    const keep = (bytes: Buffer, keepUntil: number | null) =>
      store.put(nameOf(bytes), chunksOf(bytes), { size: bytes.length, keepUntil });
    await keep(long!, now + 3 * day);
    await keep(short!, now + day);
    await keep(both!, now + day);
    await keep(both!, now + 2 * day);
    await keep(both!, null);
    now += 100_000;
    await keep(none!, null);
    const gone: number[] = [];
    for (const number of [11, 12, 13]) {
      now += BLOB_LIMITS.recentMs;
      await keep(sample(number, 2 * KIB), now + 4 * day);
      const sizes = await store.sizes([long!, short!, none!, both!].map(nameOf));
      gone.push(sizes.findIndex((size, at) => size === null && !gone.includes(at)));
    }
    expect(gone).toEqual([1, 3, 0]);
  });

  test('is reserved for blobs that are being written, so two that do not fit together are not both accepted', async () => {
    const store = await openStore(await tempFolder(), { capacityBytes: 100 * KIB });
    const { promise: later, resolve } = Promise.withResolvers<void>();
    const bytes = sample(1, 60 * KIB);
    const begun = Promise.withResolvers<void>();
    async function* slowly() {
      yield bytes.subarray(0, 10);
      // The first blob has reserved its space by now.
      begun.resolve();
      await later;
      yield bytes.subarray(10);
    }
    const slow = store.put(nameOf(bytes), slowly(), { size: bytes.length, keepUntil: null });
    await begun.promise;
    await expect(put(store, sample(2, 60 * KIB), { size: 60 * KIB })).rejects.toMatchObject({ code: 'diskFull' });
    resolve();
    expect((await slow).size).toBe(60 * KIB);
  });

  test('is not freed needlessly: a blob larger than the capacity is refused immediately', async () => {
    const store = await openStore(await tempFolder(), { capacityBytes: 10 * KIB });
    await put(store, sample(1, 6 * KIB));
    await expect(put(store, sample(2, 11 * KIB), { size: 11 * KIB })).rejects.toMatchObject({ code: 'diskFull' });
    expect(store.index.blobs).toBe(1);
  });
});

test('thousands of blobs are looked up and marked as used without disk access or unnecessary writes', async () => {
  let now = 1_000_000;
  const size = async (path: string): Promise<number> => {
    throw new Error(`unexpected access to ${path}`);
  };
  const store = await openStore(await tempFolder(), {
    now: () => now,
    disk: { ...systemDisk(new Semaphore(4)), size },
  });
  store.foldersChecked();
  const names = Array.from({ length: 5000 }, (_, at) => nameOf(Buffer.from(String(at))));
  await Promise.all(names.map((name, at) => store.index.set(name, { size: at, lastUse: now, inline: false }, null)));
  const uses = async () =>
    (await store.index.leastUsed({ limit: names.length + 1, after: null })).blobs.map(({ lastUse }) => lastUse);
  now += 59_999;
  expect(await store.useAll([...names, NAME], 'durable')).toEqual([...names.keys(), null]);
  expect(await uses()).toEqual(names.map(() => 1_000_000));
  now += 1;
  await Promise.all([
    store.useAll(names, 'durable'),
    store.useAll(names.toReversed(), 'durable'),
    store.remove(names[7]!, asSurplus).catch(() => {}),
  ]);
  expect(new Set(await uses())).toEqual(new Set([now]));
});

test('late writes do not open a closed store again', async () => {
  const store = await openStore(await tempFolder());
  await store.close();
  for (const late of ['first', 'second']) await expect(store.index.setNote('store', late)).rejects.toThrow(Fault);
});

describe('a store on a full disk', () => {
  const MIB = 1024 * 1024;

  /** The disk has room for one more MiB, and this much idle content of the machine. */
  async function setUp(idle: number) {
    let gained = 0;
    const free = () => BLOB_LIMITS.reservedBytes + MIB + HELLO.length - (store?.index.bytes ?? 0) + gained;
    const disk = { ...systemDisk(new Semaphore(4)), roomNow: () => ({ total: 1e12, free: free() }) };
    let store: LocalStore | null = null;
    store = await openStore(await tempFolder(), { disk });
    store.setHooks({ freeIdle: async () => (gained === 0 ? (gained = idle) : 0) });
    await put(store, HELLO);
    return store;
  }

  test('lets the idle content of the machine give way before its blobs', async () => {
    const store = await setUp(2 * MIB);
    await put(store, Buffer.alloc(2 * MIB), { size: 2 * MIB });
    expect(await read(store, NAME)).toHaveLength(HELLO.length);
  });

  test('does not ask the machine for a blob that is larger than the disk', async () => {
    const store = await setUp(0);
    const freeIdle = vi.fn(async () => 0);
    store.setHooks({ freeIdle });
    await expect(store.space.expectDisk(2e12)).rejects.toMatchObject({ code: 'diskFull' });
    expect(freeIdle).not.toHaveBeenCalled();
  });

  test('evicts nothing for a blob that would fit only without the needed ones', async () => {
    const store = await setUp(8 * MIB);
    await put(store, Buffer.alloc(8 * MIB), { size: 8 * MIB });
    const has = (_: unknown, size: number) => size === 8 * MIB;
    store.setHooks({
      needed: { mark: async () => true, has, forgetStale: () => false, parts: () => [], crowding: () => [] },
    });
    await expect(store.space.expectDisk(8 * MIB)).rejects.toMatchObject({ code: 'diskFull' });
    expect(await read(store, NAME)).toHaveLength(HELLO.length);
  });

  test('evicts nothing for a blob that exceeds what the needed ones leave of the space for blobs', async () => {
    const store = await openStore(await tempFolder(), { capacityBytes: 10 * MIB });
    await put(store, HELLO);
    await put(store, Buffer.alloc(8 * MIB));
    const has = (_: unknown, size: number) => size === 8 * MIB;
    store.setHooks({
      needed: { mark: async () => true, has, forgetStale: () => false, parts: () => [], crowding: () => [] },
    });
    await expect(put(store, Buffer.alloc(3 * MIB), { size: 3 * MIB })).rejects.toMatchObject({ code: 'diskFull' });
    expect(await read(store, NAME)).toHaveLength(HELLO.length);
  });

  test('evicts nothing for a blob that cannot fit', async () => {
    const store = await setUp(0);
    await expect(put(store, Buffer.alloc(8 * MIB), { size: 8 * MIB })).rejects.toMatchObject({ code: 'diskFull' });
    expect(await read(store, NAME)).toHaveLength(HELLO.length);
  });
});
