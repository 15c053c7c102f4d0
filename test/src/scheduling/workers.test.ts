import { describe, expect, it } from 'vitest';
import type { NodeId, TokenId } from '../../../src/base/ids.ts';
import { planOf } from '../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { accepts, couldRun } from '../../../src/matching/feasibility.ts';
import type { WorkerRunner } from '../../../src/matching/worker.ts';
import { Deadlocks } from '../../../src/scheduling/deadlocks.ts';
import { followOn } from '../../../src/scheduling/follow-on.ts';
import { needOf } from '../../../src/scheduling/need.ts';
import { placeOne, schedule, scheduleRound } from '../../../src/scheduling/place.ts';
import { shortfallOf, shortfallsIn } from '../../../src/scheduling/shortfalls.ts';
import { someRunnerCouldRun } from '../../../src/state/admission/planning.ts';
import { apply } from '../../../src/state/apply.ts';
import { finishLoading, loadRecord } from '../../../src/state/loading.ts';
import { checkPlacement } from '../../../src/state/placement/placement.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { allocate } from '../../../src/state/tables/derived.ts';
import { ClusterState, isLive } from '../../../src/state/tables/state.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { Chance } from '../../sim/support/chance.ts';
import { STATE_LAYERS } from '../../support/state-layers.ts';
import { amounts, assign, ended, I1, jobId, LOCAL, setQueue, START, started, submit } from '../builders.ts';

const MINUTE = 60_000;
const worker = (n: number) => `worker-${n}` as NodeId;
const TREE = { inputs: { rootDigest: `sha256:${'a'.repeat(64)}` } };

/** Workers with four processors. They have no credentials, which the scheduler does not read. */
class Fleet {
  readonly state = new ClusterState(STATE_LAYERS);
  readonly random = new Chance(1).float;
  at = START;
  #index = 0;

  constructor(count: number, termsOf: (n: number) => Partial<WorkerRunner> = () => ({}), level = LATEST_LEVEL) {
    const value = { clusterId: 'c', auth: 'loopbackOpen', clock: START, submissions: 0, level } as const;
    loadRecord(this.state, { table: 'cluster', key: 'cluster', value });
    for (let n = 0; n < count; n += 1) loadRecord(this.state, recordOf(n, termsOf(n)));
    finishLoading(this.state);
  }

  /** Adds a worker or replaces its record. */
  put(n: number, terms: Partial<WorkerRunner>, zone: string): void {
    const record = recordOf(n, terms, zone);
    loadRecord(this.state, record);
    allocate(this.state, record.value);
  }

  apply(...commands: Command[]): void {
    for (const command of commands) {
      this.#index += 1;
      const principal = ['submit', 'setQueue', 'cancel'].includes(command.kind) ? LOCAL : SYSTEM;
      const proposals = [{ principal, origin: 'test', sequence: this.#index, commands: [command] }];
      const [result] = apply(this.state, { at: this.at, proposals }, this.#index).results[0]!.results;
      if (!result!.ok) throw new Error(`${command.kind}: ${result!.message}`);
    }
  }

  /** Runs rounds until they find nothing more. */
  schedule(): void {
    for (;;) {
      const { commands } = scheduleRound(this.state, { limit: 512, random: this.random });
      if (commands.length === 0) return;
      this.apply(...commands);
    }
  }

  runnerOf(n: number): NodeId | null {
    const job = this.state.jobs.get(jobId(n))!;
    return isLive(job) ? job.current.runner : null;
  }
}

function recordOf(n: number, terms: Partial<WorkerRunner>, zone = 'a') {
  const id = worker(n);
  const place = { id, incarnation: I1, state: 'ready', registeredAt: START } as const;
  const own = { name: id, pool: 'p', token: 'token' as TokenId, ...terms };
  return { table: 'runner', key: id, value: { ...place, total: amounts(), labels: { zone }, worker: own } } as const;
}

describe.each([3, 100])('with %i workers', (count) => {
  it('a project gets its workers although an equal job of another project found none', () => {
    const fleet = new Fleet(count, (n) => ({ projects: [n === 1 ? 'b' : 'c'] }));
    const others = Array.from({ length: 20 }, (_, n) => submit(10 + n, { spec: { project: `a${n}` } }));
    fleet.apply(...others, submit(1, { spec: { project: 'b' } }));
    fleet.schedule();
    expect(fleet.runnerOf(10)).toBeNull();
    expect(fleet.runnerOf(1)).toEqual(worker(1));
  });

  it('a job with a short timeout passes an equal one for which no worker has time', () => {
    const fleet = new Fleet(count, () => ({ endsAt: START + 10 * MINUTE }));
    fleet.apply(...['1h', '11m', '10m'].map((timeout, n) => submit(n, { spec: { timeout } })), submit(3));
    fleet.schedule();
    expect([0, 1, 2, 3].map((n) => fleet.runnerOf(n) !== null)).toEqual([false, false, true, true]);
  });

  it('an action with a short timeout is placed once, whichever build has the turn', () => {
    const fleet = new Fleet(count, () => ({ endsAt: START + 10 * MINUTE }));
    const action = (n: number, invocation: string, timeout: string) =>
      submit(n, { spec: { timeout, labels: { action: 'sha256:0/1', invocation } } });
    fleet.apply(action(0, 'a', '5m'), action(1, 'a', '5m'), action(2, 'b', '1h'), action(3, 'b', '5m'));
    const commands = schedule(fleet.state, { limit: 10, random: fleet.random });
    expect(commands.map(({ job }) => job)).toEqual([0, 1, 3].map((n) => jobId(n)));
  });

  it('no worker gets more jobs than it has left, in a round or together with an end', () => {
    const fleet = new Fleet(count, () => ({ jobsLeft: 1 }));
    fleet.apply(...Array.from({ length: count + 2 }, (_, n) => submit(n)));
    fleet.schedule();
    expect(fleet.state.queue.size).toBe(2);
    expect(followOn(fleet.state, fleet.runnerOf(0)!, [jobId(0)], { random: fleet.random, ahead: 'some' })).toEqual([]);
  });

  it('the runner that is reserved for a large job serves its project', () => {
    const fleet = new Fleet(count, (n) => (n === 1 ? {} : { projects: ['small'] }));
    fleet.apply(submit(1), assign(1, 1, worker(1)), submit(2, { spec: { resources: { cpu: 4 } } }));
    fleet.at += 1.5 * MINUTE;
    fleet.apply(submit(3));
    fleet.schedule();
    expect(fleet.runnerOf(3)).toBe(null);
  });

  it('jobs are preempted only on a worker that would take the job, and not for a job that was just assigned', () => {
    const fleet = new Fleet(count, (n) => (n < 2 ? {} : { endsAt: START + MINUTE }));
    const resources = { cpu: 4 };
    fleet.apply(setQueue('low', { preemption: 'requeue' }));
    for (let n = 1; n < count; n += 1) {
      fleet.apply(submit(n, { spec: { resources, queue: 'low', priority: 1 } }), assign(n, 1, worker(n)));
    }
    fleet.apply(...[1000, 1001, 1002].map((n) => submit(n, { spec: { resources, timeout: '1h' } })));
    fleet.schedule();
    expect([fleet.runnerOf(1000), ...fleet.state.stopping.keys()]).toEqual([worker(0), jobId(1)]);
  });

  it('a child borrows at its parent, or elsewhere if that worker would not take it', () => {
    const fleet = new Fleet(count, (n) => [{ endsAt: START + MINUTE }, { jobsLeft: 1 }][n] ?? {});
    const resources = { cpu: 4 };
    for (let n = 0; n < count; n += 1) fleet.apply(submit(n, { spec: { resources } }), assign(n, 1, worker(n)));
    const child = (n: number, parent: number) => submit(n, { spec: { parent: jobId(parent), timeout: '1h' } });
    fleet.apply(...Array.from({ length: count }, (_, n) => child(1000 + n, n)));
    fleet.schedule();
    expect(fleet.state.queue.size).toBe(0);
    expect([0, 1, count - 1].map((n) => fleet.runnerOf(1000 + n) === worker(n))).toEqual([false, true, true]);
  });

  describe('the files of a job', () => {
    /** Worker 1 has run a job with the files, and has `busy` other jobs now. */
    function warmed(files: Partial<JobSpec>, busy: number, startMs = 0): Fleet {
      const fleet = new Fleet(count);
      for (const { record } of fleet.state.allocationList) {
        allocate(fleet.state, { ...record, labels: { 'isolation.image': 'yes' } });
      }
      fleet.apply({ kind: 'raiseLevel', level: 4 });
      fleet.apply(submit(1, { spec: files }), assign(1, 1, worker(1)));
      fleet.at += startMs;
      fleet.apply(started(1, 1, I1, fleet.at), ended(1, 1));
      for (let n = 0; n < busy; n += 1) fleet.apply(submit(10 + n, { spec: HALF }), assign(10 + n, 1, worker(1)));
      return fleet;
    }
    const HALF = { resources: { cpu: 0.5 } };

    /** Whether worker 1 gets such a job: with the submission, and from the leader. */
    function isPreferred(fleet: Fleet, files: Partial<JobSpec>): boolean[] {
      const spec = { command: ['x'], ...files };
      const proposed = placeOne(fleet.state, planOf(spec), fleet.random, undefined, spec);
      fleet.apply(submit(2, { spec }));
      fleet.schedule();
      return [proposed!.runner, fleet.runnerOf(2)!].map((id) => id === worker(1));
    }

    it('decide between equally used runners', () => {
      expect(isPreferred(warmed(TREE, 0), TREE)).toEqual([true, true]);
      expect(isPreferred(warmed(TREE, 1), TREE)).toEqual([false, false]);
    });

    it('outweigh some use if they are an image or took long to load', () => {
      expect(isPreferred(warmed({ image: 'debian' }, 1), { image: 'debian' })).toEqual([true, true]);
      expect(isPreferred(warmed(TREE, 1, 5000), TREE)).toEqual([true, true]);
    });

    it('include the resident caches of its own project', () => {
      const files: Partial<JobSpec> = { project: 'a', caches: [{ key: 'go', path: 'cache', mode: 'resident' }] };
      expect(isPreferred(warmed(files, 1), files)).toEqual([true, true]);
      expect(isPreferred(warmed(files, 1), { ...files, project: 'b' })).toEqual([false, false]);
    });

    it('include the caches that it reads', () => {
      const cached = (mode: 'read' | 'write') => ({ caches: [{ key: 'npm', path: 'cache', mode }] });
      expect(isPreferred(warmed(cached('read'), 0), cached('read'))).toEqual([true, true]);
      expect(isPreferred(warmed(cached('read'), 1), cached('read'))).toEqual([false, false]);
      expect(isPreferred(warmed(cached('read'), 1, 5000), cached('read'))).toEqual([true, true]);
      expect(isPreferred(warmed(cached('write'), 1, 5000), cached('read'))).toEqual([false, false]);
    });

    it('add up, so that a cache decides between runners that have the image', () => {
      const files = { image: 'debian', caches: [{ key: 'npm', path: 'cache' }] };
      const fleet = warmed(files, 1, 5000);
      fleet.apply(submit(3, { spec: { image: 'debian' } }), assign(3, 1, worker(0)), ended(3, 1));
      expect(isPreferred(fleet, files)).toEqual([true, true]);
    });

    it('do not fill one runner while others are idle, however many they are', () => {
      const files = { ...TREE, image: 'debian', caches: ['a', 'b'].map((key) => ({ key, path: key })) };
      expect(isPreferred(warmed(files, 5, 5000), files)).toEqual([false, false]);
    });

    it('never keep it waiting', () => {
      const fleet = warmed(TREE, 8, 5000);
      expect(isPreferred(fleet, TREE)).toEqual([false, false]);
      expect(fleet.runnerOf(2)).not.toBe(null);
    });

    it('do not defeat packing', () => {
      const fleet = warmed(TREE, 0, 5000);
      fleet.apply(setQueue('default', { strategy: 'pack' }));
      for (let n = 0; n < count; n += 1) {
        if (n !== 1) fleet.apply(submit(100 + n, { spec: HALF }), assign(100 + n, 1, worker(n)));
      }
      expect(isPreferred(fleet, TREE)).toEqual([false, false]);
    });
  });
});

it('the indexes agree with a comparison of all workers while these and their jobs come, change and go', () => {
  const fleet = new Fleet(0);
  const { state, random } = fleet;
  const pick = <Value>(...values: Value[]): Value => values[Math.floor(random() * values.length)] as Value;
  const anySpec = (): JobSpec => ({
    command: ['x'],
    project: pick('a', 'b'),
    resources: { cpu: pick(1, 1, 1.1, 3) },
    constraints: pick([], ['zone == x'], ['zone in (x, y)'], ['zone != x']),
    ...pick({}, { timeout: '5m' }),
  });
  const join = (n: number): void => {
    const ends = { endsAt: fleet.at + random() * 20 * MINUTE };
    fleet.put(
      n,
      pick<Partial<WorkerRunner>>({}, { projects: ['a'] }, { projects: ['c'] }, ends),
      pick('x', 'y', 'z', 'z'),
    );
  };
  for (let n = 0; n < 120; n += 1) join(n);
  let submitted = 0;
  let waited = 0;
  for (let step = 0; step < 60; step += 1) {
    fleet.at += 7000;
    const live = [...state.jobs.values()].filter(isLive).filter(() => random() < 0.05);
    fleet.apply(...live.map(({ id, current }) => ({ ...ended(0, current.attempt), job: id })));
    const idle = state.allocationList.find(({ jobs }) => jobs.size === 0)?.record.id;
    if (idle !== undefined && step % 2 === 0) fleet.apply({ kind: 'leaveRunner', runner: idle, incarnation: I1 });
    for (let n = 0; n < 2; n += 1) join(Math.floor(random() * 130));
    // No job waits for a minute, so nothing is reserved.
    fleet.apply(...state.queue.all().map(({ id }): Command => ({ kind: 'cancel', job: id, mode: 'queued' })));
    for (let n = 0; n < (step === 0 ? 250 : 20); n += 1) fleet.apply(submit((submitted += 1), { spec: anySpec() }));
    fleet.schedule();
    const all = state.allocationList.map(({ record }) => record);
    expect(new Set(all)).toEqual(new Set(state.runners.values()));
    for (const job of state.queue.all()) {
      waited += 1;
      expect(all.filter(({ id }) => checkPlacement(state, job, { runner: id, incarnation: I1 }) === null)).toEqual([]);
    }
    const plan = planOf({ ...anySpec(), timeout: undefined });
    expect(someRunnerCouldRun(state, plan)).toBe(all.some((record) => couldRun(record, plan)));
    const need = needOf(state, { ...plan, key: JSON.stringify([plan.demand, plan.constraints]) }, plan);
    const kept = shortfallsIn(state.runnerIndex)(need);
    const able = state.allocationList.filter(({ record }) => accepts(record, plan));
    const shortfallsOf = (some: typeof state.allocationList) =>
      some.map((one) => shortfallOf(one, { ...need, now: 0 }));
    expect(shortfallsOf(kept.nearest(Infinity))).toEqual(shortfallsOf(able).toSorted((a, b) => a - b));
  }
  expect(waited).toBeGreaterThan(50);
});

describe('workers for one job, which waits for nested jobs', () => {
  function held(level?: number): Fleet {
    const fleet = new Fleet(2, () => ({ jobsLeft: 1 }), level);
    fleet.apply(submit(1), submit(2), assign(1, 1, worker(0)), assign(2, 1, worker(1)));
    return fleet;
  }
  const nested = (n: number, waiter: number, some: Partial<JobSpec> = {}): Command =>
    submit(n, { spec: { awaitedBy: jobId(waiter), resources: { cpu: 4 }, ...some } });

  it('run those of their own job and no others, and then drain', () => {
    const fleet = held();
    fleet.apply(nested(3, 1), nested(4, 1), nested(5, 2), submit(6));
    expect(new Deadlocks(fleet.state, 'declared').stuck.size).toBe(0);
    fleet.schedule();
    expect([3, 4, 5, 6].map((n) => fleet.runnerOf(n))).toEqual([worker(0), null, worker(1), null]);
    fleet.apply(ended(5, 1));
    fleet.schedule();
    expect([4, 6].map((n) => fleet.runnerOf(n))).toEqual([null, null]);
    expect(() => fleet.apply({ ...assign(4, 1, worker(1)), borrowsAt: 1 } as Command)).toThrow('no further jobs');
    fleet.apply(ended(2, 1));
    expect(fleet.state.runners.get(worker(1))).toMatchObject({ state: 'draining', worker: { jobsLeft: 0 } });
  });

  it.each([
    ['of another project', LATEST_LEVEL, { project: 'other' }],
    ['before level 4', 3, {}],
  ])('run none %s, which is a deadlock', (_, level, some) => {
    const fleet = held(level);
    fleet.apply(nested(3, 1, some), nested(4, 2, some));
    fleet.schedule();
    expect(new Deadlocks(fleet.state, 'declared').stuck.size).toBe(2);
    expect(() => fleet.apply({ ...assign(3, 1, worker(0)), borrowsAt: 1 } as Command)).toThrow('no further jobs');
  });
});
