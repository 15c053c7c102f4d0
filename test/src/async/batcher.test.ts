import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Batcher, type BatchPolicy, oldestWithin } from '../../../src/async/batcher.ts';

function createBatcher(policy: BatchPolicy<number> = {}) {
  const batches: (readonly number[])[] = [];
  const ends: PromiseWithResolvers<string>[] = [];
  const batcher = new Batcher((items: readonly number[]) => {
    const end = Promise.withResolvers<string>();
    batches.push(items);
    ends.push(end);
    return end.promise;
  }, policy);
  /** Adds items, and lets their batches begin. The list gets each result or error as it arrives. */
  async function add(...items: number[]): Promise<unknown[]> {
    const outcomes: unknown[] = [];
    const record = (outcome: unknown) => outcomes.push(outcome);
    for (const item of items) batcher.add(item).then(record, record);
    await nextTurn();
    return outcomes;
  }
  return { batcher, batches, ends, add };
}

test('items that arrive during a batch share the next one, and get only its outcome', async () => {
  const { batches, ends, add } = createBatcher();
  const outcomes = [await add(1, 1), await add(2), await add(3)];
  expect(batches).toEqual([[1, 1]]);
  ends[0]?.reject('failed');
  await nextTurn();
  expect(batches[1]).toEqual([2, 3]);
  expect(outcomes).toEqual([['failed', 'failed'], [], []]);
  ends[1]?.resolve('done');
  await nextTurn();
  expect(outcomes.slice(1)).toEqual([['done'], ['done']]);
});

test('gathers items for as long as the policy says', async () => {
  const pause = Promise.withResolvers<void>();
  const { batches, add } = createBatcher({ gather: () => pause.promise });
  await add(1);
  await add(2);
  pause.resolve();
  await nextTurn();
  expect(batches).toEqual([[1, 2]]);
});

test('limits the size of batches and how many run at once', async () => {
  const select = oldestWithin({ items: 2, bytes: 10 }, (size: number) => size);
  const { batches, ends, add } = createBatcher({ select, atOnce: 3 });
  await add(1, 2, 3, 99, 4, 6);
  expect(batches).toEqual([[1, 2], [3], [99]]);
  ends[1]?.resolve('done');
  await nextTurn();
  expect(batches[3]).toEqual([4, 6]);
});

test('rejected items never run, and later ones do', async () => {
  const { batcher, batches, ends, add } = createBatcher();
  const outcomes = [await add(1), await add(2)];
  batcher.rejectWaiting('closed');
  ends[0]?.resolve('done');
  await nextTurn();
  await add(3);
  expect(outcomes).toEqual([['done'], ['closed']]);
  expect(batches).toEqual([[1], [3]]);
});

test.each([1, 2])('is settled only after all %i batches', async (count) => {
  const { batcher, ends, add } = createBatcher();
  for (let item = 0; item < count; item += 1) await add(item);
  const settled = batcher.settled();
  for (let batch = 0; batch < count; batch += 1) {
    expect(await Promise.race([settled, nextTurn('pending')])).toBe('pending');
    ends[batch]?.reject('failed');
  }
  await settled;
});
