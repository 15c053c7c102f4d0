import { getEventListeners } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { abortable, ConditionVariable } from '../../../src/async/wait.ts';

test('a notification wakes all callers that wait, and no later one', async () => {
  const changed = new ConditionVariable();
  const waiting = [changed.next(), changed.next()];
  changed.notify();
  await Promise.all(waiting);
  expect(await Promise.race([changed.next(), nextTurn('pending')])).toBe('pending');
});

test('an abortable wait ends with the value or the abort, and leaves no listener', async () => {
  const stop = new AbortController();
  expect(await abortable(Promise.resolve(1), stop.signal)).toBe(1);
  const waiting = abortable(new Promise(() => {}), stop.signal);
  stop.abort(new Error('stopped'));
  await expect(waiting).rejects.toThrow('stopped');
  await expect(abortable(Promise.resolve(1), stop.signal)).rejects.toThrow('stopped');
  expect(getEventListeners(stop.signal, 'abort')).toEqual([]);
});
