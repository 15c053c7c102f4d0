import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { QueuedJob } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { schedule } from '../../../src/scheduling/place.ts';
import { randomRuns } from '../../support/random-runs.ts';
import { amounts, ended, I1, R1, register, submit, TestReplica } from '../builders.ts';

function action(build: string, spec: Partial<JobSpec> = {}): Partial<JobSpec> {
  return { labels: { action: 'sha256:0/1', invocation: build }, ...spec };
}

function times<Value>(count: number, value: Value): Value[] {
  return Array.from({ length: count }, () => value);
}

const anyJob = fc
  .record({
    build: fc.constantFrom('a', 'b', 'c', null),
    priority: fc.constantFrom(50, 50, 60),
    resources: fc.record({ cpu: fc.constantFrom(1, 2) }),
  })
  .map(({ build, ...spec }) => (build === null ? spec : action(build, spec)));

/** One machine, with jobs that are numbered in the order of their submission. */
class Machine {
  readonly replica = TestReplica.founded();
  #submitted = 0;

  constructor(processors: number) {
    this.replica.system(register(R1, I1, amounts({ cpuMilli: 1000 * processors })));
  }

  submit(...specs: readonly Partial<JobSpec>[]): void {
    for (const spec of specs) {
      this.replica.local(submit(this.#submitted, { spec }));
      this.#submitted += 1;
    }
  }

  /** @returns the jobs that one round of the scheduler has assigned */
  round(limit = 1000): number[] {
    const commands = schedule(this.replica.state, { limit, random: () => 0.5 });
    expect(this.replica.system(...commands).filter(({ ok }) => !ok)).toEqual([]);
    return commands.map(({ job }) => Number(job.slice(-12)));
  }

  /** Runs jobs one after another, each in a round of its own. */
  runEach(count: number): number[] {
    return times(count, null).flatMap(() => {
      const started = this.round(1);
      for (const job of started) this.replica.system(ended(job, 1));
      return started;
    });
  }
}

describe('the builds of a project', () => {
  it('take turns, so a small one waits for one action of a large one', () => {
    const machine = new Machine(1);
    machine.submit(...times(10, action('large')));
    expect(machine.runEach(2)).toEqual([0, 1]);
    machine.submit(...times(2, action('small')));
    expect(machine.runEach(6)).toEqual([2, 10, 3, 11, 4, 5]);
  });

  it('take turns within a round, also with actions of different sizes', () => {
    const machine = new Machine(8);
    machine.submit(...times(10, action('a')), ...times(2, action('b', { resources: { cpu: 2 } })), action('c'));
    expect(machine.round()).toEqual([0, 10, 12, 1, 11, 2]);
  });

  it('do not starve a large one by arriving all the time', () => {
    const machine = new Machine(1);
    machine.submit(...times(3, action('large')));
    const started = ['a', 'b', 'c', 'd', 'e'].flatMap((build) => {
      machine.submit(action(build));
      return machine.runEach(1);
    });
    expect(started).toEqual([0, 3, 1, 4, 5]);
  });

  it('use their turn for another action if the oldest fits nowhere', () => {
    const machine = new Machine(3);
    machine.submit(...times(3, action('a')), action('b', { resources: { cpu: 3 } }), action('b'));
    expect(machine.round()).toEqual([0, 4, 1]);
  });

  it('take turns on a scarce machine, although one of them keeps starting actions elsewhere', () => {
    const machine = new Machine(3);
    const large = { resources: { cpu: 2 } };
    machine.submit(large, ...times(2, action('a', large)), ...times(4, action('b', large)), ...times(8, action('a')));
    let [runningLarge = 0, runningSmall = 0] = machine.round();
    const started = times(4, null).map(() => {
      machine.replica.system(ended(runningSmall, 1));
      [runningSmall = 0] = machine.round();
      machine.replica.system(ended(runningLarge, 1));
      [runningLarge = 0] = machine.round();
      return runningLarge;
    });
    expect(started).toEqual([1, 3, 2, 4]);
  });

  it('do not pass a higher priority', () => {
    const machine = new Machine(4);
    machine.submit(action('a'), ...times(2, action('b', { priority: 60 })), action('c', { priority: 40 }));
    expect(machine.round()).toEqual([1, 2, 0, 3]);
  });

  it('gain their project no larger share', () => {
    const machine = new Machine(4);
    machine.submit(...['a', 'b', 'c', 'd'].map((build) => action(build, { project: 'many' })));
    machine.submit(...times(4, action('e', { project: 'one' })));
    expect(machine.round()).toEqual([0, 4, 1, 5]);
  });

  it('leave other jobs their place, even with the label of a build', () => {
    const machine = new Machine(8);
    machine.submit({}, action('a'), action('a'), { labels: { invocation: 'c' } }, action('a'), action('b'));
    expect(machine.round()).toEqual([0, 1, 5, 2, 3, 4]);
  });

  it('take turns after the state is loaded again', () => {
    const machine = new Machine(2);
    machine.submit(...times(5, action('large')), action('small'));
    machine.replica.reload();
    expect(machine.round().toSorted((a, b) => a - b)).toEqual([0, 5]);
  });

  it('leave no runner idle if more of them wait than a round considers', () => {
    const machine = new Machine(2);
    machine.submit({});
    machine.round();
    machine.submit(
      ...Array.from({ length: 150 }, (_, n) => action(`b${n}`, { resources: { cpu: 2 } })),
      action('last'),
    );
    expect(machine.round()).toEqual([151]);
  });

  it('count only the older actions of their own as certainly ahead', () => {
    const machine = new Machine(1);
    machine.submit(...times(5, action('large')), ...times(2, action('small')), { priority: 60 }, {});
    const aheadOf = (job: number) => machine.replica.state.queue.ahead(machine.replica.job(job) as QueuedJob);
    expect([4, 5, 6, 8].map(aheadOf)).toEqual([5, 1, 2, 8]);
  });

  it('start every job once on a machine where not all fit', async () => {
    await fc.assert(
      fc.property(fc.array(anyJob, { maxLength: 30, size: 'max' }), (specs) => {
        const machine = new Machine(5);
        machine.submit(...specs);
        const started = machine.round();
        for (const job of started) {
          machine.replica.system(ended(job, 1));
          started.push(...machine.round());
        }
        expect(started.toSorted((a, b) => a - b)).toEqual([...specs.keys()]);
      }),
      { numRuns: randomRuns(25) },
    );
  });

  it('start every job once, and in the same order whether there is one round or many', async () => {
    await fc.assert(
      fc.property(fc.array(anyJob, { maxLength: 30, size: 'max' }), (specs) => {
        const atOnce = new Machine(64);
        const oneByOne = new Machine(64);
        atOnce.submit(...specs);
        oneByOne.submit(...specs);
        const started = atOnce.round();
        expect(started.toSorted((a, b) => a - b)).toEqual([...specs.keys()]);
        expect(oneByOne.runEach(specs.length)).toEqual(started);
      }),
      { numRuns: randomRuns(25) },
    );
  });
});
