import { Level } from 'level';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ResultDatabase } from '../../../node/blobs/results/result-database.ts';
import { tempFolder } from '../server/storage/temp-folder.ts';

const keyOf = (n: number): string => String(n).padStart(64, '0');

test('the oldest results are dropped when all have too many bytes, also after a restart', async () => {
  const folder = await tempFolder();
  let now = 0;
  const fill = async (numbers: readonly number[]): Promise<readonly number[]> => {
    const table = await ResultDatabase.open(folder, {
      max: 100,
      maxBytes: 300,
      touchEveryMs: 1000,
      now: () => (now += 1),
      onLost: () => {},
    });
    for (const n of numbers) await table.put(keyOf(n), new Uint8Array(100));
    const found = [1, 2, 3, 4, 5].map((n) => (table.find(keyOf(n)) === null ? [] : n));
    await table.close();
    return found.flat();
  };
  expect(await fill([1, 2, 2, 3])).toEqual([1, 2, 3]);
  expect(await fill([4, 5])).toEqual([3, 4, 5]);
});

async function openTable(folder: string, { max = 1000, onLost = (_: unknown) => {} } = {}): Promise<ResultDatabase> {
  const table = await ResultDatabase.open(folder, { max, maxBytes: 2 ** 30, touchEveryMs: 1000, now: () => 1, onLost });
  onTestFinished(() => table.close());
  return table;
}

/** Watches the writes of all databases. Timers stand still. */
function watchWrites() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const batch = vi.spyOn(Level.prototype, 'batch');
  onTestFinished(() => {
    batch.mockRestore();
    vi.useRealTimers();
  });
  return batch;
}

test('a result that cannot be written is reported, and no longer counts for the limits', async () => {
  const lost = Promise.withResolvers<unknown>();
  const table = await openTable(await tempFolder(), { max: 2, onLost: lost.resolve });
  watchWrites().mockRejectedValueOnce(new Error('the disk is full'));
  await table.put(keyOf(3), Uint8Array.of(3));
  vi.runOnlyPendingTimers();
  expect(await lost.promise).toEqual(new Error('the disk is full'));
  for (const n of [1, 2]) await table.put(keyOf(n), Uint8Array.of(n));
  expect([1, 2, 3].map((n) => table.find(keyOf(n))?.bytes[0])).toEqual([1, 2, undefined]);
});

test('a replacement is synced before it is acknowledged, and fails if the earlier result remains', async () => {
  const folder = await tempFolder();
  const first = await openTable(folder);
  await first.put(keyOf(1), Uint8Array.of(1));
  await first.close();
  const table = await openTable(folder);
  const writes = watchWrites();
  await table.put(keyOf(1), Uint8Array.of(2));
  expect(writes).toHaveBeenCalledExactlyOnceWith(expect.anything(), { sync: true });
  writes.mockRejectedValueOnce(new Error('the disk is full'));
  await expect(table.put(keyOf(1), Uint8Array.of(3))).rejects.toMatchObject({ code: 'diskFailed' });
});

describe('costs', () => {
  test('results are found at once, and share one write', async () => {
    const folder = await tempFolder();
    const table = await openTable(folder);
    const writes = watchWrites();
    for (let n = 0; n < 100; n += 1) await table.put(keyOf(n % 50), Uint8Array.of(n));
    expect(table.find(keyOf(7))?.bytes[0]).toBe(57);
    await table.close();
    expect(writes).toHaveBeenCalledTimes(1);
    expect((await openTable(folder)).find(keyOf(7))?.bytes[0]).toBe(57);
  });

  test('large results do not wait in memory', async () => {
    const table = await openTable(await tempFolder());
    const writes = watchWrites();
    await table.put(keyOf(1), new Uint8Array(2 ** 20));
    expect(writes.mock.settledResults).toMatchObject([{ type: 'fulfilled' }]);
  });
});
