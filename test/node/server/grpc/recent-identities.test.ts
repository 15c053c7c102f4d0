import { expect, it } from 'vitest';
import { IDENTITY_CACHE_MS, withRecentIdentities } from '../../../../node/server/grpc/recent-identities.ts';
import { LOCAL } from '../../../../src/access/auth.ts';
import { Rejection } from '../../../../src/base/errors.ts';

function setUp() {
  const valid = new Set<string | null>(['one']);
  const checked: (string | null)[] = [];
  const clock = { now: 0 };
  const authenticate = withRecentIdentities(
    async (bearer) => {
      checked.push(bearer);
      if (!valid.has(bearer)) throw new Rejection('unauthenticated', 'the token is not known');
      return { principal: LOCAL, scopes: [] };
    },
    () => clock.now,
  );
  return { valid, checked, clock, authenticate };
}

it('calls with the same token share one check', async () => {
  const { checked, authenticate } = setUp();
  await Promise.all([authenticate('one'), authenticate('one')]);
  await authenticate('one');
  await expect(authenticate(null)).rejects.toMatchObject({ code: 'unauthenticated' });
  expect(checked).toEqual(['one', null]);
});

it('a revoked token is refused after a moment, however often it is used', async () => {
  const { valid, clock, authenticate } = setUp();
  await authenticate('one');
  valid.delete('one');
  clock.now = IDENTITY_CACHE_MS - 1;
  await authenticate('one');
  clock.now = IDENTITY_CACHE_MS;
  await expect(authenticate('one')).rejects.toMatchObject({ code: 'unauthenticated' });
});

it('a refusal is not remembered', async () => {
  const { valid, authenticate } = setUp();
  await expect(authenticate('new')).rejects.toMatchObject({ code: 'unauthenticated' });
  valid.add('new');
  await expect(authenticate('new')).resolves.toMatchObject({ principal: LOCAL });
});
