import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { closeSync, mkdtempSync, openSync, rmdirSync } from 'node:fs';
import { readdir, rm, statfs, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { openLocalStore } from '../../../../node/blobs/local/open-local-store.ts';
import { blobName } from '../../../../src/content/cas/digest.ts';
import { openDataFolder } from '../../../../node/server/storage/data-folder.ts';
import { openLogStore } from '../../../../node/server/storage/log-store.ts';
import { openStateStore } from '../../../../node/server/storage/state-store.ts';
import { data, hardState, range, request } from './log-builders.ts';
import { contents, nodeRecord } from './state-builders.ts';
import { needs } from '../../../support/needs/needs.ts';

const MEGABYTES = 8;
let folder: string;

/**
 * A disk of its own, so that it can be filled; that needs root. It is reached through an open descriptor only, so that
 * it goes with the process, however that ends.
 */
function mount(): number {
  const at = mkdtempSync(join(tmpdir(), 'quorate-full-'));
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${MEGABYTES}m`, 'tmpfs', at], { stdio: 'pipe' });
    const descriptor = openSync(at, 'r');
    execFileSync('umount', ['--lazy', at], { stdio: 'pipe' });
    return descriptor;
  } finally {
    rmdirSync(at);
  }
}

function sha256Of(bytes: Uint8Array) {
  return blobName('sha256', createHash('sha256').update(bytes).digest('hex'));
}

describe('on a full disk', needs('mounts'), () => {
  beforeAll(() => {
    const disk = mount();
    folder = `/proc/self/fd/${disk}`;
    return () => closeSync(disk);
  });

  beforeEach(async () => {
    for (const name of await readdir(folder)) await rm(join(folder, name), { recursive: true });
  });

  async function fill(): Promise<void> {
    const { bavail, bsize } = await statfs(folder);
    await writeFile(join(folder, 'filler'), Buffer.alloc(bavail * bsize));
  }

  test('the log accepts no more writes, and contains everything durable after a restart', async () => {
    const path = join(folder, 'log');
    const store = await openLogStore(path);
    await store.persist(request({ hardState: hardState(1), entries: range(1, 3) }));
    await fill();
    const large = 'x'.repeat(100_000);
    const calls = [4, 5, 6].map((index) => store.persist(request({ entries: [data(index, 1, large)] })));
    for (const result of await Promise.allSettled(calls)) {
      expect(result).toMatchObject({ status: 'rejected', reason: { code: 'diskFull' } });
    }
    await rm(join(folder, 'filler'));
    await expect(store.persist(request({ entries: [data(4)] }))).rejects.toMatchObject({ code: 'diskFull' });
    await store.close();
    const again = await openLogStore(path);
    expect(again.loaded.entries.slice(0, 3)).toEqual(range(1, 3));
    expect(again.loaded.entries.length).toBeLessThanOrEqual(6);
    await again.persist(request({ truncateFrom: 4, hardState: hardState(2), entries: [data(4, 2)] }));
    await again.close();
  });

  test('a vote fails if only the vote file cannot be written', async () => {
    const path = join(folder, 'log');
    const store = await openLogStore(path);
    await store.persist(request({ hardState: hardState(1), entries: range(1, 3) }));
    await fill();
    const outcome = store.persist(request({ hardState: hardState(2) }));
    await expect(outcome).rejects.toMatchObject({ code: 'diskFull' });
    await store.close();
    await rm(join(folder, 'filler'));
    const again = await openLogStore(path);
    expect([1, 2]).toContain(again.loaded.hardState.term);
    await again.close();
  });

  test('the state accepts no more writes, and is consistent after a restart', async () => {
    const path = join(folder, 'state');
    const store = await openStateStore(path);
    await store.write([nodeRecord('n', '1')], 1);
    await fill();
    let written = 1;
    const failing = async () => {
      for (; written < 1000; written++) await store.write([nodeRecord('n', 'x'.repeat(50_000))], written + 1);
    };
    await expect(failing()).rejects.toMatchObject({ code: 'diskFull' });
    await expect(store.write([], 2000)).rejects.toMatchObject({ code: 'diskFull' });
    await expect(store.flush()).rejects.toMatchObject({ code: 'diskFull' });
    await store.close();
    await rm(join(folder, 'filler'));
    const again = await openStateStore(path);
    expect((await contents(again)).applied).toBe(written);
    await again.close();
  });

  test('a failed flush is reported', async () => {
    const store = await openStateStore(join(folder, 'state'));
    await store.write([nodeRecord('n', 'x'.repeat(1_000_000))], 1);
    await fill();
    await expect(store.flush()).rejects.toMatchObject({ code: 'diskFull' });
    await store.close();
  });

  test('a blob is refused and leaves no files', async () => {
    const store = await openLocalStore(join(folder, 'blobs'), { capacityBytes: 1024 ** 3 });
    const bytes = Buffer.alloc(1024 * 1024, 7);
    const name = sha256Of(bytes);
    const unknown = { size: null, keepUntil: null };
    async function* chunks(times: number) {
      for (let at = 0; at < times; at++) yield bytes;
    }
    await expect(store.put(name, chunks(MEGABYTES + 1), unknown)).rejects.toMatchObject({ code: 'diskFull' });
    expect(await readdir(join(folder, 'blobs', 'incoming'))).toEqual([]);
    expect((await store.put(name, chunks(1), unknown)).size).toBe(bytes.length);
    // To the last byte, as others fill it: what is announced is refused, and what the index cannot write is reported too.
    await fill();
    const other = sha256Of(Buffer.alloc(1000, 8));
    async function* few() {
      yield Buffer.alloc(1000, 8);
    }
    await expect(store.put(other, few(), { size: 1000, keepUntil: null })).rejects.toMatchObject({ code: 'diskFull' });
    expect((await store.open(name, { start: 0, end: 10 })).size).toBe(bytes.length);
    await rm(join(folder, 'filler'));
    expect((await store.put(other, few(), { size: 1000, keepUntil: null })).existed).toBe(false);
    await store.close();
  });

  test('the data folder reports it with a code', async () => {
    const path = join(folder, 'data');
    const open = await openDataFolder(path);
    await fill();
    await expect(open.writeSecret('admin.token', 'x'.repeat(100_000))).rejects.toMatchObject({ code: 'diskFull' });
    expect(await open.readSecret('admin.token')).toBeNull();
    await open.close();
  });
});
