import { expect, it } from 'vitest';
import type { NodeId } from '../../../src/base/ids.ts';
import { planOf } from '../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { decideScaling } from '../../../src/pools/decide.ts';
import type { PoolSettings } from '../../../src/pools/pool.ts';
import { placeOne } from '../../../src/scheduling/place.ts';
import { buildPoolInput } from '../../../src/scheduling/pool-demand.ts';
import { PoolHistory } from '../../../src/scheduling/pool-history.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { allocate } from '../../../src/state/tables/derived.ts';
import type { RunnerRecord } from '../../../src/state/tables/records.ts';
import { Chance } from '../../sim/support/chance.ts';
import {
  amounts,
  assign,
  createGroup,
  ended,
  groupId,
  I1,
  jobId,
  R1,
  register,
  registerHosted,
  setProject,
  setQueue,
  START,
  submit,
  TestReplica,
} from '../builders.ts';
import { announceEngines } from '../machine-builders.ts';
import { poolOf } from '../pools/decide-builders.ts';

/** A pool whose machines declare one processor. */
function withPool(settings: Partial<PoolSettings> = {}): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 3 }, announceEngines('a' as NodeId));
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
  return decideScaling(buildPoolInput(state, START, history)).pools.get('p');
}

function jobs(count: number, spec: Partial<JobSpec> = {}, from = 1): Command[] {
  return Array.from({ length: count }, (_, n) => submit(from + n, { spec: { resources: { cpu: 1 }, ...spec } }));
}

// oxfmt-ignore
it.each<[string, Partial<PoolSettings>, Command[], number]>([
  ['all jobs', {}, jobs(7), 7],
  ['a paused queue', {}, [setQueue('default', { state: 'paused' }), ...jobs(7)], 0],
  ['a limit that two classes share', {}, [setQueue('default', { limits: { running: 5 } }), ...jobs(3), ...jobs(4, { project: 'b' }, 10)], 5],
  ['a limit, and jobs that fit nowhere', {}, [setQueue('default', { limits: { running: 2 } }), ...jobs(3, { resources: { cpu: 9 } }), ...jobs(4, {}, 10)], 2],
  ['dependencies', {}, [...jobs(1), ...jobs(3, { dependsOn: [{ job: jobId(1) }] }, 10)], 1],
  ['the limit of a project above', {}, [setProject('a', { limits: { running: 3 } }), ...jobs(2, { project: 'a/x' }), ...jobs(4, { project: 'a/y' }, 10), ...jobs(1, {}, 20)], 4],
  ['a limit on processors', {}, [setProject('a', { limits: { cpuMilli: 2500 } }), ...jobs(7, { project: 'a' })], 2],
  ['a limit for each project', {}, [setQueue('default', { projectLimits: { running: 2 } }), ...jobs(3), ...jobs(3, { project: 'b' }, 10)], 4],
  ['the permits of a group', {}, [createGroup(1, { maxRunning: 2 }), ...jobs(5, { group: groupId(1) })], 2],
  ['a delay', {}, [...jobs(3, { notBefore: new Date(START + 60_000).toISOString() }), ...jobs(1, {}, 10)], 1],
  ['constraints', {}, [...jobs(2, { constraints: ['zone == b'] }), ...jobs(1, { constraints: ['pool == p'] }, 10)], 1],
  ['other projects', { projects: ['b'] }, [...jobs(2), ...jobs(1, { project: 'b' }, 10)], 1],
  ['timeouts', { lifetimeMs: 600_000 }, [...jobs(2, { timeout: '1h' }), ...jobs(3, { timeout: '1m' }, 10)], 3],
])('requests machines only for jobs that could start: %s', (_, settings, commands, expected) => {
  const replica = withPool(settings);
  for (const command of commands) expect(replica.local(command)).toMatchObject([{ ok: true }]);
  expect(decideOn(replica)?.request).toBe(expected);
});

function play(replica: TestReplica, ...commands: Command[]): void {
  for (const command of commands) {
    const isOfUser = command.kind === 'submit' || command.kind.startsWith('set');
    expect(isOfUser ? replica.local(command) : replica.system(command)).toMatchObject([{ ok: true }]);
  }
}

const M = 'm' as NodeId;

/** The input with the runner M as a machine. The record is only there for this call, as it has no real worker. */
function inputWithMachine({ state }: TestReplica, ms = 0, history?: PoolHistory) {
  state.machines.set(M, {
    name: M,
    pool: 'p',
    revision: 1,
    state: 'running',
    requestedBy: R1,
    worker: M,
    requestedAt: START,
    changedAt: START,
  });
  const input = buildPoolInput(state, START + ms, history);
  state.machines.clear();
  return input;
}

const ONE_CPU = amounts({ cpuMilli: 1000 });
const IN_POOL = { constraints: ['zone == a'] };
const NESTED = { awaitedBy: jobId(1) };
const oneAtATime = setQueue('default', { limits: { running: 1 } });
const parent = [register(R1, I1, ONE_CPU), ...jobs(1), assign(1, 1)];

// oxfmt-ignore
it.each<[string, Command[], number]>([
  ['a child that can borrow', [...parent, ...jobs(1, NESTED, 10)], 0],
  ['more children than can borrow', [...parent, ...jobs(3, NESTED, 10), ...jobs(1, {}, 20)], 3],
  ['a child that has borrowed', [...parent, ...jobs(3, NESTED, 10), { ...assign(10, 1), borrowsAt: 1 } as Command], 2],
  ['a loan that uses up a limit', [oneAtATime, ...parent, ...jobs(1, NESTED, 10), ...jobs(1, { ...NESTED, ...IN_POOL }, 20)], 0],
  ['children that get the place of their parent in a limit', [oneAtATime, ...parent, ...jobs(3, { ...NESTED, ...IN_POOL }, 10)], 1],
  ['such a child after an equal job that is not nested', [oneAtATime, ...parent, ...jobs(1, IN_POOL, 10), ...jobs(1, { ...NESTED, ...IN_POOL }, 20)], 1],
  ['such a child before equal jobs', [setQueue('default', { limits: { running: 2 } }), ...parent, ...jobs(1, { ...NESTED, ...IN_POOL }, 10), ...jobs(3, IN_POOL, 20)], 1],
  ['jobs for a hosted runner', [oneAtATime, registerHosted(R1), ...jobs(3, { constraints: ['executor == fleet'] })], 0],
  ['other jobs after those', [oneAtATime, registerHosted(R1), ...jobs(3, { constraints: ['executor == fleet'] }), ...jobs(2, {}, 10)], 1],
])('counts loans and other runners: %s', (_, commands, expected) => {
  const replica = withPool();
  play(replica, ...commands);
  expect(decideOn(replica)?.request).toBe(expected);
});

it('does not offer the free room that a loan takes to other jobs', () => {
  const replica = withPool();
  play(replica, register(R1, I1, amounts({ cpuMilli: 2000 })), ...jobs(1), assign(1, 1));
  play(replica, ...jobs(1, { ...NESTED, resources: { cpu: 2 } }, 10), ...jobs(1, {}, 20));
  expect(decideOn(replica)?.request).toBe(1);
});

it.each<[string, (replica: TestReplica) => void]>([
  [
    'a lost runner',
    (replica) =>
      play(replica, register(R1, I1, ONE_CPU, { zone: 'b' }), { kind: 'loseRunner', runner: R1, incarnation: I1 }),
  ],
  [
    'a paused pool',
    ({ state }) =>
      state.pools.set(
        'q',
        poolOf({ machine: { total: ONE_CPU, labels: { zone: 'b' } } }, { name: 'q', state: 'paused' }),
      ),
  ],
])('does not spend a limit on jobs that wait for %s', (_, add) => {
  const replica = withPool();
  add(replica);
  play(replica, oneAtATime, ...jobs(1, { constraints: ['zone == b'] }), ...jobs(2, IN_POOL, 10));
  expect(decideOn(replica)?.request).toBe(1);
});

it('starts a machine for a job that avoids the idle one', () => {
  const replica = withPool();
  play(
    replica,
    register(M, I1, amounts(), { 'runner.id': M }),
    register(R1, I1, ONE_CPU),
    ...jobs(1),
    assign(1, 1),
    ...jobs(1, {}, 10),
  );
  expect(decideScaling(inputWithMachine(replica)).pools.get('p')?.request).toBe(0);
  play(replica, ...jobs(1, { avoidRunners: [M] }, 20));
  expect(decideScaling(inputWithMachine(replica)).pools.get('p')).toMatchObject({ request: 1, mismatch: null });
});

it('measures durations from the assignment, also of jobs that began before its first round', () => {
  const replica = withPool();
  const history = new PoolHistory();
  const paceAt = (ms: number) => inputWithMachine(replica, ms, history).waiting[0]?.pace;
  play(replica, register(M, I1, amounts({ cpuMilli: 8000 })));
  play(replica, ...jobs(9), ...[1, 2, 3, 4, 5, 6].map((n) => assign(n, 1, M)));
  expect(paceAt(50_000)).toBeUndefined();
  play(replica, ...[1, 2, 3, 4].map((n) => ended(n, 1)));
  expect(paceAt(60_000)).toBeUndefined();
  play(replica, ended(5, 1));
  expect(paceAt(60_000)).toEqual({ durationMs: 60_000, running: 1 });
});

it.each<[Partial<RunnerRecord>, string]>([
  [{ total: amounts({ cpuMilli: 500 }) }, 'they offer only 0.5 of resources.cpu'],
  [{ labels: {} }, 'they lack the label zone'],
  [{ worker: { name: 'm', pool: 'p', endsAt: START + 30_000 } }, 'they end 30s after they join'],
  [{ worker: { name: 'm', pool: 'p', projects: ['b'] } }, 'their token is not for all projects'],
])('starts no more machines for a job that the real ones do not take (%#)', (offer, message) => {
  const replica = withPool();
  const history = new PoolHistory();
  replica.local(...jobs(1, { constraints: ['zone == a'], timeout: '1m' }));
  join(replica, 'm', offer);
  const refusal = { request: 0, mismatch: expect.stringContaining(message) };
  expect(decideOn(replica, history)).toMatchObject(refusal);
  replica.state.machines.clear();
  expect(decideOn(replica, history)).toMatchObject(refusal);
  expect(buildPoolInput(replica.state, START + 3_600_000, history).waiting).toMatchObject([{ pools: ['p'] }]);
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
