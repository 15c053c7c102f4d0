import { expect, test } from 'vitest';
import { JobTokens } from '../../../../node/server/identity/job-tokens.ts';
import { formatToken, makeToken, mentionsToken, TokenService } from '../../../../node/server/identity/token-service.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { jobId } from '../../../src/builders.ts';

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
  return { service: new TokenService({ replica: replica as never, jobTokens }, () => ''), asked, replica };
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

test('a node without a leader does not call a token unknown', async () => {
  const token = makeToken();
  const { service, replica } = setUp(token);
  replica.barrier = () => Promise.reject(new Fault('noLeader', 'no leader'));
  await expect(service.authenticate(formatToken(token))).rejects.toMatchObject({ code: 'noLeader' });
});

test('many requests with unknown tokens do not all ask the leader', async () => {
  const { service, asked } = setUp(makeToken());
  const requests = Array.from({ length: 100 }, () => service.authenticate(formatToken(makeToken())));
  const results = await Promise.allSettled(requests);
  expect(results.every(({ status }) => status === 'rejected')).toBe(true);
  expect(asked.barriers).toBe(16);
});

test("the token of a job that a worker has handed back is refused, also without the worker's name", async () => {
  const id = '019a0000-0000-7000-8000-000000000001' as never;
  const job = { id, state: 'assigned', spec: {}, plan: { project: 'p' }, current: { attempt: 1, runner: 'first' } };
  const replica = {
    state: { jobs: new Map([[id, job]]), runners: new Map(), cluster: {}, layers: [] },
    barrier: async () => {},
  };
  const jobTokens = new JobTokens({ clusterKey: new Uint8Array(32), clusterId: 'one' });
  const service = new TokenService({ replica: replica as never, jobTokens }, () => '');
  const token = jobTokens.format({ id, attempt: 1, worker: 'first' });
  expect(await service.authenticate(token)).toMatchObject({ principal: { job: { id, attempt: 1 } } });
  job.current.runner = 'second';
  for (const ending of ['_first', '_second', ''])
    await expect(service.authenticate(token.replace(/_first$/, ending))).rejects.toMatchObject({
      code: 'unauthenticated',
    });
});

test('a text mentions a token only if this cluster knows its id', () => {
  const token = makeToken();
  const knowing = { tokens: new Map([[token.id, {}]]), jobs: new Map([[jobId(1), {}]]) } as never;
  const other = { tokens: new Map(), jobs: new Map() } as never;
  for (const text of [formatToken(token), `glrt-${token.id}_${token.secret}`, `qjob_${jobId(1)}_1_${token.secret}`]) {
    expect(mentionsToken(knowing, `TOKEN=${text}`), text).toBe(true);
    expect(mentionsToken(other, `TOKEN=${text}`), text).toBe(false);
  }
});
