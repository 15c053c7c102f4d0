import { expect, it } from 'vitest';
import type { NodeId } from '../../../src/base/ids.ts';
import { planOf } from '../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { decide } from '../../../src/pools/decide.ts';
import type { PoolSettings } from '../../../src/pools/pool.ts';
import { placeOne } from '../../../src/scheduling/place.ts';
import { poolInputOf } from '../../../src/scheduling/pool-demand.ts';
import { PoolHistory } from '../../../src/scheduling/pool-history.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { allocate } from '../../../src/state/tables/derived.ts';
import type { RunnerRecord } from '../../../src/state/tables/records.ts';
import { Chance } from '../../sim/support/chance.ts';
import { amounts, I1, jobId, R1, setQueue, START, submit, TestReplica } from '../builders.ts';
import { poolOf } from '../pools/decide-builders.ts';

/** A pool whose machines declare one processor. */
function withPool(settings: Partial<PoolSettings> = {}): TestReplica {
  const replica = TestReplica.founded();
  const machine = { total: amounts({ cpuMilli: 1000 }), labels: { zone: 'a' } };
  replica.state.pools.set('p', poolOf({ machine, ...settings }));
  return replica;
}

function join({ state }: TestReplica, name: string, some: Partial<RunnerRecord> = {}): void {
  const id = name as NodeId;
  const times = { requestedAt: START, changedAt: START, joinedAt: START };
  state.machines.set(name, { name, pool: 'p', revision: 1, state: 'running', requestedBy: R1, worker: id, ...times });
  const offer = { total: amounts(), labels: { zone: 'a' }, worker: { name, pool: 'p', machine: name } };
  const record: RunnerRecord = { id, incarnation: I1, state: 'ready', registeredAt: START, ...offer, ...some };
  state.runners.set(id, record);
  allocate(state, record);
}

function decideOn({ state }: TestReplica, history?: PoolHistory) {
  return decide(poolInputOf(state, START, history)).pools.get('p');
}

function jobs(count: number, spec: Partial<JobSpec> = {}, from = 1): Command[] {
  return Array.from({ length: count }, (_, n) => submit(from + n, { spec: { resources: { cpu: 1 }, ...spec } }));
}

// prettier-ignore
it.each<[string, Partial<PoolSettings>, Command[], number]>([
  ['all jobs', {}, jobs(7), 7],
  ['a paused queue', {}, [setQueue('default', { state: 'paused' }), ...jobs(7)], 0],
  ['a limit that two classes share', {}, [setQueue('default', { limits: { running: 5 } }), ...jobs(3), ...jobs(4, { project: 'b' }, 10)], 5],
  ['a limit, and jobs that fit nowhere', {}, [setQueue('default', { limits: { running: 2 } }), ...jobs(3, { resources: { cpu: 9 } }), ...jobs(4, {}, 10)], 2],
  ['dependencies', {}, [...jobs(1), ...jobs(3, { dependsOn: [{ job: jobId(1) }] }, 10)], 1],
  ['constraints', {}, [...jobs(2, { constraints: ['zone == b'] }), ...jobs(1, { constraints: ['pool == p'] }, 10)], 1],
  ['other projects', { projects: ['b'] }, [...jobs(2), ...jobs(1, { project: 'b' }, 10)], 1],
  ['timeouts', { lifetimeMs: 600_000 }, [...jobs(2, { timeout: '1h' }), ...jobs(3, { timeout: '1m' }, 10)], 3],
])('requests machines only for jobs that could start: %s', (_, settings, commands, expected) => {
  const replica = withPool(settings);
  for (const command of commands) expect(replica.local(command)).toMatchObject([{ ok: true }]);
  expect(decideOn(replica)?.request).toBe(expected);
});

it.each<[Partial<RunnerRecord>, string]>([
  [{ total: amounts({ cpuMilli: 500 }) }, 'they offer 0.5 of resources.cpu, and a job requests 1'],
  [{ labels: {} }, 'they do not meet zone'],
  [{ worker: { name: 'm', pool: 'p', endsAt: START + 30_000 } }, 'they end 30s after they join'],
  [{ worker: { name: 'm', pool: 'p', projects: ['b'] } }, 'their token is not for all projects'],
])('starts no more machines for a job that the real ones do not take (%#)', (offer, message) => {
  const [replica, history] = [withPool(), new PoolHistory()];
  replica.local(...jobs(1, { constraints: ['zone == a'], timeout: '1m' }));
  join(replica, 'm', offer);
  const refusal = { request: 0, mismatch: expect.stringContaining(message) };
  expect(decideOn(replica, history)).toMatchObject(refusal);
  replica.state.machines.clear();
  expect(decideOn(replica, history)).toMatchObject(refusal);
  expect(poolInputOf(replica.state, START + 3_600_000, history).waiting).toMatchObject([{ pools: ['p'] }]);
  join(replica, 'n', offer);
  expect(decideOn(replica, history)).toMatchObject(refusal);
  replica.state.pools.set('p', { ...replica.state.pools.get('p')!, revision: 2 });
  expect(decideOn(replica, history)).toMatchObject({ request: 1, mismatch: null });
});

it('places jobs on other runners first, and then always on the same machine of a pool', () => {
  const replica = withPool();
  for (const name of ['a', 'b', 'c']) join(replica, name);
  const plan = planOf({ command: ['true'], resources: { cpu: 1 } });
  const random = new Chance(1).float;
  const chosen = () => [...new Set(Array.from({ length: 20 }, () => placeOne(replica.state, plan, random)?.runner))];
  expect(chosen()).toHaveLength(1);
  for (const { record } of replica.state.allocationList) {
    const allocation = replica.state.allocations.get(record.id)!;
    allocation.free = amounts({ cpuMilli: 2000 });
    expect(chosen()).toEqual([record.id]);
    allocation.free = record.total;
  }
  join(replica, 'own', { worker: { name: 'own', pool: 'other' } });
  expect(chosen()).toEqual(['own']);
});
