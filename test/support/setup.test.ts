import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

it('refuses a pattern that toMatchObject would not apply, at any depth and also if it matches', async () => {
  const error = new Error('disk full');
  expect(() => expect(error).toMatchObject({ message: /other/ })).toThrow('write expect.stringMatching(/other/)');
  expect(() => expect({ list: [{ text: 'a' }] }).toMatchObject({ list: [{ text: /a/ }] })).toThrow('stringMatching');
  await expect(expect(Promise.reject(error)).rejects.toMatchObject({ message: /full/ })).rejects.toThrow(
    'stringMatching',
  );
  expect({ pattern: /a/, text: 'a' }).toMatchObject({ pattern: /a/, text: expect.stringMatching(/a/) });
});

it('gives properties the same cases in every run', async () => {
  expect(await fc.sample(fc.string())).toEqual(await fc.sample(fc.string()));
});

describe('work that outlasts its test', () => {
  const resumed = Promise.withResolvers<void>();
  let leftover = Promise.resolve();

  it('begins in one test', () => {
    leftover = resumed.promise.then(() => {
      setTimeout(() => {}, 1);
      setImmediate(() => {});
      setInterval(() => {}, 2 ** 30).unref();
      const saved = setTimeout;
      globalThis.setTimeout = saved;
    });
    expect(vi.isFakeTimers()).toBe(false);
  });

  it('neither uses nor removes the fake timers of the next', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    resumed.resolve();
    await leftover;
    expect(vi.getTimerCount()).toBe(0);
    setTimeout(() => {}, 1);
    expect(vi.getTimerCount()).toBe(1);
  });
});
