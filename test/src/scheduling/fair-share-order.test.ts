import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { QueuedJob } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { Lane } from '../../../src/queue/lane.ts';
import { FairShareOrder } from '../../../src/scheduling/fair-share-order.ts';
import { followOn } from '../../../src/scheduling/follow-on.ts';
import { RESERVE_AFTER_MS } from '../../../src/scheduling/reservation.ts';
import { schedule } from '../../../src/scheduling/place.ts';
import type { Random } from '../../../src/scheduling/rank.ts';
import type { ResourceUse } from '../../../src/queue/use.ts';
import { isLive, queueSettingsOf } from '../../../src/state/tables/state.ts';
import { amounts, ended, I1, jobId, R1, R2, register, setProject, setQueue, submit, TestReplica } from '../builders.ts';
import { randomRuns } from '../../support/random-runs.ts';
import { simpleOrder } from './simple-order.ts';

const random: Random = () => 0.5;
const GIB = 2 ** 30;

/** One machine with this many processors. */
function machine(processors: number): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 });
  replica.system(register(R1, I1, amounts({ cpuMilli: 1000 * processors, memoryBytes: 64 * GIB })));
  return replica;
}

/**
 * Assigns the free resources.
 * @returns the numbers of the jobs
 */
function round(replica: TestReplica, limit = 1000): number[] {
  const commands = schedule(replica.state, { limit, random });
  expect(replica.system(...commands).every(({ ok }) => ok)).toBe(true);
  return commands.map(({ job }) => Number(job.slice(-12)));
}

/**
 * Ends the running job and starts the next, this many times, on a machine for one job.
 * @returns the owners, in the order of starts
 */
function oneByOne(replica: TestReplica, times: number, ownerOf: (n: number) => string): string[] {
  const owners: string[] = [];
  for (let i = 0; i < times; i += 1) {
    const [started] = round(replica);
    if (started === undefined) break;
    owners.push(ownerOf(started));
    replica.system(ended(started, 1));
  }
  return owners;
}

const held = ({ taken }: ResourceUse) => taken.cpuMilli;

const submitAll = (replica: TestReplica, count: number, spec: (n: number) => Partial<JobSpec>) =>
  replica.local(...Array.from({ length: count }, (_, n) => submit(n, { spec: spec(n) })));

describe('the fair-share order', () => {
  it('puts priority first, however large the share of the owner is', () => {
    const replica = machine(4);
    submitAll(replica, 8, (n) => ({ project: n < 6 ? 'a' : 'b', priority: n < 6 ? 60 : 50 }));
    expect(round(replica)).toEqual([0, 1, 2, 3]);
  });

  it('prefers the project with the smaller share, even if the other submitted first', () => {
    const replica = machine(4);
    submitAll(replica, 20, (n) => ({ project: n < 10 ? 'a' : 'b' }));
    expect(round(replica)).toEqual([0, 10, 1, 11]);
  });

  it('compares dominant shares, not numbers of jobs', () => {
    const replica = machine(16);
    submitAll(replica, 40, (n) => ({
      project: n < 20 ? 'cpu' : 'memory',
      resources: n < 20 ? { cpu: 1 } : { cpu: 0, memory: '8GiB' },
    }));
    const started = round(replica, 9);
    expect(started.filter((n) => n < 20)).toHaveLength(6);
  });

  it('divides the cluster between queues by weight', () => {
    const replica = machine(12);
    replica.local(setQueue('heavy', { weight: 3 }));
    submitAll(replica, 40, (n) => ({ queue: n < 20 ? 'light' : 'heavy' }));
    expect(round(replica).filter((n) => n < 20)).toHaveLength(3);
  });

  it('divides between queues first, then between the projects of each', () => {
    const replica = machine(12);
    submitAll(replica, 80, (n) => ({ queue: n < 20 ? 'one' : 'many', project: `p${n % 3}` }));
    const started = round(replica);
    expect(started.filter((n) => n < 20)).toHaveLength(6);
    for (const project of [0, 1, 2]) {
      expect(started.filter((n) => n < 20 && n % 3 === project)).toHaveLength(2);
      expect(started.filter((n) => n >= 20 && n % 3 === project)).toHaveLength(2);
    }
  });

  it('gives a team no more for a thousand invented queues and projects below its own', () => {
    const replica = machine(12);
    replica.local(setProject('heavy', { weight: 2 }));
    submitAll(replica, 1020, (n) =>
      n < 1000 ? { project: `many/${n % 500}`, queue: `queue-${n}` } : { project: n % 2 === 0 ? 'one' : 'heavy' },
    );
    const started = round(replica);
    expect(started.filter((n) => n < 1000)).toHaveLength(3);
    expect(started.filter((n) => n >= 1000 && n % 2 === 0)).toHaveLength(3);
  });

  it('gives a queue with settings a share of its own, and moves what runs there when that changes', () => {
    const replica = machine(4);
    submitAll(replica, 30, (n) => ({ queue: n < 10 ? 'ci' : 'default', project: n < 20 ? 'a' : 'b' }));
    expect(round(replica, 2)).toEqual([0, 20]);
    replica.local(setQueue('ci', { weight: 1 }));
    // Now `ci` holds one job as `default` does, in which only b has one.
    expect(round(replica, 2)).toEqual([1, 10]);
  });

  it('alternates where only one job fits', () => {
    const replica = machine(1);
    submitAll(replica, 30, (n) => ({ project: n < 10 ? 'a' : n < 20 ? 'b' : 'c' }));
    const owners = oneByOne(replica, 12, (n) => (n < 10 ? 'a' : n < 20 ? 'b' : 'c'));
    expect(owners.join('')).toBe('abcabcabcabc');
  });

  it('follows the weights over time where only one job fits', () => {
    const replica = machine(1);
    replica.local(setQueue('heavy', { weight: 3 }));
    submitAll(replica, 80, (n) => ({ queue: n < 40 ? 'light' : 'heavy' }));
    const owners = oneByOne(replica, 40, (n) => (n < 40 ? 'light' : 'heavy'));
    expect(owners.filter((owner) => owner === 'heavy')).toHaveLength(30);
  });

  it.each(['project', 'queue'])('gives no credit to a %s that had no jobs before', (owner) => {
    const replica = machine(1);
    submitAll(replica, 30, () => ({ [owner]: 'a' }));
    oneByOne(replica, 20, () => 'a');
    replica.local(...Array.from({ length: 10 }, (_, n) => submit(100 + n, { spec: { [owner]: 'b' } })));
    expect(oneByOne(replica, 10, (n) => (n < 100 ? 'a' : 'b')).filter((name) => name === 'b')).toHaveLength(5);
  });

  it('is fair within one job: without its last job, no owner has a larger weighted share than one that still waits', async () => {
    const owner = fc.record({ queue: fc.constantFrom('a', 'b', 'c'), project: fc.constantFrom('p', 'q') });
    const job = fc.record({ owner, cpu: fc.constantFrom(0.5, 1, 2) });
    const jobs = fc.array(job, { minLength: 10, maxLength: 80, size: 'max' });
    const weights = fc.tuple(fc.integer({ min: 1, max: 4 }), fc.integer({ min: 1, max: 4 }));
    const largest = 2000;
    await fc.assert(
      fc.property(jobs, weights, fc.integer({ min: 1, max: 60 }), (made, [a, b], limit) => {
        const replica = machine(1000);
        replica.local(setQueue('a', { weight: a }), setQueue('b', { weight: b }));
        submitAll(replica, made.length, (n) => ({ ...made[n]!.owner, resources: { cpu: made[n]!.cpu } }));
        expect(round(replica, limit)).toHaveLength(Math.min(limit, made.length));
        const { queue, use } = replica.state;
        for (const { name, lanes } of queue.queues.values()) {
          const mine = held(use.useOf(name)) / queueSettingsOf(replica.state, name).weight;
          for (const [other, { use: theirs, projects }] of use.queues) {
            const { weight } = queueSettingsOf(replica.state, other);
            expect((held(theirs) - largest) / weight).toBeLessThanOrEqual(mine);
            if (other !== name) continue;
            for (const project of lanes.keys()) {
              const own = held(use.useOfProject({ queue: name, project }));
              for (const account of projects.values()) expect(held(account.use) - largest).toBeLessThanOrEqual(own);
            }
          }
        }
      }),
      { numRuns: 100 },
    );
  });
});

describe('the fair-share order over time', () => {
  const names = fc.constantFrom('a', 'b', 'c', 'd');
  const few = fc.option(fc.integer({ min: 0, max: 3 }));
  const step = fc.oneof(
    {
      weight: 12,
      arbitrary: fc.record({
        queue: fc.oneof(names, fc.constant('default')),
        project: fc.constantFrom('a', 'a/x', 'a/y', 'b', 'b/x', 'b/x/y', 'c'),
        priority: fc.constantFrom(10, 50),
        cpu: fc.constantFrom(0.5, 1, 2),
      }),
    },
    { weight: 4, arbitrary: fc.record({ end: fc.nat() }) },
    { weight: 3, arbitrary: fc.record({ start: fc.integer({ min: 1, max: 4 }) }) },
    fc.record({
      set: names,
      change: fc.record(
        {
          weight: fc.integer({ min: 1, max: 3 }),
          state: fc.constantFrom('open', 'paused'),
          limits: fc.record({ running: few }),
          projectLimits: fc.record({ running: few }),
        },
        { requiredKeys: [] },
      ),
    }),
    fc.record({ reset: names }),
    fc.record({
      project: fc.constantFrom('a', 'a/x', 'b', 'b/x/y'),
      settings: fc.option(
        fc.record(
          {
            weight: fc.integer({ min: 1, max: 3 }),
            limits: fc.record({ running: few, cpuMilli: fc.constantFrom(null, 2000) }),
          },
          { requiredKeys: [] },
        ),
      ),
    }),
    fc.record({ processors: fc.integer({ min: 1, max: 8 }) }),
  );

  it('is the documented one after any history, although only what changed is compared again', async () => {
    const steps = fc.array(step, { minLength: 10, maxLength: 60, size: 'max' });
    const decisions = fc.func(fc.constantFrom('serve', 'pass'));
    await fc.assert(
      fc.property(steps, decisions, fc.integer({ min: 0, max: 2 }), (history, decide, ends) => {
        const replica = machine(4);
        const live = () => [...replica.state.jobs.values()].filter(isLive);
        for (const [n, one] of history.entries()) {
          if ('cpu' in one) replica.local(submit(n, { spec: { ...one, resources: { cpu: one.cpu } } }));
          else if ('start' in one) round(replica, one.start);
          else if ('settings' in one) {
            const { project, settings } = one;
            replica.local(settings === null ? { kind: 'deleteProject', name: project } : setProject(project, settings));
          } else if ('set' in one) replica.local(setQueue(one.set, one.change));
          else if ('reset' in one) replica.local({ kind: 'resetQueue', name: one.reset });
          else if ('processors' in one) replica.system(register(R2, I1, amounts({ cpuMilli: 1000 * one.processors })));
          else {
            const job = live()[one.end % Math.max(live().length, 1)];
            if (job !== undefined) replica.system(ended(Number(job.id.slice(-12)), 1));
          }
        }
        const ending = live()
          .slice(0, ends)
          .map(({ plan }) => plan);
        const order = new FairShareOrder(replica.state, ending);
        const turns: QueuedJob[] = [];
        for (let turn = order.next(); turn !== null; turn = order.next()) {
          turns.push(turn.job);
          order[decide(turns.length)]();
        }
        let decided = 0;
        expect(turns.map(({ id }) => id)).toEqual(
          simpleOrder(replica.state, ending, () => decide(++decided), turns).map(({ id }) => id),
        );
      }),
      { numRuns: randomRuns(50) },
    );
  });

  it.each(['queue', 'project'])('is kept: a job that ends does not visit each %s', (owner) => {
    const replica = machine(1);
    submitAll(replica, 900, (n) => ({ [owner]: `name-${n % 300}`, resources: { cpu: n < 300 ? 1 : 0.5 } }));
    const [first] = round(replica);
    // Runners may now be reserved for the large jobs.
    replica.pass(RESERVE_AFTER_MS);
    const visits = vi.spyOn(Lane.prototype, 'classes', 'get');
    onTestFinished(() => visits.mockRestore());
    const next = followOn(replica.state, R1, [jobId(first!)], { random, ahead: 'none' });
    expect(next).toHaveLength(1);
    expect(visits.mock.calls.length).toBeLessThan(10);
  });

  it('remembers what was served while an owner has jobs, even after the state is loaded again', () => {
    const replica = machine(4);
    submitAll(replica, 8, (n) => ({ project: n < 6 ? 'a' : 'b' }));
    round(replica, 3);
    replica.reload();
    expect(replica.state.use.useOfProject({ queue: 'default', project: 'a' }).running).toBe(2);
    expect(round(replica)).toEqual([7]);
    expect(replica.job(7).id).toBe(jobId(7));
  });
});
