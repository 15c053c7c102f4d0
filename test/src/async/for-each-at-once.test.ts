import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';

test('no more items are taken than are worked on', async () => {
  let open = 0;
  let most = 0;
  let ended = 0;
  function* items(): Generator<number, void> {
    for (let at = 0; at < 10; at += 1) yield (most = Math.max(most, (open += 1)));
  }
  await forEachAtOnce(items(), 3, async () => {
    await nextTurn();
    open -= 1;
    ended += 1;
  });
  expect(most).toBe(3);
  expect(ended).toBe(10);
});

test('after a failure nothing is started, and what runs ends first', async () => {
  const ended: number[] = [];
  const working = forEachAtOnce([1, 2, 3], 2, async (item) => {
    if (item === 2) throw new Error('failed');
    await nextTurn();
    ended.push(item);
  });
  await expect(working).rejects.toThrow('failed');
  expect(ended).toEqual([1]);
});
