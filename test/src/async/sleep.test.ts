import { getEventListeners } from 'node:events';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { sleep, sleepOrAbort } from '../../../src/async/sleep.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it('waits for the whole time and leaves no listener on the signal', async () => {
  const { signal } = new AbortController();
  const woken = vi.fn();
  void sleep(100, { signal }).then(woken);
  await vi.advanceTimersByTimeAsync(99);
  expect(woken).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(woken).toHaveBeenCalled();
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

it('throws the reason of a signal that aborts before or during the sleep', async () => {
  const controller = new AbortController();
  const reason = new Error('stopped');
  const sleeping = sleep(100, controller);
  controller.abort(reason);
  await expect(sleeping).rejects.toBe(reason);
  await expect(sleep(100, controller)).rejects.toBe(reason);
  expect(vi.getTimerCount()).toBe(0);
});

it('ends early without an error in sleepOrAbort', async () => {
  const controller = new AbortController();
  const sleeping = sleepOrAbort(100, controller);
  controller.abort();
  await expect(sleeping).resolves.toBeUndefined();
});
