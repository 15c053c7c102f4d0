import { truncate } from 'node:fs/promises';
import { pino } from 'pino';
import { describe, expect, test } from 'vitest';
import { type Disk, type OpenFile, systemDisk } from '../../../node/blobs/bytes/disk.ts';
import { FolderCheck } from '../../../node/blobs/local/folder-check.ts';
import { BLOB_LIMITS } from '../../../node/blobs/bytes/limits.ts';
import { openLocalStore } from '../../../node/blobs/local/open-local-store.ts';
import { Semaphore } from '../../../src/async/semaphore.ts';
import type { LocalUploads } from '../../../node/blobs/local-uploads.ts';
import { memoryFolder, tempFolder } from '../server/storage/temp-folder.ts';
import {
  asSurplus,
  chunksOf,
  filesIn,
  bufferedBlobs,
  nameOf,
  openStore,
  put,
  read,
  sample,
  uploadsTo,
} from './support.ts';

class Cut extends Error {}

/** Simulates a power failure at the operation with this number: half of the unsynced data is lost. */
class CutDisk {
  readonly disk: Disk;
  readonly #inner = systemDisk(new Semaphore(2));
  readonly #written = new Map<string, { written: number; synced: number }>();
  #left: number;
  #isOff = false;

  constructor(cutAt: number) {
    this.#left = cutAt;
    const step = async <Result>(work: () => Promise<Result>): Promise<Result> => {
      if (this.#isOff || this.#left <= 0) return await this.#off();
      this.#left -= 1;
      return await work();
    };
    const inner = this.#inner;
    this.disk = {
      ...inner,
      create: (path) => step(async () => this.#watch(path, await inner.create(path), step)),
      append: (path) => step(async () => this.#watch(path, await inner.append(path), step)),
      rename: (from, to) =>
        step(async () => {
          await inner.rename(from, to);
          const state = this.#written.get(from);
          if (state !== undefined) this.#written.set(to, state);
          this.#written.delete(from);
        }),
      remove: (path) => step(() => inner.remove(path)),
      makeFolder: (path) => step(() => inner.makeFolder(path)),
      syncFolder: (path) => step(() => inner.syncFolder(path)),
    };
  }

  get wasCut(): boolean {
    return this.#isOff;
  }

  async #off(): Promise<never> {
    if (!this.#isOff) {
      this.#isOff = true;
      for (const [path, { written, synced }] of this.#written) {
        if (written > synced) await truncate(path, Math.floor((written + synced) / 2)).catch(() => {});
      }
    }
    throw new Cut('power failure');
  }

  #watch(path: string, file: OpenFile, step: <Result>(work: () => Promise<Result>) => Promise<Result>): OpenFile {
    const state = this.#written.get(path) ?? { written: 0, synced: 0 };
    this.#written.set(path, state);
    return {
      ...file,
      size: file.size,
      write: (bytes) =>
        step(async () => {
          await file.write(bytes);
          state.written += bytes.length;
        }),
      writeAll: (parts) =>
        step(async () => {
          await file.writeAll(parts);
          state.written += Buffer.concat(parts).length;
        }),
      sync: () =>
        step(async () => {
          // Data written during the sync may not be durable.
          const { written } = state;
          await file.sync();
          state.synced = written;
        }),
    };
  }
}

const KEPT = sample(1, 5000);
const COMING = sample(2, 30_000);

describe('a crash at any step', () => {
  test.each(['of a put', 'of an upload', 'of an eviction'] as const)(
    '%s leaves no wrong blob and no partial file',
    async (what) => {
      let steps = 0;
      for (let cutAt = 0; ; cutAt += 1) {
        const folder = await tempFolder();
        const before = await openLocalStore(folder, { capacityBytes: 1e9 });
        await put(before, KEPT);
        await before.close();
        const cut = new CutDisk(cutAt);
        const acknowledged = await crashing(folder, cut, what);
        const store = await openStore(folder);
        await new FolderCheck({ store, disk: store.disk, logger: pino({ level: 'silent' }) }, BLOB_LIMITS).run();
        for (const file of await filesIn(folder)) expect([nameOf(KEPT).hash, nameOf(COMING).hash]).toContain(file);
        const there = await store.stat(nameOf(COMING));
        if (acknowledged) expect(there).toEqual({ size: COMING.length });
        if (there !== null) expect((await read(store, nameOf(COMING))).equals(COMING)).toBe(true);
        const kept = await store.stat(nameOf(KEPT));
        if (what !== 'of an eviction') expect(kept).toEqual({ size: KEPT.length });
        if (kept !== null) expect((await read(store, nameOf(KEPT))).equals(KEPT)).toBe(true);
        expect((await put(store, COMING)).size).toBe(COMING.length);
        await store.close();
        steps = cutAt;
        if (!cut.wasCut) break;
      }
      expect(steps).toBeGreaterThan(9);
    },
  );
});

test('a crash at any step of writing and rewriting a pack loses no acknowledged blob', async () => {
  const blobs = bufferedBlobs(8, 10_000);
  const kept = blobs.slice(0, 3);
  for (let cutAt = 0, wasCut = true; wasCut; cutAt += 1) {
    const folder = await memoryFolder();
    const cut = new CutDisk(cutAt);
    let acknowledged = false;
    const work = async (): Promise<void> => {
      const crashed = await openStore(folder, { disk: cut.disk });
      await using _ = { [Symbol.asyncDispose]: () => crashed.close() };
      crashed.allowPacks();
      await crashed.putMany(blobs, { keepUntil: null });
      acknowledged = true;
      for (const { name } of blobs.slice(kept.length)) await crashed.remove(name, asSurplus);
      await crashed.reclaim();
    };
    await work().catch((error: unknown) => expect(cut.wasCut, String(error)).toBe(true));
    const store = await openStore(folder);
    await new FolderCheck({ store, disk: store.disk, logger: pino({ level: 'silent' }) }, BLOB_LIMITS).run();
    const found = (await store.readMany(blobs.map(({ name }) => name))).map((bytes) => bytes !== null);
    expect(found.filter(Boolean).length).toEqual(store.index.blobs);
    expect(store.damaged).toBe(0);
    if (acknowledged) expect(found.slice(0, kept.length)).toEqual([true, true, true]);
    expect(await filesIn(folder)).toHaveLength(store.index.packs.size);
    await store.close();
    ({ wasCut } = cut);
  }
});

type Crashing = 'of a put' | 'of an upload' | 'of an eviction';

async function upload(uploads: LocalUploads): Promise<void> {
  try {
    const id = await uploads.begin();
    await uploads.append(id, 0, chunksOf(COMING.subarray(0, 12_000), 12_000));
    await uploads.append(id, 12_000, chunksOf(COMING.subarray(12_000), 18_000));
    await uploads.finish(id, nameOf(COMING), { keepUntil: null });
  } finally {
    await uploads.close();
  }
}

/** @returns whether the put was acknowledged before the power failure */
async function crashing(folder: string, cut: CutDisk, what: Crashing): Promise<boolean> {
  const capacityBytes = what === 'of an eviction' ? COMING.length + 100 : 1e9;
  const limits = { syncEveryBytes: 10_000 };
  try {
    const store = await openLocalStore(folder, { capacityBytes, limits, disk: cut.disk });
    try {
      if (what === 'of an upload') await upload(uploadsTo(store, limits));
      else await store.put(nameOf(COMING), chunksOf(COMING, 6000), { size: COMING.length, keepUntil: null });
      return true;
    } finally {
      await store.close();
    }
  } catch (error) {
    if (!cut.wasCut) throw error;
    return false;
  }
}
