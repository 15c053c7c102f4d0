import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { KeyedLock } from '../../../src/async/keyed-lock.ts';

test('runs work on other keys concurrently, and on the same key in order, even after a failure', async () => {
  const lock = new KeyedLock(String);
  const started: string[] = [];
  const first = Promise.withResolvers<void>();
  const all = Promise.allSettled([
    lock.run('a', () => first.promise),
    lock.run('b', async () => started.push('b')),
    lock.runAll(['a', 'b'], async () => started.push('a and b')),
    lock.run('b', async () => started.push('b again')),
  ]);
  await nextTurn();
  expect(started).toEqual(['b']);
  first.reject(new Error('failed'));
  expect((await all).map(({ status }) => status)).toEqual(['rejected', 'fulfilled', 'fulfilled', 'fulfilled']);
  expect(started).toEqual(['b', 'a and b', 'b again']);
});
