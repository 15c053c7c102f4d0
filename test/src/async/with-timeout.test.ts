import { getEventListeners } from 'node:events';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';

const never = new Promise<never>(() => undefined);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it('passes on a result or an error that comes in time, and leaves no timer or listener', async () => {
  const { signal } = new AbortController();
  expect(await withTimeout(Promise.resolve(1), 100, signal)).toBe(1);
  await expect(withTimeout(Promise.reject(new Error('broken')), 100, signal)).rejects.toThrow('broken');
  expect(vi.getTimerCount()).toBe(0);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

it('gives up after the time, and ignores a later rejection', async () => {
  const { promise, reject } = Promise.withResolvers<void>();
  const waiting = withTimeout(promise, 100);
  await vi.advanceTimersByTimeAsync(100);
  reject(new Error('late'));
  expect(await waiting).toBe(TIMED_OUT);
});

it('gives up when the signal aborts, or has aborted', async () => {
  const controller = new AbortController();
  const waiting = withTimeout(never, 100, controller.signal);
  controller.abort();
  expect(await waiting).toEqual(TIMED_OUT);
  expect(await withTimeout(never, 100, controller.signal)).toEqual(TIMED_OUT);
});
