import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SharedTasks } from '../../../src/async/shared-tasks.ts';

test('concurrent callers of a key share one task, and later ones start another', async () => {
  const tasks = new SharedTasks<number>();
  let starts = 0;
  const start = async () => (starts += 1);
  expect(await Promise.all(['a', 'a', 'b'].map((key) => tasks.run(key, start)))).toEqual([1, 1, 2]);
  await expect(tasks.run('a', () => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
  expect(await tasks.run('a', start)).toBe(3);
});

test('a task is stopped when its last caller leaves, and nobody joins it then', async () => {
  const tasks = new SharedTasks();
  const started: (PromiseWithResolvers<void> & { readonly stop: AbortSignal })[] = [];
  /** @returns a function that leaves */
  function join(): () => Promise<void> {
    const caller = new AbortController();
    const result = tasks.runAbortable('a', caller.signal, (stop) => {
      const task = { stop, ...Promise.withResolvers<void>() };
      started.push(task);
      return task.promise;
    });
    return async () => {
      caller.abort(new Error('left'));
      await expect(result).rejects.toThrow('left');
    };
  }
  const leaveFirst = join();
  const leaveSecond = join();
  await leaveFirst();
  expect(started.map(({ stop }) => stop.aborted)).toEqual([false]);
  await leaveSecond();
  join();
  expect(started.map(({ stop }) => stop.aborted)).toEqual([true, false]);
  started[0]?.reject(new Error('stopped'));
  await nextTurn();
  expect(tasks.running('a')).toBeDefined();
});
