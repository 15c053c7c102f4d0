import { expect, test } from 'vitest';
import type { JobTokens } from '../../../../node/server/identity/job-tokens.ts';
import { formatToken, makeToken, TokenService } from '../../../../node/server/identity/token-service.ts';

/** A node that learns of the token `late` only when it catches up with the leader. */
function setUp(late: ReturnType<typeof makeToken>) {
  const tokens = new Map<string, object>();
  const asked = { barriers: 0 };
  const replica = {
    state: { cluster: { auth: 'tokens' }, tokens },
    principals: { remember: () => undefined },
    barrier() {
      asked.barriers += 1;
      tokens.set(late.id, { ...late, name: 'late', scopes: ['admin'], expiresAt: null });
      return Promise.resolve();
    },
  };
  const jobTokens = { parse: () => null } as unknown as JobTokens;
  return { service: new TokenService({ replica: replica as never, jobTokens }, () => ''), asked };
}

test('a token that was created through another node just now is accepted', async () => {
  const token = makeToken();
  const { service, asked } = setUp(token);
  expect(await service.authenticate(formatToken(token))).toMatchObject({ principal: { id: 'token:late' } });
  await service.authenticate(formatToken(token));
  expect(asked.barriers).toBe(1);
});

test('an unknown token is refused', async () => {
  const { service } = setUp(makeToken());
  await expect(service.authenticate(formatToken(makeToken()))).rejects.toMatchObject({ code: 'unauthenticated' });
  await expect(service.authenticate('no token')).rejects.toMatchObject({ code: 'unauthenticated' });
});

test('many requests with unknown tokens do not all ask the leader', async () => {
  const { service, asked } = setUp(makeToken());
  const requests = Array.from({ length: 100 }, () => service.authenticate(formatToken(makeToken())));
  const results = await Promise.allSettled(requests);
  expect(results.every(({ status }) => status === 'rejected')).toBe(true);
  expect(asked.barriers).toBe(16);
});
