import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { JobId, NodeId } from '../../../src/base/ids.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { DEEPER_THAN_ALL_JOBS } from '../../../src/jobs/nesting.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { DeadlockWatch, PATIENCE_MS } from '../../../src/scheduling/deadlock-watch.ts';
import { Deadlocks } from '../../../src/scheduling/deadlocks.ts';
import { followOn } from '../../../src/scheduling/follow-on.ts';
import { scheduleRound } from '../../../src/scheduling/place.ts';
import { isLive } from '../../../src/state/tables/state.ts';
import { randomRuns } from '../../support/random-runs.ts';
import {
  amounts,
  createGroup,
  ended,
  ending,
  groupId,
  I1,
  jobId,
  register,
  setProject,
  setQueue,
  submit,
  TestReplica,
} from '../builders.ts';

/** A job that submits each stage of nested jobs when the one before has ended, as a pipeline does. */
interface Program {
  readonly cpu: number;
  readonly host: number | undefined;
  readonly project: string;
  readonly priority: number;
  readonly isInGroup: boolean;
  readonly link: 'parent' | 'awaitedBy';
  /** Whether the program ends without waiting for its last stage. */
  readonly leaves: boolean;
  readonly holds: Partial<JobSpec> & { readonly memory?: number };
  readonly stages: readonly (readonly Program[])[];
}

function programs(levels: number, holds: fc.Arbitrary<Program['holds']>): fc.Arbitrary<Program> {
  return fc.record({
    cpu: fc.constantFrom(1, 1, 0.5, 0),
    host: fc.option(fc.nat(2), { nil: undefined, freq: 2 }),
    project: fc.constantFrom('a', 'a/web', 'b'),
    priority: fc.constantFrom(50, 50, 10, 90),
    isInGroup: fc.boolean(),
    link: fc.constantFrom('parent', 'awaitedBy'),
    leaves: fc.constantFrom(false, false, false, true),
    holds,
    stages:
      levels === 0
        ? fc.constant([])
        : fc.array(fc.array(programs(levels - 1, holds), { minLength: 1, maxLength: 2 }), { maxLength: 2 }),
  });
}

const limits = fc.record({ running: fc.constantFrom(null, 1, 2), cpuMilli: fc.constantFrom(null, 1000, 1500) });

function scenarios(holds: fc.Arbitrary<Program['holds']>) {
  return fc.record({
    cpus: fc.array(fc.constantFrom(1000, 1000, 2000), { minLength: 1, maxLength: 3 }),
    queue: fc.record({ limits, projectLimits: limits, preemption: fc.constantFrom('off', 'requeue') }),
    project: limits,
    maxRunning: fc.constantFrom(1, 2),
    roots: fc.array(programs(3, holds), { minLength: 1, maxLength: 4 }),
    choices: fc.array(fc.nat(999), { minLength: 20, maxLength: 20 }),
  });
}

type Scenario = ReturnType<typeof scenarios> extends fc.Arbitrary<infer Value> ? Value : never;

/** Plays the jobs, the runners and the leader. */
class Run {
  readonly replica = TestReplica.founded();
  readonly #scenario: Scenario;
  readonly #watch = new DeadlockWatch();
  readonly #programs = new Map<JobId, { readonly n: number; readonly program: Program }>();
  /** The stage that each attempt submits next, and the jobs that it waits for. */
  readonly #progress = new Map<string, { readonly stage: number; readonly awaited: readonly JobId[] }>();
  #step = 0;
  deadlocks = 0;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    const { cpus, queue, project, maxRunning, roots } = scenario;
    this.replica.system(
      { kind: 'raiseLevel', level: 3 },
      ...cpus.map((cpuMilli, at) => register(`runner-${at}` as NodeId, I1, amounts({ cpuMilli }), { host: `${at}` })),
    );
    const settings = [setQueue('default', queue), setProject('a', { limits: project })];
    expectAccepted(this.replica.local(...settings, createGroup(1, { project: 'a', maxRunning })));
    for (const root of roots) this.#submit(root, null);
  }

  finish(): void {
    for (let idle = 0; this.replica.state.jobs.size > 0; this.#step += 1) {
      this.#schedule();
      const able = this.#live().filter((job) => this.#canAct(job));
      const job = able[this.#choose(able.length)];
      idle = job === undefined ? idle + 1 : 0;
      expect(idle, 'rounds without progress').toBeLessThan(5);
      if (job !== undefined) this.#act(job);
      else if (idle === 4 && this.#giveUp()) idle = 0;
      // Large jobs get reservations as time passes.
      if (job === undefined || this.#choose(7) === 0) this.replica.pass(job === undefined ? PATIENCE_MS : 40_000);
      const commands = this.#watch.review(this.replica.state, this.replica.at);
      if (commands.length === 0) continue;
      // The end of the first job may release the others, which are then spared.
      expectAccepted(this.replica.system(...commands).slice(0, 1));
      const expired = commands.filter((command) => command.kind === 'endDeadlock');
      for (const { job: id } of expired) expect(this.#programs.get(id)?.program.link).toBe('awaitedBy');
      this.deadlocks += expired.length;
      idle = 0;
    }
  }

  /** The cluster ends no child without `awaitedBy`, so a parent that is reported as deadlocked stops waiting. */
  #giveUp(): boolean {
    const deadlocks = new Deadlocks(this.replica.state, 'presumed');
    const parent = deadlocks.stuck
      .values()
      .find((job) => deadlocks.awaitedBy(job).some(({ plan }) => plan.parent !== null));
    if (parent === undefined) return false;
    this.#progress.set(`${parent.id} ${parent.current.attempt}`, { ...this.#progressOf(parent), awaited: [] });
    this.deadlocks += 1;
    return true;
  }

  #schedule(): void {
    for (let rest = 'now'; rest === 'now';) {
      const round = scheduleRound(this.replica.state, { limit: 100, random: () => this.#choose(1000) / 1000 });
      if (round.commands.length === 0) break;
      const results = this.replica.system(...round.commands);
      expectAccepted(results.filter((_, at) => round.commands[at]?.kind !== 'preempt'));
      ({ rest } = round);
    }
    const holding = this.#live().filter(
      ({ current }) => current.takesOverFrom === undefined && current.borrowsAt !== DEEPER_THAN_ALL_JOBS,
    );
    for (const same of Map.groupBy(holding, ({ current, depth }) => `${current.runner} ${depth}`).values()) {
      const { total } = this.replica.state.runners.get((same[0] as LiveJob).current.runner) ?? {};
      expect(cpuOf(same), 'the jobs of one depth on a runner').toBeLessThanOrEqual(total?.cpuMilli ?? 0);
    }
    const { running, cpuMilli } = this.#scenario.project;
    for (const same of Map.groupBy(
      holding.filter(({ plan }) => plan.project !== 'b'),
      ({ depth }) => depth,
    ).values()) {
      expect(same.length, 'the jobs of one depth in a project').toBeLessThanOrEqual(running ?? Infinity);
      expect(cpuOf(same), 'the processors of one depth in a project').toBeLessThanOrEqual(cpuMilli ?? Infinity);
    }
  }

  #canAct(job: LiveJob): boolean {
    const { stage, awaited } = this.#progressOf(job);
    const { leaves, stages } = this.#programOf(job).program;
    if (job.preempt !== undefined || (leaves && stage === stages.length)) return true;
    return !awaited.some((id) => this.replica.state.jobs.has(id));
  }

  #act(job: LiveJob): void {
    const { id, current, index, preempt } = job;
    const { n, program } = this.#programOf(job);
    const { stage } = this.#progressOf(job);
    const next = program.stages[stage];
    if (current.takesOverFrom !== undefined) {
      expectAccepted(this.replica.system({ kind: 'handBack', job: id, index }));
    } else if (next === undefined || preempt !== undefined) {
      const end = ending(preempt === undefined ? {} : { outcome: 'cancelled', exitCode: null });
      const after = followOn(this.replica.state, current.runner, [id], { random: () => 0.5, ahead: 'some' });
      expectAccepted(this.replica.system(ended(n, current.attempt, end), ...after).slice(0, 1));
    } else {
      const awaited = next.map((child) => this.#submit(child, id));
      this.#progress.set(`${id} ${current.attempt}`, { stage: stage + 1, awaited });
    }
  }

  #submit(program: Program, waiter: JobId | null): JobId {
    const { cpu, host, project, priority, isInGroup, link } = program;
    const { memory = 0, ...held } = program.holds;
    const n = this.#programs.size + 1;
    const spec: Partial<JobSpec> = {
      ...held,
      project,
      priority,
      resources: { cpu, memory },
      ...(host !== undefined && { constraints: [`host == ${host % this.#scenario.cpus.length}`] }),
      ...(isInGroup && project === 'a' && { group: groupId(1) }),
      ...(waiter !== null && { [link]: waiter }),
    };
    this.#programs.set(jobId(n), { n, program });
    const results = this.replica.local(submit(n, { spec }));
    expectAccepted(results.filter((result) => result.ok || result.field !== 'resourceGroup'));
    return jobId(n);
  }

  #live(): LiveJob[] {
    return [...this.replica.state.jobs.values()].filter(isLive);
  }

  #programOf({ id }: LiveJob) {
    return this.#programs.get(id) as { readonly n: number; readonly program: Program };
  }

  #progressOf({ id, current }: LiveJob) {
    return this.#progress.get(`${id} ${current.attempt}`) ?? { stage: 0, awaited: [] };
  }

  #choose(count: number): number {
    const { choices } = this.#scenario;
    return (choices[this.#step % choices.length] ?? 0) % Math.max(count, 1);
  }
}

function cpuOf(jobs: readonly LiveJob[]): number {
  return jobs.reduce((sum, { plan }) => sum + plan.demand.cpuMilli, 0);
}

function expectAccepted(results: ReturnType<TestReplica['system']>): void {
  expect(results.filter(({ ok }) => !ok)).toEqual([]);
}

describe('random nestings on small clusters', () => {
  it('all run to their end if they need only what can be lent', async () => {
    const check = (scenario: Scenario): void => {
      const run = new Run(scenario);
      run.finish();
      expect(run.deadlocks).toBe(0);
    };
    await fc.assert(fc.property(scenarios(fc.constant({})), check), { numRuns: randomRuns(40) });
  });

  it('all become final if they also hold memory and resource groups', async () => {
    const holds = fc.constantFrom({}, {}, { memory: 5 * 2 ** 30 }, { resourceGroup: 'x' }, { resourceGroup: 'y' });
    await fc.assert(
      fc.property(scenarios(holds), (scenario) => new Run(scenario).finish()),
      { numRuns: randomRuns(40) },
    );
  });
});
