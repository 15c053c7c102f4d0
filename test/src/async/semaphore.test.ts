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

test('admits work in order by its weight, and heavier work alone', async () => {
  const semaphore = new Semaphore(10);
  const submitted: string[] = [];
  const chunk = (name: string, jobs: number) => {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const done = semaphore.run(() => {
      submitted.push(name);
      return promise;
    }, jobs);
    return { done, resolve, reject };
  };
  const a = chunk('a', 6);
  const b = chunk('b', 4);
  const c = chunk('c', 5);
  const d = chunk('d', 1);
  expect(submitted).toEqual(['a', 'b']);
  b.resolve();
  await b.done;
  expect(submitted).toEqual(['a', 'b']);
  a.reject(new Error('no leader'));
  await expect(a.done).rejects.toThrow('no leader');
  expect(submitted).toEqual(['a', 'b', 'c', 'd']);
  const large = chunk('large', 99);
  for (const { done, resolve } of [c, d]) {
    resolve();
    await done;
  }
  large.resolve();
  await large.done;
  expect(submitted.at(-1)).toBe('large');
});

test('a caller that aborts takes no place, and a place is freed only once', async () => {
  const semaphore = new Semaphore(1);
  const release = await semaphore.acquire();
  const stop = new AbortController();
  const aborted = semaphore.acquire(stop.signal);
  const second = semaphore.acquire();
  const third = semaphore.acquire();
  stop.abort(new Error('left'));
  await expect(aborted).rejects.toThrow('left');
  release();
  release();
  await second;
  expect(await Promise.race([third, nextTurn('pending')])).toBe('pending');
});
