import { expect, it, vi } from 'vitest';
import { boundedRelease } from '../../../../node/blobs/local/bounded-release.ts';
import type { ReleaseNames } from '../../../../node/blobs/local/eviction.ts';

const LIMITS = { releaseMs: 1, evictionPauseMs: 1000 };

it.each([
  ['gets no answer', () => new Promise<boolean>(() => {})],
  ['fails', () => Promise.reject(new Error('there is no leader'))],
])('pauses after a deletion that %s, but not after one that finds no names', async (_, fail) => {
  let now = 0;
  const release = vi.fn<ReleaseNames>(async () => true);
  release.mockResolvedValueOnce(false).mockImplementationOnce(fail);
  const bounded = boundedRelease({ release, logger: { info() {} }, clock: () => now }, LIMITS);
  for (const project of ['a', 'b', 'c']) expect(await bounded(project, 'caches', 1)).toBe(false);
  expect(release).toHaveBeenCalledTimes(2);
  now += LIMITS.evictionPauseMs;
  expect(await bounded('c', 'caches', 1)).toBe(true);
});
