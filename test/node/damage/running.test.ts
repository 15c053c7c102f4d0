import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ResultDatabase } from '../../../node/blobs/results/result-database.ts';
import { ANY_ROOM } from '../../../node/server/storage/log-room.ts';
import { createSnapshotInbox } from '../../../node/server/storage/snapshot-inbox.ts';
import { openStateStore } from '../../../node/server/storage/state-store.ts';
import { FEATURES } from '../../../src/base/features.ts';
import { decodeRecord, encodeRecord } from '../../../src/state/codec.ts';
import type { ClusterRecord } from '../../../src/state/tables/records.ts';
import { openStateDatabase } from '../../../node/server/storage/state-database.ts';
import { flipInTable } from '../../support/file-damage.ts';
import { job, jobId, nodeRecord } from '../server/storage/state-builders.ts';
import { memoryFolder } from '../server/storage/temp-folder.ts';

/** Compression leaves this text as it is. */
const TEXT = 'Zq7wX4Kd9Vb';

describe('a state that is damaged while it is open', () => {
  async function openWithTable(level: number) {
    const folder = await memoryFolder();
    const faults: Error[] = [];
    const store = await openStateStore(folder, 0, ANY_ROOM, (fault) => faults.push(fault));
    onTestFinished(() => store.close());
    await store.write(
      [{ table: 'cluster', key: 'cluster', value: { level } as ClusterRecord }, nodeRecord('a', TEXT)],
      1,
    );
    await store.flush();
    return { folder, store, faults };
  }

  test('does not return a changed record', async () => {
    const { folder, store } = await openWithTable(FEATURES.valueChecksums);
    await flipInTable(join(folder, 'state-1'), TEXT);
    await expect(store.get('node', 'a')).rejects.toMatchObject({ code: 'corrupt' });
  });

  test('does not reach another member or a backup, even without checksums in its records', async () => {
    const { folder, store, faults } = await openWithTable(FEATURES.valueChecksums - 1);
    await flipInTable(join(folder, 'state-1'), TEXT);
    const dump = await store.dump();
    onTestFinished(() => dump.close());
    await expect(createSnapshotInbox(await memoryFolder()).receive(dump.chunks)).rejects.toThrow(/wrong checksum/);
    expect(faults).toMatchObject([{ code: 'corrupt' }]);
    await expect(store.write([], 2)).rejects.toMatchObject({ code: 'corrupt' });
  });

  test.each([
    [FEATURES.valueChecksums - 1, 2],
    [FEATURES.valueChecksums, 3],
  ])('of level %i writes records of version %i after a restart', async (level, version) => {
    const { folder, store } = await openWithTable(level);
    await store.close();
    const again = await openStateStore(folder);
    await again.write([nodeRecord('b', '1')], 2);
    await again.close();
    await using database = await openStateDatabase(join(folder, 'state-1'));
    expect((await database.get('nb'))?.[0]).toBe(version);
  });
});

test('no record with a checksum is read after a flipped bit or a truncation', () => {
  const bytes = encodeRecord('job', job(jobId(1), 'succeeded'), 'checked');
  expect(decodeRecord('job', bytes).id).toBe(jobId(1));
  for (const [at, byte] of bytes.entries()) {
    expect(() => decodeRecord('job', bytes.subarray(0, at)), `cut at ${at}`).toThrow(/record/);
    for (let bit = 0; bit < 8; bit++) {
      expect(() => decodeRecord('job', bytes.with(at, byte ^ (1 << bit))), `byte ${at}`).toThrow(/record/);
    }
  }
});

describe('an action cache that is damaged while it is open', () => {
  const KEY = 'ab'.repeat(32);

  async function openWithTable(format: 'checked' | 'plain') {
    const folder = await memoryFolder();
    const losses: unknown[] = [];
    const limits = { max: 10, maxBytes: 1000, touchEveryMs: 1000, now: () => 1 };
    const options = {
      ...limits,
      hasChecksums: () => format === 'checked',
      onLost: (loss: unknown) => void losses.push(loss),
    };
    const first = await ResultDatabase.open(folder, options);
    await first.put(KEY, Buffer.from(TEXT));
    await first.close();
    const table = await ResultDatabase.open(folder, options);
    onTestFinished(() => table.close());
    expect(Buffer.from(table.find(KEY)?.bytes ?? []).toString()).toBe(TEXT);
    return { folder, table, losses };
  }

  test('does not return a changed result', async () => {
    const { folder, table, losses } = await openWithTable('checked');
    await flipInTable(folder, TEXT);
    expect(table.find(KEY)).toBeNull();
    expect(losses).toMatchObject([{ code: 'corrupt' }]);
  });

  test('is discarded when it is verified, and accepts results again', async () => {
    const { folder, table } = await openWithTable('plain');
    await flipInTable(folder, TEXT);
    await table.check();
    expect(table.find(KEY)).toBeNull();
    await table.put(KEY, Uint8Array.of(1));
    expect(table.find(KEY)?.bytes).toEqual(Uint8Array.of(1));
  });
});
