import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { retry } from '../../../src/async/retry.ts';
import { backoffMs } from '../../../src/base/backoff.ts';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

it('repeats a step after the given delays until it succeeds', async () => {
  const times: number[] = [];
  const step = async () => (times.push(Date.now()) < 5 ? Promise.reject(new Error('busy')) : 'done');
  const result = retry(step, { delayMs: (_error, retries) => backoffMs(retries, { minMs: 10, maxMs: 40 }) });
  await vi.runAllTimersAsync();
  expect(await result).toBe('done');
  expect(times).toEqual([0, 10, 30, 70, 110]);
});

it('throws the error at which it gives up', async () => {
  const step = vi.fn(() => Promise.reject(new Error('refused')));
  await expect(retry(step, { delayMs: () => null })).rejects.toThrow('refused');
  expect(step).toHaveBeenCalledTimes(1);
});

it('stops during a delay when the signal aborts', async () => {
  const controller = new AbortController();
  const result = retry(() => Promise.reject(new Error('busy')), { delayMs: () => 10, signal: controller.signal });
  await vi.advanceTimersByTimeAsync(5);
  controller.abort(new Error('stopped'));
  await expect(result).rejects.toThrow('stopped');
});
