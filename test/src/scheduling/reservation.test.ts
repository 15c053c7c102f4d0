import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../src/base/ids.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { followOn } from '../../../src/scheduling/follow-on.ts';
import { schedule } from '../../../src/scheduling/place.ts';
import { RESERVE_AFTER_MS, chooseReservations } from '../../../src/scheduling/reservation.ts';
import { needOf } from '../../../src/scheduling/need.ts';
import { clearlyFitsOnMoreThan } from '../../../src/scheduling/shortfalls.ts';
import { isLive } from '../../../src/state/tables/state.ts';
import { amounts, assign, cancel, ended, I1, jobId, register, setQueue, submit, TestReplica } from '../builders.ts';

const CPUS = 4;
const runner = (n: number) => `runner-${n}` as NodeId;
const ofSize = (cpu: number, rest: Partial<JobSpec> = {}) => ({ spec: { resources: { cpu }, ...rest } });

const placedIn = ({ state }: TestReplica) =>
  schedule(state, { limit: 10, random: () => 0.5 })
    .map(({ job }) => job)
    .toSorted();

/** A cluster that is full of small jobs, with more of them queued, and one big job after these. */
class Crowd {
  readonly replica = TestReplica.founded();
  readonly big = 1_000_000;
  readonly #random: () => number;
  readonly #small: Partial<JobSpec>;
  #submitted = 0;

  constructor(runners: number, small: Partial<JobSpec>, random: () => number) {
    this.#random = random;
    this.#small = small;
    const total = amounts({ cpuMilli: 1000 * CPUS });
    this.replica.system(...Array.from({ length: runners }, (_, n) => register(runner(n), I1, total)));
    for (let n = 0; n < runners * CPUS + 3; n += 1) this.submitSmall();
    this.schedule();
  }

  submitSmall(): void {
    this.#submitted += 1;
    this.replica.local(submit(this.#submitted, ofSize(1, this.#small)));
  }

  schedule(): void {
    this.replica.system(...schedule(this.replica.state, { limit: 100, random: this.#random }));
  }

  running(): LiveJob[] {
    return [...this.replica.state.jobs.values()].filter(isLive);
  }

  /** A small job ends, its node proposes the next jobs there, and another one is submitted. */
  endOne(job: LiveJob): void {
    const next = followOn(this.replica.state, job.current.runner, [job.id], { random: this.#random, ahead: 'none' });
    this.replica.system(ended(Number(job.id.slice(-12)), 1), ...next);
    this.submitSmall();
    this.schedule();
  }

  /** @returns the number of ends after which the big job started; null: it did not start within the limit */
  endsUntilPlaced(most: number): number | null {
    for (let ends = 0; ends <= most; ends += 1) {
      if (this.replica.job(this.big).state === 'assigned') return ends;
      // The attempts that started first end first, since all take equally long.
      this.endOne(
        this.running().toSorted((a, b) => a.current.assignedAt - b.current.assignedAt || a.sequence - b.sequence)[0]!,
      );
      this.replica.at += 1;
    }
    return null;
  }
}

describe('a big job among a stream of small ones', () => {
  it('is passed by them until it has waited for long', () => {
    const crowd = new Crowd(2, {}, () => 0.5);
    crowd.replica.local(submit(crowd.big, ofSize(CPUS)));
    expect(crowd.endsUntilPlaced(100)).toBe(null);
  });

  it('gets a runner before all jobs have ended that were running when it had waited for long', async () => {
    const owners = fc.constantFrom<Partial<JobSpec>>({}, { project: 'other' }, { queue: 'other' }, { priority: 10 });
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 12 }),
        fc.constantFrom(2, 3, 4),
        owners,
        fc.iterator(fc.double({ min: 0, max: 0.999, noNaN: true }), { minLength: Infinity }),
        (runners, cpu, small, draws) => {
          const crowd = new Crowd(runners, small, () => draws.next().value as number);
          crowd.replica.local(submit(crowd.big, ofSize(cpu)));
          crowd.replica.pass(RESERVE_AFTER_MS);
          const waiting = 3;
          expect(crowd.endsUntilPlaced(runners * CPUS + waiting)).not.toBe(null);
        },
      ),
      { numRuns: 40 },
    );
  });

  it('is still passed by jobs of higher priority', () => {
    const crowd = new Crowd(1, { priority: 60 }, () => 0.5);
    crowd.replica.local(submit(crowd.big, ofSize(CPUS)));
    crowd.replica.pass(RESERVE_AFTER_MS);
    expect(crowd.endsUntilPlaced(50)).toBe(null);
  });

  it('gets a runner even if the small ones use up a limit that both share', () => {
    const crowd = new Crowd(1, { queue: 'limited' }, () => 0.5);
    crowd.replica.local(setQueue('limited', { limits: { cpuMilli: 1000 * CPUS } }));
    crowd.replica.local(submit(crowd.big, ofSize(3, { queue: 'limited' })));
    crowd.replica.pass(RESERVE_AFTER_MS);
    expect(crowd.endsUntilPlaced(CPUS)).not.toBe(null);
  });

  it('reserves no runner when none could ever run it', () => {
    const crowd = new Crowd(1, {}, () => 0.5);
    crowd.replica.local(submit(crowd.big, ofSize(CPUS + 1)));
    crowd.replica.pass(RESERVE_AFTER_MS);
    for (let i = 0; i < 20; i += 1) crowd.endOne(crowd.running()[0]!);
    expect(crowd.running()).toHaveLength(CPUS);
  });
});

it.each([
  ['queue', { limits: { cpuMilli: 1000 } }],
  ['project', { projectLimits: { cpuMilli: 1000 } }],
])('no runner is reserved for a job that a limit of its %s forbids', (_, limits) => {
  const replica = TestReplica.founded();
  replica.system(register(runner(0), I1, amounts({ cpuMilli: 1000 * CPUS })));
  replica.local(
    setQueue('limited', limits),
    submit(1, ofSize(2, { queue: 'limited' })),
    submit(2, ofSize(0.5, { queue: 'limited' })),
    submit(3, ofSize(0.5, { queue: 'other' })),
  );
  replica.pass(RESERVE_AFTER_MS);
  expect(placedIn(replica)).toEqual([jobId(2), jobId(3)]);
});

it('a runner is not reserved all the time for a job that a limit keeps waiting', () => {
  const replica = TestReplica.founded();
  replica.system(register(runner(0), I1, amounts({ cpuMilli: 1000 * CPUS })));
  replica.local(
    setQueue('limited', { limits: { cpuMilli: 2000 } }),
    submit(0, ofSize(1.5, { queue: 'other' })),
    submit(1, ofSize(1, { queue: 'limited' })),
  );
  replica.system(assign(0, 1, runner(0)), assign(1, 1, runner(0)));
  replica.local(
    submit(2, ofSize(2, { queue: 'limited' })),
    submit(3, ofSize(0.5, { queue: 'limited' })),
    submit(4, ofSize(0.5, { queue: 'other' })),
  );
  replica.pass(RESERVE_AFTER_MS);
  expect(placedIn(replica)).toEqual([]);
  replica.pass(RESERVE_AFTER_MS);
  expect(placedIn(replica)).toEqual([jobId(3), jobId(4)]);
});

describe('reserved runners', () => {
  /** Runners with four processors and one job each. The big jobs may run on every second one. */
  function cluster(runners: number, big: number, cpu: (n: number) => number = () => 4): TestReplica {
    const replica = TestReplica.founded();
    const labels = (n: number) => ({ zone: n % 2 === 0 ? 'a' : 'b' });
    replica.system(
      ...Array.from({ length: runners }, (_, n) => register(runner(n), I1, amounts({ cpuMilli: 4000 }), labels(n))),
    );
    replica.local(...Array.from({ length: runners }, (_, n) => submit(n)));
    replica.system(...Array.from({ length: runners }, (_, n) => assign(n, 1, runner(n))));
    replica.local(
      ...Array.from({ length: big }, (_, n) => submit(1000 + n, ofSize(cpu(n), { constraints: ['zone == a'] }))),
      submit(999, ofSize(1, { priority: 0, constraints: ['zone == none'] })),
    );
    replica.pass(RESERVE_AFTER_MS);
    return replica;
  }

  function reserved({ state }: TestReplica): NodeId[] {
    const next = state.queue.queues.get('default')!.lanes.get('default')!;
    return chooseReservations(state, { next, turnOf: () => 'next' }, 50, 512).map(
      ({ allocation }) => allocation.record.id,
    );
  }

  it('are one in eight of those that could run the job, and at least one', () => {
    for (const [runners, count] of [
      [2, 1],
      [16, 1],
      [20, 2],
      [100, 7],
    ] as const) {
      const replica = cluster(runners, 50);
      expect(reserved(replica)).toHaveLength(count);
      for (const id of reserved(replica)) expect(replica.state.runners.get(id)?.labels).toEqual({ zone: 'a' });
    }
  });

  it('do not exist when all jobs have the same demand', () => {
    const replica = cluster(16, 3);
    replica.local(cancel(999));
    expect(reserved(replica)).toEqual([]);
  });

  it('are at most as many as the jobs that have waited for long', () => {
    const replica = cluster(100, 3);
    replica.local(...Array.from({ length: 9 }, (_, n) => submit(2000 + n, ofSize(4))));
    expect(reserved(replica)).toHaveLength(3);
    expect(reserved(cluster(100, 0))).toEqual([]);
  });

  it('are shared between kinds of jobs, with a total of one in eight', () => {
    const kinds = (n: number) => 3.5 + (n % 2) / 10;
    expect(reserved(cluster(16, 10, kinds))).toHaveLength(1);
    expect(reserved(cluster(100, 50, kinds))).toHaveLength(7);
    expect(reserved(cluster(100, 3, kinds))).toHaveLength(3);
  });

  it('are those with the smallest shortfall: they stay the same over time, and on every replica', () => {
    const replica = cluster(40, 5);
    const before = reserved(replica);
    for (const job of replica.state.allocations.get(before[1]!)!.jobs) {
      replica.system(ended(Number(job.slice(-12)), 1));
    }
    const after = [before[1]!, ...before.filter((id) => id !== before[1])];
    expect(reserved(replica)).toEqual(after);
    replica.reload();
    replica.system(register(runner(100), I1, amounts({ cpuMilli: 2000 }), { zone: 'a' }));
    expect(reserved(replica)).toEqual(after);
    replica.local({ kind: 'drainRunner', runner: after[0]!, mode: 'drain' });
    expect(reserved(replica)).not.toContain(after[0]);
  });

  it('accept jobs with the same demand in their turn, and none with a smaller one', () => {
    const replica = cluster(2, 1);
    replica.system(...[0, 1].map((n) => ended(n, 1)));
    replica.local(submit(2000, ofSize(4, { priority: 60 })), submit(2001, ofSize(2, { priority: 40 })));
    replica.local(submit(2002, ofSize(4, { priority: 40 })));
    replica.local({ kind: 'drainRunner', runner: runner(1), mode: 'drain' });
    const placed = () => schedule(replica.state, { limit: 10, random: () => 0.5 }).map(({ job }) => job);
    expect(placed()).toEqual([jobId(2000)]);
    replica.local(cancel(2000));
    expect(placed()).toEqual([jobId(1000)]);
    replica.system(assign(1000, 1, runner(0)));
    replica.system(ended(1000, 1));
    expect(placed()).toEqual([jobId(2001)]);
  });
});

it('the quick search for room counts only runners on which the job fits now', () => {
  const replica = TestReplica.founded();
  const total = amounts({ cpuMilli: 1000 * CPUS });
  replica.system(...Array.from({ length: 5 }, (_, n) => register(runner(n), I1, total)));
  replica.local(submit(1, ofSize(1)));
  replica.system(...schedule(replica.state, { limit: 1, random: () => 0.5 }));
  const need = needOf(replica.state, { key: 'big', demand: total, constraints: [] }, {});
  const answers = [3, 4, 5].map((count) => clearlyFitsOnMoreThan(count, replica.state.allocationList, need));
  expect(answers).toEqual([true, false, false]);
});
