import { expect, it, test } from 'vitest';
import type { JobTokens } from '../../../../node/server/identity/job-tokens.ts';
import { TokenService } from '../../../../node/server/identity/token-service.ts';
import { MachineTokens, WorkerCredentials } from '../../../../node/server/identity/worker-credentials.ts';
import type { Principal } from '../../../../src/access/auth.ts';
import { makeWorkerCredential } from '../../../../src/access/worker-credential.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import { LOCAL, TestReplica } from '../../../src/builders.ts';

const OWN = makeWorkerCredential(new Uint8Array(32).fill(1));
const OTHER = makeWorkerCredential(new Uint8Array(32).fill(2));
const REQUEST = { hash: OWN.hash, name: 'host' };

async function setUp() {
  const cluster = TestReplica.founded();
  cluster.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
  const replica = {
    state: cluster.state,
    principals: { remember: () => undefined },
    barrier: (): Promise<unknown> => Promise.resolve(),
    propose: async (principal: Principal, commands: Command[]) => cluster.propose(principal, commands),
  };
  const jobTokens = { parse: () => null } as unknown as JobTokens;
  const tokens = new TokenService({ replica: replica as never, jobTokens }, () => '');
  const create = async (some: object) => {
    const request = { name: 'n', scopes: [], grants: [], ttlMs: null, ...some };
    return (await tokens.create({ principal: LOCAL, scopes: ['admin'] }, request)).token;
  };
  const pool = await create({ workers: { pool: 'ci', projects: ['a'] } });
  return { replica, tokens, create, pool, workers: new WorkerCredentials(replica as never, { parse: () => null }) };
}

test('each kind of token is valid only for its own purpose', async () => {
  const { tokens, create, pool, workers } = await setUp();
  const admin = await create({ scopes: ['admin'] });
  expect(await workers.admit(pool, REQUEST)).toEqual({ id: OWN.id, clusterId: 'cluster', pool: 'ci', projects: ['a'] });
  expect(await workers.authenticate(OWN.token)).toEqual({ id: OWN.id, name: 'host', pool: 'ci', projects: ['a'] });
  const wrongSecret = `${pool.slice(0, -43)}${'A'.repeat(43)}`;
  const tried = await Promise.allSettled([
    tokens.authenticate(pool),
    workers.admit(admin, REQUEST),
    tokens.authenticate(OWN.token),
    ...[OWN.token, wrongSecret, null].map((token) => workers.admit(token, REQUEST)),
    ...[pool, admin, OTHER.token, null].map((token) => workers.authenticate(token)),
  ]);
  const codes = tried.map((one) => one.status === 'rejected' && (one.reason as { code: string }).code);
  expect(codes).toEqual(['forbidden', 'forbidden', ...Array<string>(8).fill('unauthenticated')]);
});

test('unknown workers share one barrier, and a node without a leader does not refuse them for good', async () => {
  const { replica, workers } = await setUp();
  let barriers = 0;
  replica.barrier = async () => {
    barriers += 1;
    throw new Fault('noLeader', 'no leader');
  };
  const tried = await Promise.allSettled(Array.from({ length: 100 }, () => workers.authenticate(OWN.token)));
  expect(tried).toMatchObject(Array<object>(100).fill({ reason: { code: 'noLeader' } }));
  expect(barriers).toBe(1);
});

const tokensOf = (clusterId: string) => new MachineTokens({ clusterKey: new Uint8Array(32), clusterId });

it('accepts a token at every member of its cluster, and only for its own machine', () => {
  const token = tokensOf('one').format('ci-a');
  const tried = [token, token.replace('ci-a', 'ci-b'), token.slice(0, -1), tokensOf('other').format('ci-a')];
  expect(tried.map((text) => tokensOf('one').parse(text))).toEqual(['ci-a', null, null, null]);
});
