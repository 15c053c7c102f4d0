import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Semaphore } from '../../../src/async/semaphore.ts';

test('admits waiting callers in order as others succeed or fail', async () => {
  const semaphore = new Semaphore(2);
  const started: number[] = [];
  const works = Array.from({ length: 4 }, () => Promise.withResolvers<void>());
  for (const [index, { promise }] of works.entries()) {
    const work = async (): Promise<void> => {
      started.push(index);
      await promise;
    };
    semaphore.run(work).catch(() => undefined);
  }
  await nextTurn();
  expect(started).toEqual([0, 1]);
  works[1]?.reject(new Error('failed'));
  await nextTurn();
  expect(started).toEqual([0, 1, 2]);
  works[0]?.resolve();
  await nextTurn();
  expect(started).toEqual([0, 1, 2, 3]);
});
