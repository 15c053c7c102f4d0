import { SYSTEM } from '../../../src/access/auth.ts';
import type { JobId, NodeId, TokenId } from '../../../src/base/ids.ts';
import { planOf } from '../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { WorkerRunner } from '../../../src/matching/worker.ts';
import { followOn } from '../../../src/scheduling/follow-on.ts';
import { placeOne, scheduleRound } from '../../../src/scheduling/place.ts';
import { apply } from '../../../src/state/apply.ts';
import { finishLoading, loadRecord } from '../../../src/state/loading.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { ClusterState, isLive } from '../../../src/state/tables/state.ts';
import { amounts, ending, I1, jobId, LOCAL, START } from '../../src/builders.ts';
import { STATE_LAYERS } from '../../support/state-layers.ts';
import { Chance } from '../support/chance.ts';
import { Violation } from '../support/violation.ts';

/** A steady load on workers with four processors each. In each step some jobs end and as many are submitted. */
export interface Load {
  readonly name: string;
  /** The jobs that are submitted before the first step, for each worker. */
  readonly jobsPerWorker: number;
  /** @param n the number of the job; it is negative for those before the first step */
  spec(n: number, workers: number): Partial<JobSpec>;
  worker?(n: number): Partial<WorkerRunner>;
  /** Whether nodes propose the next jobs together with an end. */
  readonly followsOn?: true;
}

const HOUR = 3_600_000;
const mixed = (n: number): Partial<JobSpec> => ({ resources: { cpu: [1, 1, 1, 2, 4][Math.abs(n) % 5] ?? 1 } });

export const LOADS: readonly Load[] = [
  { name: 'half idle', jobsPerWorker: 2, spec: () => ({ infeasible: 'refuse' }) },
  { name: 'full', jobsPerWorker: 5, spec: () => ({}) },
  { name: 'one pool full, one idle', jobsPerWorker: 3, spec: () => ({ constraints: ['pool == odd'] }) },
  {
    name: 'idle workers for other projects',
    jobsPerWorker: 3,
    spec: () => ({}),
    worker: (n) => (n % 2 === 0 ? { projects: ['other'] } : {}),
  },
  {
    name: 'idle workers that end too soon',
    jobsPerWorker: 3,
    spec: () => ({ timeout: '2h' }),
    worker: (n) => ({ endsAt: START + (n % 2 === 0 ? HOUR : 9 * HOUR) }),
  },
  {
    name: 'each job for one worker',
    jobsPerWorker: 0.1,
    spec: (n, workers) => ({ constraints: [`runner.id == worker-${Math.abs(n) % workers}`], infeasible: 'refuse' }),
  },
  {
    name: '500 sizes',
    jobsPerWorker: 5,
    spec: (n) => ({ resources: { memory: `${100 + (Math.abs(n) % 500)}MiB` } }),
  },
  { name: 'reservations', jobsPerWorker: 4, spec: mixed },
  { name: 'reservations, next jobs with ends', jobsPerWorker: 4, spec: mixed, followsOn: true },
  { name: 'preemption', jobsPerWorker: 4, spec: (n) => (n < 0 ? { queue: 'low', priority: 10 } : mixed(n)) },
  { name: 'shared image', jobsPerWorker: 2, spec: () => ({ image: 'debian:12' }) },
];

/** With 100 steps per second, these are 1,500 jobs per second. */
const JOBS_PER_STEP = 15;
const STEP_MS = 10;
const PLACEMENTS_PER_ROUND = 512;

/** Processor time in milliseconds. */
export interface Costs {
  placements: number;
  /** The time of the leader's rounds, and of the placements that are proposed with submissions and ends. */
  decidingMs: number;
  /** The time spent applying submissions, assignments and ends. */
  applyingMs: number;
  readonly roundsMs: number[];
}

/** Runs the state machine and the scheduler under one load. */
export class LoadedCluster {
  readonly state = new ClusterState(STATE_LAYERS);
  readonly #load: Load;
  readonly #random = new Chance(1).float;
  /** Some of them may be queued again. */
  readonly #placed: JobId[] = [];
  #costs = noCosts();
  #at = START;
  #index = 0;
  #submitted = 0;

  constructor(load: Load, workers: number) {
    this.#load = load;
    const cluster = {
      clusterId: 'c',
      auth: 'loopbackOpen',
      clock: START,
      submissions: 0,
      level: LATEST_LEVEL,
    } as const;
    loadRecord(this.state, { table: 'cluster', key: 'cluster', value: cluster });
    for (let n = 0; n < workers; n += 1) this.#addWorker(n);
    finishLoading(this.state);
    this.#apply(LOCAL, [{ kind: 'setQueue', name: 'low', change: { preemption: 'requeue' } }]);
    for (let n = 1; n <= load.jobsPerWorker * workers; n += 1) this.#apply(LOCAL, [this.#submission(-n)]);
    // Runners are reserved for jobs that have waited for a minute.
    this.#at += 61_000;
    this.#apply(SYSTEM, [{ kind: 'clock' }]);
    while (this.#round() > 0);
  }

  /** @throws Violation if a decision of the leader is refused */
  run(steps: number): Costs {
    this.#costs = noCosts();
    for (let step = 0; step < steps; step += 1) {
      this.#at += STEP_MS;
      this.#endJobs();
      const next = Array.from({ length: JOBS_PER_STEP }, (_, i) => this.#submitted + i);
      this.#apply(
        LOCAL,
        this.#decide(() => next.map((n) => this.#submission(n))),
      );
      this.#round();
    }
    return this.#costs;
  }

  #addWorker(n: number): void {
    const id = `worker-${n}` as NodeId;
    const pool = n % 2 === 0 ? 'even' : 'odd';
    const labels = { pool, 'runner.id': id, 'isolation.image': 'yes', os: 'linux' };
    const worker = { name: id, pool, token: 'token' as TokenId, ...this.#load.worker?.(n) };
    const value = {
      id,
      incarnation: I1,
      state: 'ready',
      registeredAt: START,
      total: amounts(),
      labels,
      worker,
    } as const;
    loadRecord(this.state, { table: 'runner', key: id, value });
  }

  #submission(n: number): Command {
    const spec = { command: ['work'], ...this.#load.spec(n, this.state.runners.size) };
    const placement = n < 0 ? null : placeOne(this.state, planOf(spec), this.#random, undefined, spec);
    this.#submitted += 1;
    return { kind: 'submit', id: jobId(this.#submitted), spec, placement, idempotency: null };
  }

  /** Ends random attempts, and those that are being preempted. */
  #endJobs(): void {
    const ids = new Set(this.state.stopping.keys());
    for (let left = JOBS_PER_STEP - ids.size; left > 0 && this.#placed.length > 0; left -= 1) {
      const at = Math.floor(this.#random() * this.#placed.length);
      ids.add(this.#placed[at] as JobId);
      this.#placed[at] = this.#placed.at(-1) as JobId;
      this.#placed.pop();
    }
    const jobs = [...ids].flatMap((id) => this.state.jobs.get(id) ?? []).filter(isLive);
    const ends = jobs.map(({ id: job, current: { attempt }, preempt }): Command => {
      const end = ending(preempt && { outcome: 'cancelled', exitCode: null, signal: 'SIGTERM' });
      return { kind: 'ended', job, attempt, incarnation: I1, startedAt: this.#at, endedAt: this.#at, end };
    });
    const options = { random: this.#random, ahead: 'none' } as const;
    const next = this.#decide(() =>
      this.#load.followsOn
        ? jobs.flatMap(({ id, current }) => followOn(this.state, current.runner, [id], options))
        : [],
    );
    this.#apply(SYSTEM, [...ends, ...next]);
  }

  #round(): number {
    const before = this.#costs.decidingMs;
    const { commands } = this.#decide(() =>
      scheduleRound(this.state, { limit: PLACEMENTS_PER_ROUND, random: this.#random }),
    );
    this.#costs.roundsMs.push(this.#costs.decidingMs - before);
    const refusal = this.#apply(SYSTEM, commands).find((result) => !result.ok);
    if (refusal !== undefined) throw new Violation('decisions of the leader are accepted', refusal.message);
    return commands.length;
  }

  #decide<Result>(decide: () => Result): Result {
    const began = processorMs();
    const result = decide();
    this.#costs.decidingMs += processorMs() - began;
    return result;
  }

  #apply(principal: typeof SYSTEM, commands: readonly Command[]) {
    this.#index += 1;
    const proposals = [{ principal, origin: 'simulator', sequence: this.#index, commands }];
    const began = processorMs();
    const { results, events } = apply(this.state, { at: this.#at, proposals }, this.#index);
    this.#costs.applyingMs += processorMs() - began;
    for (const event of events) {
      if (event.kind !== 'job' || event.job.state !== 'assigned' || event.job.preempt !== undefined) continue;
      this.#placed.push(event.job.id);
      this.#costs.placements += 1;
    }
    return results[0]?.results ?? [];
  }
}

function noCosts(): Costs {
  return { placements: 0, decidingMs: 0, applyingMs: 0, roundsMs: [] };
}

function processorMs(): number {
  // Without this call, Linux updates the time of a thread only every few milliseconds.
  process.cpuUsage();
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

const WARM_UP_STEPS = 200;
const MEASURED_STEPS = 400;

/** Yields the lines of a table with the costs of each load. */
export function* costTable(workers: number): Generator<string, undefined> {
  yield `| ${workers} workers | deciding per placement | applying per placement | round p50 | p99 | longest |`;
  yield '| --- | --- | --- | --- | --- | --- |';
  for (const load of LOADS) {
    const cluster = new LoadedCluster(load, workers);
    cluster.run(WARM_UP_STEPS);
    const { placements, decidingMs, applyingMs, roundsMs } = cluster.run(MEASURED_STEPS);
    const each = [decidingMs, applyingMs].map((ms) => `${((1000 * ms) / placements).toFixed(0)} µs`);
    const sorted = roundsMs.toSorted((a, b) => a - b);
    const rounds = [0.5, 0.99, 1].map((part) => `${sorted[Math.ceil(part * sorted.length) - 1]?.toFixed(2)} ms`);
    yield `| ${[load.name, ...each, ...rounds].join(' | ')} |`;
  }
  return undefined;
}
