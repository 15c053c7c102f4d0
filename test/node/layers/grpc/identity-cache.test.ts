import { describe, expect, it } from 'vitest';
import { rememberIdentities } from '../../../../node/layers/grpc/identity-cache.ts';
import type { Identity } from '../../../../src/access/auth.ts';
import { Rejection } from '../../../../src/base/errors.ts';

function asked(refused: ReadonlySet<string | null> = new Set()) {
  const times = { now: 0 };
  const bearers: (string | null)[] = [];
  const authenticate = rememberIdentities(
    async (bearer) => {
      bearers.push(bearer);
      if (refused.has(bearer)) throw new Rejection('unauthenticated', 'no');
      return { id: bearer } as unknown as Identity;
    },
    { forMs: 1000, max: 2, clock: () => times.now },
  );
  return { authenticate, bearers, times };
}

describe('the identity of a token', () => {
  it('is requested once for calls within a short time, and again later', async () => {
    const { authenticate, bearers, times } = asked();
    const both = await Promise.all([authenticate('a'), authenticate('a')]);
    expect(both).toEqual([{ id: 'a' }, { id: 'a' }]);
    times.now = 999;
    await authenticate('a');
    expect(bearers).toEqual(['a']);
    times.now = 1000;
    await authenticate('a');
    expect(bearers).toEqual(['a', 'a']);
  });

  it('is cached separately for each token', async () => {
    const { authenticate } = asked();
    await authenticate('a');
    expect(await authenticate(null)).toEqual({ id: null });
  });

  it('is not cached when it is refused', async () => {
    const refused = new Set<string | null>(['a']);
    const { authenticate, bearers } = asked(refused);
    await expect(authenticate('a')).rejects.toMatchObject({ code: 'unauthenticated' });
    refused.clear();
    expect(await authenticate('a')).toEqual({ id: 'a' });
    expect(bearers).toEqual(['a', 'a']);
  });

  it('is dropped from the cache, oldest first, when there are too many', async () => {
    const { authenticate, bearers } = asked();
    for (const bearer of ['a', 'b', 'c', 'c', 'a']) await authenticate(bearer);
    expect(bearers).toEqual(['a', 'b', 'c', 'a']);
  });
});
