import { expect, it } from 'vitest';
import { JobWindow } from '../../../../../node/server/http/batch/job-window.ts';

it('submits chunks in order, and no more jobs at once than fit', async () => {
  const window = new JobWindow(10);
  const submitted: string[] = [];
  const chunk = (name: string, jobs: number) => {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const done = window.run(jobs, () => {
      submitted.push(name);
      return promise;
    });
    return { done, resolve, reject };
  };
  const [a, b, c, d] = [chunk('a', 6), chunk('b', 4), chunk('c', 5), chunk('d', 1)] as const;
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
