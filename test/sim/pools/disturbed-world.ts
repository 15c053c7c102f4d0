import { type Driver, EngineError } from '../../../node/pools/driver.ts';
import { DEADLINE_MARGIN_MS } from '../../../node/worker/remote/worker-config.ts';
import type { JobId, NodeId } from '../../../src/base/ids.ts';
import type { AttemptEnd, LiveJob } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { currentPoolProblem } from '../../../src/pools/problem.ts';
import { DeadlockWatch } from '../../../src/scheduling/deadlock-watch.ts';
import { scheduleRound } from '../../../src/scheduling/place.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { isLive } from '../../../src/state/tables/state.ts';
import { FakeEngine, type Instance } from '../../node/server/pools/fake-engine.ts';
import { PoolWorld } from '../../node/server/pools/pool-world.ts';
import { ending, FAILED, I1, jobId, started, submit } from '../../src/builders.ts';
import type { Chance } from '../support/chance.ts';

export const MINUTE = 60_000;
export const OUT_OF_MEMORY = 'OOMKilled';
export const EVICTED = 'Evicted: too much ephemeral storage';
const LOST_AFTER_MS = 15_000;
/** An engine knows why a machine has ended only after a while. */
const REASON_LAG_MS = 2000;
const NO_SPACE = ending({ outcome: 'lost', exitCode: null, reason: 'no space left', causedBy: 'machine' });
const STOPPED = ending({
  outcome: 'lost',
  exitCode: null,
  reason: 'its runner was stopped',
  causedBy: 'stoppedRunner',
});

/** What each attempt of a job does after `ms`. */
export type Behaviour = { readonly ms: number } & (
  | { readonly kind: 'passes' | 'outlasts' }
  | { readonly kind: 'kills'; readonly words: typeof OUT_OF_MEMORY | typeof EVICTED }
  | { readonly kind: 'distributes'; readonly parts: number }
);

export interface SimJob {
  readonly n: number;
  readonly behaviour: Behaviour;
  /** The nested jobs of its current attempt. */
  parts: readonly SimJob[];
  /** For each attempt that ended with its machine, the job that caused this, or else the engine's words. */
  readonly losses: (SimJob | string)[];
}

/** What is true of a machine whose worker has joined, whatever the cluster believes. */
export interface SimWorker {
  readonly id: NodeId;
  readonly pool: string;
  readonly instance: Instance;
  readonly endsAt: number;
  state: 'healthy' | 'sick' | 'ended';
  failedStarts: number;
  readonly ran: LiveJob[];
}

/** An engine in which single machines misbehave. */
class FaultyEngine extends FakeEngine {
  stopFault: (id: string) => 'hang' | 'fail' | 'ignore' | null = () => null;

  override driverOf(member: NodeId, before: () => Promise<unknown>): Driver {
    const driver = super.driverOf(member, before);
    return {
      ...driver,
      start: async (request, signal) => {
        if (request.workerArguments.includes('image=refused')) throw new EngineError('refused', 'no such image');
        return driver.start(request, signal);
      },
      stop: async (machine, signal) => {
        const fault = this.stopFault(machine.id);
        if (fault === 'fail') throw new EngineError('refused', 'deletion is forbidden');
        if (fault === 'hang') await Promise.withResolvers().promise;
        if (fault === null) await driver.stop(machine, signal);
      },
    };
  }
}

/** Adds the real scheduler to the world of pools, and workers and jobs that can misbehave. */
export class DisturbedWorld extends PoolWorld {
  readonly chance: Chance;
  /** The engine of the pool `ci`. That of the pool `reserve` always works. */
  readonly faulty = new FaultyEngine();
  readonly jobs = new Map<JobId, SimJob>();
  readonly workers = new Map<Instance, SimWorker>();
  /** Machines of `ci` that are requested in this period do not boot, unless it is replaced by a later one. */
  barren = { from: 0, to: 0 };
  readonly #deadlocks = new DeadlockWatch();
  #placedAt = -1;

  constructor(advance: (ms: number) => Promise<unknown>, chance: Chance) {
    super(advance);
    this.chance = chance;
    this.bootMs = chance.pick([5000, 20_000, MINUTE]);
    this.faulty.delayMs = () => chance.whole(5, 400);
    this.engines.set('ci', this.faulty);
    this.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
  }

  add(behaviour: Behaviour, spec: Partial<JobSpec>): SimJob {
    const job = { n: this.jobs.size + 1, behaviour, parts: [], losses: [] };
    this.jobs.set(jobId(job.n), job);
    this.admin(submit(job.n, { spec }));
    return job;
  }

  /** The problem that users and the alert see. */
  shownProblem(name: string): string | null {
    const machines = this.machines.filter(({ pool }) => pool === name);
    return currentPoolProblem(this.pool(name), machines, Date.now())?.message ?? null;
  }

  workersOf(pool: string): SimWorker[] {
    const workers = [...(this.engines.get(pool)?.instances ?? [])].flatMap((one) => this.workers.get(one) ?? []);
    return workers.filter(({ state }) => state !== 'ended');
  }

  jobsAt({ id }: SimWorker): LiveJob[] {
    const { allocations, jobs } = this.state;
    return [...(allocations.get(id)?.jobs ?? [])].flatMap((job) => jobs.get(job) ?? []).filter(isLive);
  }

  /** The label `image` stands for everything that an edit can change or break. */
  imageOf(pool: string, instance: Instance): string {
    const request = this.engines.get(pool)?.requests.findLast(({ name }) => name === instance.name);
    return request?.workerArguments.find((word) => word.startsWith('image='))?.slice('image='.length) ?? '';
  }

  /** With `TERM` the worker reports its attempts and leaves. With `KILL` it falls silent. */
  endMachine(worker: SimWorker, signal: 'TERM' | 'KILL', message: string, culprit?: SimJob): void {
    const { id, instance } = worker;
    const jobs = this.jobsAt(worker);
    worker.state = 'ended';
    for (const job of jobs) this.jobs.get(job.id)?.losses.push(culprit ?? message);
    setTimeout(() => Object.assign(instance, { state: 'ended', message }), REASON_LAG_MS);
    if (signal === 'KILL') return void setTimeout(() => this.lose(id), LOST_AFTER_MS);
    this.system({ kind: 'stopRunner', runner: id, incarnation: I1 }, ...jobs.map((job) => endOf(job, STOPPED)));
    this.leave(id);
  }

  override register(id: NodeId, { name: pool, settings } = this.pool()): void {
    const instance = [...this.engine(pool).instances].find(({ worker }) => worker === id)!;
    const { machine, jobsPerMachine: maxJobs, lifetimeMs = Infinity } = settings;
    const remainingMs = lifetimeMs - DEADLINE_MARGIN_MS;
    const endsAt = Date.now() + remainingMs;
    this.workers.set(instance, { id, pool, instance, endsAt, state: 'healthy', failedStarts: 0, ran: [] });
    this.system({
      kind: 'registerWorker',
      runner: id,
      incarnation: I1,
      total: machine.total,
      labels: { ...machine.labels, image: this.imageOf(pool, instance) },
      ...(maxJobs && { maxJobs }),
      ...(remainingMs < Infinity && { remainingMs }),
    });
  }

  protected override runMachine(pool: string, instance: Instance): void {
    const worker = this.workers.get(instance);
    if (worker !== undefined) return this.#runWorker(worker);
    const image = this.imageOf(pool, instance);
    const { from, to } = this.barren;
    if (image === 'crashing') Object.assign(instance, { state: 'ended', message: 'exit code 127' });
    else if (image === 'missing') instance.message = 'ErrImagePull';
    else if (pool === 'ci' && instance.startedAt >= from && instance.startedAt < to) instance.message = 'Unschedulable';
    else super.runMachine(pool, instance);
  }

  /** Like the leader, it places jobs only after a change, so that a job which nothing wakes stays queued. */
  protected override runJobs(): void {
    const { state, replica } = this;
    if ((state.due.first()?.at ?? Infinity) <= Date.now() || state.followUps.size > 0) this.system({ kind: 'clock' });
    const ends = this.#deadlocks.review(state, Date.now());
    if (ends.length > 0) this.system(...ends);
    if (replica.index === this.#placedAt) return;
    const { commands, rest } = scheduleRound(state, { limit: 512, random: this.chance.float });
    if (rest === 'later') this.#placedAt = replica.index;
    if (commands.length > 0) this.system(...commands);
  }

  #runWorker(worker: SimWorker): void {
    if (worker.state === 'ended') return;
    const runner = this.state.runners.get(worker.id);
    const jobs = this.jobsAt(worker);
    const isDrained = runner?.state === 'draining' && runner.worker?.drainedByPool !== true && jobs.length === 0;
    // A virtual machine outlives its worker, and costs money until it is stopped.
    if (runner === undefined) worker.state = 'ended';
    else if (isDrained || Date.now() >= worker.endsAt) this.endMachine(worker, 'TERM', 'Completed');
    else for (const job of jobs) this.#runAttempt(worker, job);
  }

  #runAttempt(worker: SimWorker, live: LiveJob): void {
    if (worker.state === 'ended') return;
    const job = this.jobs.get(live.id)!;
    const { behaviour } = job;
    const { current } = live;
    if (current.state === 'assigned') return this.#start(worker, live, job);
    if (Date.now() < current.startedAt + behaviour.ms) return;
    if (behaviour.kind === 'kills')
      return this.endMachine(worker, behaviour.words === EVICTED ? 'TERM' : 'KILL', behaviour.words, job);
    if (behaviour.kind === 'distributes' && job.parts.length === 0) {
      const spec = { project: live.plan.project, awaitedBy: live.id, resources: { cpu: 2 } };
      job.parts = Array.from({ length: behaviour.parts }, () => this.add({ kind: 'passes', ms: 20_000 }, spec));
    }
    if (job.parts.some(({ n }) => this.state.jobs.has(jobId(n)))) return;
    const hasPassed = job.parts.every(({ n }) => this.replica.job(n).state === 'succeeded');
    this.system(endOf(live, hasPassed ? ending() : FAILED));
  }

  #start(worker: SimWorker, live: LiveJob, job: SimJob): void {
    job.parts = [];
    worker.ran.push(live);
    if (worker.state === 'sick') worker.failedStarts += 1;
    this.system(worker.state === 'sick' ? endOf(live, NO_SPACE) : started(job.n, live.current.attempt, I1, Date.now()));
  }
}

function endOf({ id: job, current }: LiveJob, end: AttemptEnd): Command {
  const startedAt = current.state === 'running' ? current.startedAt : null;
  return { kind: 'ended', job, attempt: current.attempt, incarnation: I1, startedAt, endedAt: Date.now(), end };
}
