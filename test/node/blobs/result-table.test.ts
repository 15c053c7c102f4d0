import { expect, test } from 'vitest';
import { ResultTable } from '../../../node/blobs/results/result-table.ts';
import { tempFolder } from '../server/storage/temp-folder.ts';

const keyOf = (n: number): string => String(n).padStart(64, '0');

test('the oldest results are dropped when all have too many bytes, also after a restart', async () => {
  const folder = await tempFolder();
  let now = 0;
  const fill = async (numbers: readonly number[]): Promise<readonly number[]> => {
    const table = await ResultTable.open(folder, {
      max: 100,
      maxBytes: 300,
      touchEveryMs: 1000,
      now: () => (now += 1),
    });
    for (const n of numbers) await table.put(keyOf(n), new Uint8Array(100));
    const found = await Promise.all([1, 2, 3, 4, 5].map(async (n) => ((await table.get(keyOf(n))) === null ? [] : n)));
    await table.close();
    return found.flat();
  };
  expect(await fill([1, 2, 2, 3])).toEqual([1, 2, 3]);
  expect(await fill([4, 5])).toEqual([3, 4, 5]);
});
