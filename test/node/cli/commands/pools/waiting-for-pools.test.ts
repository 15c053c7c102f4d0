import { Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { untilPoolHasManager } from '../../../../../node/cli/commands/pools/pools.ts';
import { registerStateMetrics } from '../../../../../node/server/service/cluster/state-metrics.ts';
import { toExplanationView } from '../../../../../src/api/views/explanation-view.ts';
import { toPoolView } from '../../../../../src/api/views/pool-view.ts';
import { describeExplanation } from '../../../../../src/api/wording/describe-explanation.ts';
import { planOf } from '../../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../../src/jobs/spec.ts';
import { whyInfeasible } from '../../../../../src/matching/infeasible.ts';
import type { Pool, PoolSettings } from '../../../../../src/pools/pool.ts';
import type { Caller } from '../../../../../src/state/access/permissions.ts';
import { type Capacity, capacityFor } from '../../../../../src/state/admission/capacity-for.ts';
import type { TokenRecord } from '../../../../../src/state/tables/records.ts';
import { amounts, I1, R1, register, START, submit, TestReplica } from '../../../../src/builders.ts';

const PROBLEM = {
  kind: 'shortage',
  message: 'quota exceeded',
  since: START,
  failures: 1,
  retryAt: START + 1000,
} as const;
const grants = [{ projects: ['team'], scopes: ['jobs:write' as const] }];
const TEAM: Caller = { kind: 'token', id: 'token:team', token: null, scopes: [], grants, until: null };

function pool(name: string, settings: Partial<PoolSettings> = {}, some: Partial<Pool> = {}): Pool {
  const labels = { os: 'linux', arch: 'arm64', 'isolation.sandbox': 'yes' };
  return {
    name,
    revision: 1,
    state: 'active',
    manager: { node: R1, epoch: 1 },
    problem: null,
    startMs: null,
    settings: {
      driver: { kind: 'local', engine: 'local', options: {} },
      machine: { total: amounts({ cpuMilli: 4000 }), labels },
      min: 0,
      max: 3,
      maxStarting: 3,
      spare: 0,
      spareFactor: 0,
      periods: [],
      idleMs: 1000,
      startTimeoutMs: 1000,
      cost: 1,
      ...settings,
    },
    ...some,
  };
}

function withPools(replica: TestReplica, ...pools: Pool[]): TestReplica {
  for (const one of pools) replica.state.pools.set(one.name, one);
  return replica;
}

it.each<[Partial<JobSpec>, Pool, string | undefined]>([
  [{ constraints: ['pool == a'] }, pool('a', {}, { state: 'paused', problem: PROBLEM }), undefined],
  [
    { resources: { cpu: 5 } },
    pool('a'),
    'no machine of the pool has enough processors: the job requests 5, and the largest has 4',
  ],
  [
    { image: 'debian' },
    pool('a'),
    'no machine of the pool offers the isolation "image"; an administrator can add it to machine.isolation of a pool',
  ],
  [{ timeout: '1h' }, pool('a', { lifetimeMs: 60_000 }), 'lifetime of 60s'],
  [{}, pool('a', { projects: ['other'] }), 'none of the 0 runners has'],
  [{}, pool('a', { max: 0 }), 'none of the 0 runners has'],
  [{}, pool('a', {}, { state: 'deleting' }), 'none of the 0 runners has'],
])('compares %j with the machines that a pool could add', (spec, one, message) => {
  const found = whyInfeasible([], planOf({ command: ['true'], ...spec }), [one]);
  expect(found?.message).toEqual(message && expect.stringContaining(message));
});

it('accepts a job that only a pool without machines could run', () => {
  const replica = withPools(TestReplica.founded(), pool('a', {}, { manager: null }));
  expect(replica.local(submit(1, { spec: { infeasible: 'refuse' } }))).toMatchObject([{ ok: true }]);
});

it('counts the machines that pools can add, and those of a paused pool only if there are no others', () => {
  const spec = { command: ['sh'], project: 'team', resources: { cpu: 2 } };
  const replica = TestReplica.founded();
  replica.system(register(R1, I1, amounts(), { os: 'linux', arch: 'amd64', 'isolation.sandbox': 'yes' }));
  const jobsOf = (one: TestReplica) => (capacityFor(one.state, TEAM, spec) as Capacity).platforms;
  expect(jobsOf(withPools(replica, pool('a')))).toMatchObject([{ arch: 'arm64', runners: 0, jobs: 6 }, { jobs: 2 }]);
  const paused = pool('a', {}, { state: 'paused' });
  expect(jobsOf(withPools(replica, paused))).toMatchObject([{ arch: 'amd64' }]);
  expect(jobsOf(withPools(TestReplica.founded(), paused))).toMatchObject([{ jobs: 6 }]);
});

function waitingForPools(): TestReplica {
  const replica = TestReplica.founded();
  replica.local(submit(1, { spec: { resources: { cpu: 2 } } }), submit(2, { spec: { resources: { cpu: 2 } } }));
  const small = { machine: { total: amounts({ cpuMilli: 1000 }), labels: {} } };
  withPools(
    replica,
    pool('a'),
    pool('b', {}, { problem: PROBLEM }),
    pool('c', small),
    pool('hidden', { projects: ['other'] }),
  );
  const times = { requestedAt: START, changedAt: START };
  replica.state.machines.set('a-1', {
    name: 'a-1',
    pool: 'a',
    revision: 1,
    state: 'starting',
    requestedBy: R1,
    ...times,
    message: 'Pending',
  });
  return replica;
}

it('explains what each pool of the project does for a job', () => {
  const replica = waitingForPools();
  expect(describeExplanation(toExplanationView(replica.state, replica.job(1), START)!)).toEqual([
    'queued: it waits for a new machine of pool a',
    '  pool a grows as far as such jobs need',
    '    1 machine starting since 2030-01-01T00:00:00.000Z: Pending',
    '  pool b requests no machines until 2030-01-01T00:00:01.000Z',
    '    problem since 2030-01-01T00:00:00.000Z (shortage): quota exceeded',
    '  pool c does not suit it: no machine of the pool has enough processors: the job requests 2, and the largest has 1 [resources.cpu]',
  ]);
});

it('reports the demand for managed pools, and for those that only have a token', async () => {
  const { state } = waitingForPools();
  const token = { id: 't', workers: { pool: 'own' } } as TokenRecord;
  state.tokens.set(token.id, token);
  const registry = new Registry();
  registerStateMetrics(registry, () => state);
  expect((await registry.metrics()).split('\n')).toEqual(
    expect.arrayContaining([
      'quorate_pool_jobs{pool="a",state="queued"} 2',
      'quorate_pool_jobs{pool="c",state="queued"} 0',
      'quorate_pool_jobs{pool="hidden",state="queued"} 0',
      'quorate_pool_requested_cpus{pool="own",state="queued"} 4',
      'quorate_pool_machines{pool="a",state="starting"} 1',
      'quorate_pool_machines{pool="a",state="running"} 0',
      'quorate_pool_problem{pool="b",kind="shortage"} 1',
    ]),
  );
});

it('waits for the manager of a new pool', async () => {
  const managed = toPoolView(pool('a'), [], { scopes: ['admin'] }, START);
  expect(await untilPoolHasManager({ get: async () => managed }, { ...managed, manager: null })).toBe(managed);
});
