import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { BLOB_LIMITS } from '../../../node/blobs/bytes/limits.ts';
import { FolderCheck } from '../../../node/blobs/local/folder-check.ts';
import type { LocalStore } from '../../../node/blobs/local/local-store.ts';
import { openLocalStore } from '../../../node/blobs/local/open-local-store.ts';
import { ResultDatabase } from '../../../node/blobs/results/result-database.ts';
import type { AttemptKey, AttemptLayout } from '../../../node/platform/attempts/attempt-layout.ts';
import { loadNodeKey } from '../../../node/platform/libp2p/identity.ts';
import { type Ending, readOutcome, writeOutcome } from '../../../node/runner/folders/outcome-file.ts';
import { OutcomeSlots } from '../../../node/runner/folders/outcome-slots.ts';
import { openDataFolder } from '../../../node/server/storage/data-folder.ts';
import { expectAppliedEntries, openLogStore } from '../../../node/server/storage/log-store.ts';
import { withRepair } from '../../../node/server/storage/repair-advice.ts';
import { switchState } from '../../../node/server/storage/state-folder.ts';
import { openStateStore } from '../../../node/server/storage/state-store.ts';
import { ImageRecords } from '../../../node/worker/images/image-records.ts';
import { bufferedBlobs, nameOf, put, read, sample } from '../blobs/support.ts';
import { hardState, range, request } from '../server/storage/log-builders.ts';
import { contents, jobId, jobRecord } from '../server/storage/state-builders.ts';
import { memoryFolder } from '../server/storage/temp-folder.ts';
import { forEachDamage, TIMEOUT_MS } from './for-each-damage.ts';

test('the log and the state are complete or refused', { timeout: TIMEOUT_MS }, async () => {
  const folder = await memoryFolder();
  const states = new Map<number, unknown>();
  // Each opening turns the earlier writes into a table. The last writes stay in the write-ahead logs.
  for (let index = 1; index <= 9;) {
    const log = await openLogStore(join(folder, 'log'));
    const store = await openStateStore(join(folder, 'state'));
    for (const last = index + 2; index <= last; index++) {
      await log.persist(request({ hardState: hardState(1, index), entries: range(index, index) }));
      await store.write(
        [jobRecord(jobId(index), 'succeeded', index), jobRecord(jobId(index + 1), 'queued', index)],
        index,
      );
      states.set(index, await contents(store));
      if (index === 4) await store.flush();
    }
    await store.close();
    await log.close();
  }
  await switchState(join(folder, 'state'), 'state-1');
  await forEachDamage(folder, async (copy) => {
    await using stack = new AsyncDisposableStack();
    const log = stack.adopt(await openLogStore(join(copy, 'log')), (opened) => opened.close());
    const store = stack.adopt(await openStateStore(join(copy, 'state')), (opened) => opened.close());
    expectAppliedEntries(log, store);
    expect(log.loaded.hardState).toEqual(hardState(1, 9));
    expect(log.loaded.entries.map(({ index }) => index)).toEqual([...states.keys()]);
    // An earlier state is completed from the log.
    expect(await contents(store)).toEqual(states.get(store.applied));
  });
});

test('a blob is right or absent, and a damaged index is rebuilt', { timeout: TIMEOUT_MS }, async () => {
  const folder = await memoryFolder();
  const openBlobs = (path: string): Promise<LocalStore> => openLocalStore(path, { capacityBytes: 2 ** 30 });
  const inline = bufferedBlobs(12, 2000);
  const packed = bufferedBlobs(3, 10_000, 100);
  const files = [sample(200, 20_000), sample(201, 400_000)].map((bytes) => ({ name: nameOf(bytes), bytes }));
  const first = await openBlobs(folder);
  first.allowPacks();
  await first.putMany(packed, { keepUntil: null, acknowledge: 'durable' });
  for (const { bytes } of [...inline.slice(3), ...files]) await put(first, bytes);
  await first.close();
  const second = await openBlobs(folder);
  for (const { bytes } of inline.slice(0, 3)) await put(second, bytes);
  await second.close();

  await forEachDamage(folder, async (copy, { file, kind }) => {
    await using stack = new AsyncDisposableStack();
    const store = stack.adopt(await openBlobs(copy), (opened) => opened.close());
    await new FolderCheck({ store, disk: store.disk, logger: pino({ enabled: false }) }, BLOB_LIMITS).run();
    const listed = await store.index.listAfter(null, 1000);
    expect(store.index.blobs).toBe(listed.length);
    expect((await store.index.leastUsed({ limit: 1000, after: null })).blobs).toHaveLength(listed.length);
    const lost = [];
    for (const blob of [...inline, ...packed, ...files]) {
      const bytes = await read(store, blob.name).catch(() => null);
      if (bytes === null) lost.push(blob);
      else expect(bytes.equals(blob.bytes)).toBe(true);
    }
    expect((await store.sizes(lost.map(({ name }) => name))).filter((size) => size !== null)).toEqual([]);
    if (!file.startsWith('index/')) return;
    expect(store.damaged).toBe(0);
    expect(lost.filter((blob) => !inline.includes(blob)).map(({ name }) => name.hash)).toEqual([]);
    // The end of a write-ahead log can also be lost in a crash.
    if (lost.length > 0 && !file.endsWith('.log')) expect(store.index.storeId).not.toBe(first.index.storeId);
    if (kind === 'flip' && store.index.damage?.message.includes('wrong checksum')) expect(lost.length).toBeLessThan(4);
  });
});

test('the result of an action is right or absent, and can be stored again', { timeout: TIMEOUT_MS }, async () => {
  const folder = await memoryFolder();
  const options = { max: 1000, maxBytes: 2 ** 30, touchEveryMs: 1000, now: () => 1, onLost: () => {} };
  const results = bufferedBlobs(40, 300);
  for (const some of [results.slice(0, 30), results.slice(30)]) {
    const table = await ResultDatabase.open(folder, options);
    for (const { name, bytes } of some) await table.put(name.hash, bytes);
    await table.close();
  }
  await forEachDamage(folder, async (copy) => {
    await using stack = new AsyncDisposableStack();
    const table = stack.adopt(await ResultDatabase.open(copy, options), (opened) => opened.close());
    for (const { name, bytes } of results) {
      if (table.find(name.hash) === null) await table.put(name.hash, bytes);
      expect(Buffer.compare(table.find(name.hash)!.bytes, bytes)).toBe(0);
    }
  });
});

test('the identity of a node is right or refused, and its lock is created again', { timeout: TIMEOUT_MS }, async () => {
  const folder = await memoryFolder();
  const original = await openDataFolder(folder);
  await original.rebind('the-cluster', 'the-node');
  const key = await loadNodeKey(original);
  await original.close();
  await forEachDamage(folder, async (copy, { file }) => {
    await using stack = new AsyncDisposableStack();
    const opening = openDataFolder(copy);
    if (file.startsWith('lock/')) await expect(opening).resolves.toBeDefined();
    const damaged = stack.adopt(await opening, (opened) => opened.close());
    expect(damaged.format).toEqual(original.format);
    const loaded = await loadNodeKey(damaged).catch((error: unknown) => {
      throw withRepair(error);
    });
    expect(loaded.equals(key)).toBe(true);
  });
});

test('the outcome of an attempt is right or unknown', async () => {
  const folder = await memoryFolder();
  const key = { job: jobId(1), attempt: 1 } as AttemptKey;
  const ending = { startedAt: 1, endedAt: 2, end: { outcome: 'failed', exitCode: 1 }, incarnation: 'i' } as Ending;
  const layoutIn = (path: string) => ({ outcome: join(path, 'outcome') }) as AttemptLayout;
  writeOutcome(layoutIn(folder), ending);
  new OutcomeSlots(join(folder, 'outcomes')).write(key, ending);
  await forEachDamage(folder, async (copy) => {
    expect(readOutcome(layoutIn(copy)) ?? ending).toMatchObject(ending);
    for (const slot of new OutcomeSlots(join(copy, 'outcomes')).recovered) expect(slot).toMatchObject({ key, ending });
  });
});

test('a damaged record of an image still demands credentials, and names no other image', async () => {
  const folder = join(await memoryFolder(), 'records');
  await mkdir(folder);
  await new ImageRecords({ folder }).add('id', { access: 'credentials', names: ['registry/private:1'] });
  await forEachDamage(folder, async (copy) => {
    const record = await new ImageRecords({ folder: copy }).get('id');
    expect(record?.access).toBe('credentials');
    expect([[], ['registry/private:1']]).toContainEqual(record?.names);
  });
});
