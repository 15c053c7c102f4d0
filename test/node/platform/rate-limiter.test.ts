import { expect, test } from 'vitest';
import { RateLimiter } from '../../../node/platform/rate-limiter.ts';

test('allows a burst for each key and then the rate, without counting refusals', () => {
  let now = 0;
  const limiter = new RateLimiter(() => now, { everyMs: 100, burst: 2, keys: 2 });
  const take = (...keys: string[]) => keys.map((key) => limiter.tryAcquire(key));
  expect(take('a', 'a', 'a', 'b', 'a')).toEqual([0, 0, 100, 0, 100]);
  now = 130;
  expect(take('a', 'a')).toEqual([0, 70]);
  now = 10_000;
  expect(take('a', 'a', 'a')).toEqual([0, 0, 100]);
});

test('a large reservation delays those after it', () => {
  let now = 0;
  const limiter = new RateLimiter(() => now, { everyMs: 1, burst: 1 });
  expect([500, 2000, 1].map((bytes) => limiter.reserve(bytes))).toEqual([0, 500, 2500]);
  now = 10_000;
  expect(limiter.reserve()).toBe(0);
});
