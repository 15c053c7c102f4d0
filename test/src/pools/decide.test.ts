import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decideScaling } from '../../../src/pools/decide.ts';
import type { PoolInput } from '../../../src/pools/decision.ts';
import { MACHINE_STATES } from '../../../src/pools/machine.ts';
import { spareAt } from '../../../src/pools/pool-plan.ts';
import { randomRuns, SEED } from '../../support/random-runs.ts';
import { cpus, machineOf, poolOf, waitingOf } from './decide-builders.ts';

const NOW = 400_000;
const PROBLEM = { kind: 'shortage', message: 'quota', since: 0, failures: 1, retryAt: NOW + 5 } as const;

function decideOn(some: Partial<PoolInput>) {
  return decideScaling({ now: NOW, pools: [poolOf()], machines: [], runners: [], waiting: [], ...some });
}

function actionsOf(some: Partial<PoolInput>, pool = 'p'): string {
  const { request, drain, undrain, stop } = decideOn(some).pools.get(pool)!;
  return [
    ...(request > 0 ? [`request ${request}`] : []),
    ...drain.map(({ machine }) => `drain ${machine}`),
    ...undrain.map((machine) => `undrain ${machine}`),
    ...stop.map(({ machine }) => `stop ${machine}`),
  ].join(', ');
}

describe('decide', () => {
  const idle = machineOf('idle');
  const busy = machineOf('busy', {}, { jobs: 4 });
  const starting = machineOf('new', { state: 'starting' });
  const draining = machineOf('old', { state: 'draining' });
  const short = { since: NOW, pace: { durationMs: 1000, running: 4 } };
  const roomy = [poolOf({ spareFactor: 1 })];
  const partlyFull = [1, 3, 3, 3, 3].map((jobs, n) => machineOf(`m${n}`, {}, { jobs }));
  const slow = [poolOf({}, { startMs: 60_000 })];
  const edited = {
    pools: [poolOf({ max: 1 }, { revision: 2 })],
    machines: [machineOf('old', { state: 'draining', changedAt: 100_000 }, { jobs: 1 })],
    waiting: [waitingOf(1)],
  };

  // oxfmt-ignore
  it.each<[string, Partial<PoolInput>, string]>([
    ['packs small jobs around large ones', { waiting: [waitingOf(2), waitingOf(2, { key: 'l', demand: cpus(3) })] }, 'request 2'],
    ['uses other runners first', { runners: [{ id: 'r', free: cpus(2), attemptsLeft: 9 }], waiting: [waitingOf(6)] }, 'request 1'],
    ['counts starting machines', { machines: [starting], waiting: [waitingOf(5)] }, 'request 1'],
    ['does not count overdue ones', { now: 600_000, machines: [starting], waiting: [waitingOf(4)] }, 'request 1'],
    ['cancels a drain first', { machines: [draining], waiting: [waitingOf(4)] }, 'undrain old'],
    ['removes what is not needed', { machines: [idle, busy, draining, starting] }, 'drain idle, stop old, stop new'],
    ['waits for the idle time', { now: 299_999, machines: [idle, starting] }, ''],
    ['keeps spare machines beside busy ones', { pools: [poolOf({ spare: 2 })], machines: [idle, busy] }, 'request 1'],
    ['adds no spare room for a single job', { pools: roomy, waiting: [waitingOf(1, { demand: cpus(4) })] }, 'request 1'],
    ['adds none up to a load of two machines', { pools: roomy, machines: [busy], waiting: [waitingOf(4)] }, 'request 1'],
    ['adds room for the root of a larger load', { pools: roomy, machines: [busy], waiting: [waitingOf(12)] }, 'request 5'],
    ['counts free room on busy machines as spare', { pools: roomy, machines: partlyFull }, 'request 1'],
    ['counts a machine for one job as full', { pools: [poolOf({ spareFactor: 1, jobsPerMachine: 1 })], waiting: [waitingOf(4)] }, 'request 6'],
    ['removes idle machines beyond that room', { pools: roomy, machines: [...partlyFull.slice(1), idle, machineOf('more')] }, 'drain more'],
    ['does not add spare machines to that room', { pools: [poolOf({ spareFactor: 1, spare: 1 })], waiting: [waitingOf(16)] }, 'request 6'],
    ['keeps no room without load', { pools: roomy, machines: [idle] }, 'drain idle'],
    ['counts busy machines for the minimum', { pools: [poolOf({ min: 2 })], machines: [idle, busy] }, ''],
    ['tries new settings beside outdated machines', { pools: [poolOf({ min: 1 }, { revision: 2 })], machines: [busy, starting] }, 'request 1, stop new'],
    ['drains an outdated machine although jobs wait', { ...edited, now: 399_999 }, ''],
    ['cancels that drain if it takes long', edited, 'undrain old'],
    ['lets a later drain take longer', { ...edited, edits: new Map([['p', { at: -300_000, isProven: true }]]) }, ''],
    ['counts stopping machines for the maximum', { pools: [poolOf({ max: 1 })], machines: [machineOf('m', { state: 'stopping' })], waiting: [waitingOf(1)] }, ''],
    ['replaces a sick machine while its jobs end', { machines: [machineOf('m', {}, { jobs: 1, condition: 'unusable' })], waiting: [waitingOf(1)] }, 'request 1'],
    ['empties a deleted pool', { pools: [poolOf({ min: 1 }, { state: 'deleting' })], machines: [busy] }, 'drain busy'],
    ['limits the jobs of a machine', { pools: [poolOf({ jobsPerMachine: 1 })], waiting: [waitingOf(3)] }, 'request 3'],
    ['tries failing machines one at a time', { pools: [poolOf({}, { problem: { ...PROBLEM, kind: 'machine', retryAt: 0 } })], waiting: [waitingOf(9)] }, 'request 1'],
    ['makes way at the maximum', { pools: [poolOf({ min: 1, max: 1 })], machines: [idle], waiting: [waitingOf(1, { runsOn: () => false })] }, 'drain idle'],
    ['starts nothing for short jobs', { pools: slow, machines: [busy], waiting: [waitingOf(40, short)] }, ''],
    ['distrusts durations after a while', { pools: slow, machines: [busy], waiting: [waitingOf(8, { ...short, since: 0 })] }, 'request 2'],
  ])('%s', (_, input, expected) => {
    expect(actionsOf(input)).toBe(expected);
  });

  it.each([
    [poolOf({ maxStarting: 1 }), ''],
    [poolOf({ max: 1 }), 'request 1'],
    [poolOf({}, { state: 'paused' }), 'request 2'],
    [poolOf({}, { manager: null }), 'request 2'],
    [poolOf({}, { problem: { ...PROBLEM, kind: 'machine', retryAt: 0 } }), 'request 1'],
    [poolOf({}, { problem: PROBLEM }), 'request 2'],
  ])('uses an expensive pool only if the cheap one cannot grow (%#)', (cheap, expected) => {
    const pools = [poolOf({ cost: 2 }, { name: 'a' }), cheap];
    expect(actionsOf({ pools, waiting: [waitingOf(8, { pools: ['a', 'p'] })] }, 'a')).toBe(expected);
  });

  it.each([
    ['requested', NOW + 5, 'request 1'],
    ['requested', NOW - 5, 'request 1'],
    ['starting', NOW + 5, ''],
  ] as const)('relies only on machines that an unreachable engine has accepted: %s, %i', (state, retryAt, expected) => {
    const cheap = poolOf({}, { problem: { ...PROBLEM, kind: 'unreachable', retryAt } });
    const input = {
      pools: [poolOf({ cost: 2 }, { name: 'a' }), cheap],
      machines: [machineOf('new', { state, requestedAt: NOW })],
      waiting: [waitingOf(4, { pools: ['a', 'p'] })],
    };
    expect(actionsOf(input, 'a')).toEqual(expected);
    expect(actionsOf(input, 'p')).toBe('');
  });

  it('says why no machine comes, and when to decide again', () => {
    const decision = decideOn({ pools: [poolOf({}, { problem: PROBLEM })], waiting: [waitingOf(3)] });
    expect(decision.waiting.get('k')).toMatchObject({ kind: 'blocked', obstacles: [{ problem: PROBLEM }] });
    expect(decision.pools.get('p')?.queued).toEqual({ jobs: 3, resources: cpus(3) });
    expect(decision.decideAt).toBe(PROBLEM.retryAt);
  });
});

describe('decide on any input', () => {
  const few = fc.nat(4);
  const inputs = fc
    .record({
      settings: fc.record({
        min: few,
        max: fc.nat(8),
        spare: few,
        spareFactor: few,
        maxStarting: fc.integer({ min: 1, max: 9 }),
      }),
      state: fc.constantFrom('active', 'active', 'paused', 'deleting'),
      machines: fc.array(fc.tuple(fc.constantFrom(...MACHINE_STATES), fc.constantFrom(1, 1, 0), few, fc.nat(NOW))),
      waiting: fc.array(fc.tuple(fc.nat(9), few), { maxLength: 3 }),
    })
    .map(({ settings, state, machines, waiting }): PoolInput => ({
      now: NOW,
      pools: [poolOf(settings, { state })],
      machines: machines.map(([state, revision, jobs, idleSince], i) =>
        machineOf(`m${i}`, { state, revision }, { jobs, idleSince }),
      ),
      runners: [],
      waiting: waiting.map(([jobs, size], i) => waitingOf(jobs, { key: `k${i}`, demand: cpus(size) })),
    }));
  const forAll = (check: (input: PoolInput) => void) => () =>
    fc.assert(fc.property(inputs, check), { seed: SEED, numRuns: randomRuns(500) });

  it(
    'stops no busy machine, and keeps the limits',
    forAll((input) => {
      const { request, stop } = decideScaling(input).pools.get('p')!;
      for (const { machine } of stop)
        expect(input.machines.find(({ name }) => name === machine)?.runner?.jobs ?? 0).toBe(0);
      if (request === 0) return;
      const { settings, state } = input.pools[0]!;
      const live = input.machines.filter((machine) => machine.state !== 'stopping');
      expect(state).toBe('active');
      expect(input.machines.length + request).toBeLessThanOrEqual(settings.max);
      expect(live.filter(({ runner }) => runner === undefined).length + request).toBeLessThanOrEqual(
        settings.maxStarting,
      );
    }),
  );

  it(
    'requests no machine twice',
    forAll((input) => {
      const length = decideScaling(input).pools.get('p')!.request;
      const added = Array.from({ length }, (_, i) => machineOf(`n${i}`, { state: 'requested', requestedAt: NOW }));
      expect(decideScaling({ ...input, machines: [...input.machines, ...added] }).pools.get('p')!.request).toBe(0);
    }),
  );

  it(
    'does not depend on the order of its input',
    forAll((input) => {
      expect(
        decideScaling({ ...input, machines: input.machines.toReversed(), waiting: input.waiting.toReversed() }),
      ).toEqual(decideScaling(input));
    }),
  );

  it(
    'does the same until the time that it names',
    forAll((input) => {
      const { pools, decideAt } = decideScaling(input);
      expect(decideScaling({ ...input, now: (decideAt ?? 1e12) - 1 }).pools).toEqual(pools);
    }),
  );
});

it.each([
  ['2026-03-27T20:59Z', 0],
  ['2026-03-27T21:00Z', 3],
  ['2026-03-28T04:59Z', 3],
  ['2026-03-29T03:59Z', 3],
  ['2026-03-29T04:00Z', 0],
  ['2026-03-29T21:00Z', 0],
])('follows a period over midnight and the start of summer time: %s', (time, spare) => {
  const periods = [{ days: [5, 6], from: 22 * 60, to: 6 * 60, timeZone: 'Europe/Berlin', spare: 3 }];
  expect(spareAt({ spare: 0, periods }, Date.parse(time))).toBe(spare);
});

it('does not stop a starting machine for jobs that wait for a late one', () => {
  const machines = [
    machineOf('late', { state: 'starting' }),
    machineOf('new', { state: 'starting', requestedAt: NOW }),
  ];
  expect(actionsOf({ pools: [poolOf({ max: 2, min: 2 })], machines, waiting: [waitingOf(1)] })).toBe('');
});
