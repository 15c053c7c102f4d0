import { hash } from 'node:crypto';
import { readdir, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Disk, systemDisk } from '../../../node/blobs/bytes/disk.ts';
import type { BlobLimits } from '../../../node/blobs/bytes/limits.ts';
import type { LocalStore } from '../../../node/blobs/local/local-store.ts';
import { Semaphore } from '../../../src/async/semaphore.ts';
import type { LocalUploads } from '../../../node/blobs/local-uploads.ts';
import { blobName } from '../../../src/content/cas/digest.ts';
import { Fault } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { tempFolder } from '../server/storage/temp-folder.ts';
import { chunksOf, filesIn, nameOf, openStore, put, read, sample, uploadsTo } from './support.ts';

const BYTES = sample(1, 500_000);
const NAME = nameOf(BYTES);
const KEPT = { keepUntil: null };

interface Plan {
  readonly capacityBytes?: number;
  readonly limits?: Partial<BlobLimits>;
  readonly disk?: Disk;
}

interface Opened {
  readonly folder: string;
  readonly store: LocalStore;
  readonly uploads: LocalUploads;
}

async function open({ limits, ...options }: Plan = {}): Promise<Opened> {
  const folder = await tempFolder();
  const store = await openStore(folder, { ...options, ...(limits && { limits }) });
  const uploads = uploadsTo(store, limits);
  onTestFinished(() => uploads.close());
  return { folder, store, uploads };
}

/** A source that sends the bytes, and then waits until the test ends or continues it. */
function pausing(bytes: Uint8Array, rest: Uint8Array = new Uint8Array(0)) {
  const sent = Promise.withResolvers<void>();
  const going = Promise.withResolvers<void>();
  async function* chunks() {
    yield bytes;
    sent.resolve();
    await going.promise;
    yield rest;
  }
  return { chunks: chunks(), sent: sent.promise, goOn: going.resolve, fail: going.reject };
}

test('an upload in parts becomes a blob, and its file is not copied', async () => {
  const { folder, store, uploads } = await open({ limits: { syncEveryBytes: 50_000 } });
  const id = await uploads.begin();
  expect(await uploads.append(id, 0, chunksOf(BYTES.subarray(0, 200_000)))).toBe(200_000);
  expect(await uploads.append(id, null, chunksOf(new Uint8Array(0)))).toBe(200_000);
  expect(await uploads.append(id, 200_000, chunksOf(BYTES.subarray(200_000)))).toBe(BYTES.length);
  expect(await uploads.size(id)).toEqual(BYTES.length);
  expect(await store.stat(NAME)).toBeNull();
  const [file] = await readdir(join(folder, 'incoming'));
  const { ino } = await stat(join(folder, 'incoming', file!));
  expect(await uploads.finish(id, NAME, KEPT)).toEqual({ size: BYTES.length, existed: false, copies: 1 });
  expect((await read(store, NAME)).equals(BYTES)).toBe(true);
  expect(await filesIn(folder)).toEqual([NAME.hash]);
  expect((await stat(store.layout.pathOf(NAME))).ino).toEqual(ino);
  await expect(uploads.size(id)).rejects.toMatchObject({ code: 'notFound' });
});

test('an upload of a blob repairs one whose bytes are damaged', async () => {
  const { folder, store, uploads } = await open();
  await put(store, BYTES);
  await writeFile(store.layout.pathOf(NAME), Buffer.alloc(BYTES.length));
  const id = await uploads.begin();
  await uploads.append(id, 0, chunksOf(BYTES));
  expect(await uploads.finish(id, NAME, KEPT)).toMatchObject({ existed: true });
  expect((await read(store, NAME)).equals(BYTES)).toBe(true);
  expect(await filesIn(folder)).toEqual([NAME.hash]);
});

test('an upload without bytes is the empty blob', async () => {
  const { store, uploads } = await open();
  const empty = nameOf(Buffer.alloc(0));
  expect(await uploads.finish(await uploads.begin(), empty, KEPT)).toMatchObject({ size: 0 });
  expect(await read(store, empty)).toHaveLength(0);
});

test('an upload of a blob that exists is removed, and replaces one that is shorter on the disk', async () => {
  const { folder, store, uploads } = await open();
  await put(store, BYTES);
  for (const existed of [true, false]) {
    const id = await uploads.begin();
    await uploads.append(id, 0, chunksOf(BYTES));
    expect(await uploads.finish(id, NAME, KEPT)).toMatchObject({ existed });
    expect((await read(store, NAME)).equals(BYTES)).toBe(true);
    if (existed) expect(await filesIn(folder)).toEqual([NAME.hash]);
    await truncate(store.layout.pathOf(NAME), 100);
  }
});

test('an upload can use a digest function other than the default', async () => {
  const { folder, store, uploads } = await open();
  const name = blobName('sha512', hash('sha512', BYTES));
  for (const bytes of [BYTES.subarray(1), BYTES]) {
    const id = await uploads.begin();
    await uploads.append(id, 0, chunksOf(bytes));
    const finished = uploads.finish(id, name, KEPT);
    if (bytes === BYTES) expect(await finished).toMatchObject({ size: BYTES.length, existed: false });
    else await expect(finished).rejects.toMatchObject({ code: 'hashMismatch' });
  }
  expect((await read(store, name)).equals(BYTES)).toBe(true);
  expect(await filesIn(folder)).toEqual([name.hash]);
});

test('an upload with a mismatching hash is removed', async () => {
  const { folder, uploads } = await open();
  const id = await uploads.begin();
  await uploads.append(id, 0, chunksOf(BYTES.subarray(1)));
  await expect(uploads.finish(id, NAME, KEPT)).rejects.toMatchObject({ code: 'hashMismatch' });
  await expect(uploads.append(id, null, chunksOf(BYTES))).rejects.toMatchObject({ code: 'notFound' });
  expect(await filesIn(folder)).toEqual([]);
});

test('what arrived before a source failed stays, and the upload continues there', async () => {
  const { store, uploads } = await open();
  const id = await uploads.begin();
  const lost = new Fault('timedOut', 'the body stopped coming');
  const { chunks, sent, fail } = pausing(BYTES.subarray(0, 300_000));
  void sent.then(() => fail(lost));
  await expect(uploads.append(id, 0, chunks)).rejects.toBe(lost);
  expect(await uploads.size(id)).toBe(300_000);
  for (const at of [0, 299_999, 300_001]) {
    await expect(uploads.append(id, at, chunksOf(BYTES))).rejects.toMatchObject({ code: 'conflict' });
  }
  await uploads.append(id, 300_000, chunksOf(BYTES.subarray(300_000)));
  await uploads.finish(id, NAME, KEPT);
  expect((await read(store, NAME)).equals(BYTES)).toBe(true);
});

test('appends to different uploads run at the same time, those to one upload do not', async () => {
  const { uploads } = await open({ limits: { uploadWaitMs: 10 } });
  const id = await uploads.begin();
  const other = await uploads.begin();
  const { chunks, sent, goOn } = pausing(BYTES);
  const first = uploads.append(id, 0, chunks);
  await sent;
  expect(await uploads.append(other, 0, chunksOf(BYTES))).toBe(BYTES.length);
  await expect(uploads.append(id, null, chunksOf(BYTES))).rejects.toMatchObject({ code: 'conflict' });
  await expect(uploads.finish(id, NAME, KEPT)).rejects.toMatchObject({ code: 'conflict' });
  expect(await uploads.size(id)).toBe(BYTES.length);
  goOn();
  expect(await first).toBe(BYTES.length);
  expect(await uploads.finish(id, NAME, KEPT)).toMatchObject({ existed: false });
});

test('a call that follows an append waits for its end', async () => {
  const { uploads } = await open({ limits: { uploadWaitMs: 60_000 } });
  const id = await uploads.begin();
  const { chunks, sent, goOn } = pausing(BYTES.subarray(0, 1000));
  const first = uploads.append(id, 0, chunks);
  await sent;
  const calls = [uploads.append(id, 1000, chunksOf(BYTES.subarray(1000))), uploads.size(id)];
  goOn();
  expect(await Promise.all([first, ...calls])).toEqual([1000, BYTES.length, 1000]);
});

test('a dropped upload accepts no more bytes, and leaves no file', async () => {
  const { folder, uploads } = await open();
  const id = await uploads.begin();
  const { chunks, sent, goOn } = pausing(BYTES, BYTES);
  const append = uploads.append(id, 0, chunks);
  await sent;
  await uploads.drop(id);
  goOn();
  await expect(append).rejects.toMatchObject({ code: 'notFound' });
  await expect(uploads.drop(id)).rejects.toMatchObject({ code: 'notFound' });
  expect(await filesIn(folder)).toEqual([]);
});

test('the number and the size of uploads are limited', async () => {
  const { uploads } = await open({ limits: { uploads: 2, blobBytes: 1000 } });
  const id = await uploads.begin();
  await uploads.begin();
  const limit = { name: 'blobUploads', value: 2 };
  await expect(uploads.begin()).rejects.toMatchObject({ code: 'tooManyRequests', details: { limit } });
  await expect(uploads.append(id, 0, chunksOf(sample(1, 1001), 600))).rejects.toMatchObject({ code: 'tooLarge' });
  expect(await uploads.size(id)).toBe(600);
  await uploads.drop(id);
  await uploads.begin();
});

test('the bytes of uploads count as space of blobs until they are dropped', async () => {
  const { store, uploads } = await open({ capacityBytes: 600_000 });
  const id = await uploads.begin();
  await uploads.append(id, 0, chunksOf(BYTES));
  const other = sample(2, 100_001);
  await expect(put(store, other)).rejects.toMatchObject({ code: 'diskFull' });
  await put(store, other.subarray(1));
  store.setHooks({ mayEvict: async () => [] });
  await expect(uploads.append(id, null, chunksOf(other))).rejects.toMatchObject({ code: 'diskFull' });
  expect(await uploads.size(id)).toBe(BYTES.length);
  await uploads.drop(id);
  await put(store, BYTES);
});

test('a paused upload counts only the bytes received so far', async () => {
  const { store, uploads } = await open({ capacityBytes: 100_000, limits: { spaceStepBytes: 80_000 } });
  await uploads.append(await uploads.begin(), 0, chunksOf(BYTES.subarray(0, 1000)));
  await put(store, sample(2, 99_000));
});

test('an upload is refused before it uses the space reserved for the log, and keeps its bytes', async () => {
  const disk = systemDisk(new Semaphore(2));
  const room = { free: 200_000, total: 1_000_000 };
  const { uploads } = await open({ disk: { ...disk, roomNow: () => room }, limits: { spaceStepBytes: 1000 } });
  const id = await uploads.begin();
  await uploads.append(id, 0, chunksOf(BYTES.subarray(0, 100_000)));
  room.free = 50_000;
  await expect(uploads.append(id, null, chunksOf(BYTES))).rejects.toMatchObject({ code: 'diskFull' });
  expect(await uploads.size(id)).toBe(100_000);
});

test.each(['write', 'sync'] as const)('an upload ends when a %s fails', async (step) => {
  const disk = systemDisk(new Semaphore(2));
  const append = async (path: string) => {
    const failing = async () => await Promise.reject(new Fault('diskFailed', 'it did not get there'));
    return { ...(await disk.append(path)), [step]: failing };
  };
  const { folder, uploads } = await open({ disk: { ...disk, append } });
  const id = await uploads.begin();
  await expect(uploads.append(id, 0, chunksOf(BYTES))).rejects.toMatchObject({ code: 'diskFailed' });
  await expect(uploads.size(id)).rejects.toMatchObject({ code: 'notFound' });
  expect(await filesIn(folder)).toEqual([]);
});

test('an upload that was idle for an hour is removed, but not during an append', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const { folder, uploads } = await open();
  const id = await uploads.begin();
  const idle = await uploads.begin();
  const { chunks, sent, goOn } = pausing(BYTES);
  const append = uploads.append(id, 0, chunks);
  await sent;
  vi.advanceTimersByTime(LIMITS.blobUploadIdleMs - 1);
  expect(await uploads.size(idle)).toBe(0);
  vi.advanceTimersByTime(LIMITS.blobUploadIdleMs);
  await expect(uploads.size(idle)).rejects.toMatchObject({ code: 'notFound' });
  goOn();
  expect(await append).toBe(BYTES.length);
  vi.advanceTimersByTime(LIMITS.blobUploadIdleMs);
  await expect(uploads.size(id)).rejects.toMatchObject({ code: 'notFound' });
  await expect.poll(() => filesIn(folder)).toEqual([]);
});

test('nothing is left of an upload after a restart', async () => {
  const { folder, store, uploads } = await open();
  await uploads.append(await uploads.begin(), 0, chunksOf(BYTES));
  await store.close();
  const again = await openStore(folder);
  expect(await filesIn(folder)).toEqual([]);
  expect(again.index.blobs).toBe(0);
});

test('names the bytes of a source that is stored in one step', async () => {
  const { store, uploads } = await open();
  expect(await uploads.put(chunksOf(BYTES), 'team')).toEqual({ ...NAME, size: BYTES.length });
  expect(await store.stat(NAME)).toEqual({ size: BYTES.length });
});

test('keeps nothing of a source that fails while it is stored in one step', async () => {
  const { folder, uploads } = await open({ limits: { uploads: 1 } });
  const before = await filesIn(folder);
  async function* failing() {
    yield BYTES;
    throw new Error('the client is gone');
  }
  await expect(uploads.put(failing(), 'team')).rejects.toThrow('the client is gone');
  expect(await filesIn(folder)).toEqual(before);
  await expect(uploads.begin('team')).resolves.toBeTypeOf('string');
});
