import { LIMITS } from '../../base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import { isolationOf } from '../../jobs/isolation.ts';
import type { JobPlan } from '../../jobs/plan.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { requestedKinds, suitableDevices } from '../../matching/device-choice.ts';
import { accepts, couldRun, demandsByResource, attemptLimit, takesJobs } from '../../matching/feasibility.ts';
import { whyInfeasible } from '../../matching/infeasible.ts';
import { declaredBy, jobsOnMachine, poolsFor, type PoolJobRequirements } from '../../matching/pool-fit.ts';
import { hasTimeFor } from '../../matching/worker.ts';
import type { Pool } from '../../pools/pool.ts';
import { type Device, deviceCount, devicesOf } from '../../resources/devices.ts';
import { amountOf } from '../../resources/resources.ts';
import { type Caller, permit } from '../access/permissions.ts';
import { projectOfSpec } from '../access/projects.ts';
import type { RestartingWorker, RunnerRecord } from '../tables/records.ts';
import { restartingWorkers } from '../tables/restarting-workers.ts';
import { type ClusterState, queueSettingsOf } from '../tables/state.ts';
import { isolateChild } from './child-jobs.ts';
import { limitJob } from './limited-jobs.ts';
import { demandOverLimit, isolateForQueue, planOrRefuse } from './planning.ts';

/** The capacity of one platform for jobs with a given spec. */
export interface PlatformCapacity {
  readonly os: string;
  readonly arch: string;
  readonly runners: number;
  /**
   * The number of jobs with the spec that the runners and the machines of `pools` can run at once when they are idle.
   */
  readonly jobs: number;
  /** The pools that can add machines. It is absent if there are none. */
  readonly pools?: readonly PoolRoom[];
  /** The labels of the runners' devices that suit the job. It is absent if the job requests no custom resource. */
  readonly devices?: readonly Device['labels'][];
  /** Whether a job of another group waits for these resources. */
  readonly contended?: boolean;
}

export interface Capacity {
  readonly platforms: readonly PlatformCapacity[];
  /** The workers that could run the job, and have just stopped. Some may be back already. */
  readonly restarting: readonly RestartingWorker[];
  /** Whether the job is feasible only because of these workers. */
  readonly needsRestart: boolean;
}

const RULE = {
  kind: 'submit',
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_: ClusterState, spec: JobSpec) => [projectOfSpec(spec)],
} as const;

/**
 * Returns the ready runners of members and workers that could run a job of this caller, and the machines that pools can
 * add. They are grouped by platform, the largest first. The job is judged with the isolation and the constraints that
 * the limits of the caller and of its queue would add.
 */
export function capacityFor(
  state: ClusterState,
  caller: Caller,
  given: JobSpec,
  now: Timestamp = state.cluster?.clock ?? 0,
): Capacity | Refusal {
  const limited = permit(state, caller, RULE, given, 'founded') ?? limitJob(caller, given);
  if (isRefusal(limited)) return limited;
  const parent = caller.kind === 'job' ? caller.job.spec : null;
  const child =
    parent === null ? limited.spec : isolateChild({ ...parent, isolation: isolationOf(parent) }, limited.spec);
  const spec = isRefusal(child) ? child : isolateForQueue(state, child);
  if (isRefusal(spec)) return spec;
  const plan = planOrRefuse(spec);
  if (isRefusal(plan)) return plan;
  const restarting = restartingWorkers(state.cluster, now);
  const runners = [...state.runners.values(), ...restarting];
  const infeasible = whyInfeasible(runners, plan, state.pools.values()) ?? demandOverLimit(state, plan);
  if (infeasible !== null) return refuse('infeasible', infeasible.message, infeasible.field ?? undefined);
  const demands = demandsByResource(plan).filter(({ wanted }) => wanted > 0);
  const platforms = new Map<string, PlatformCapacity>();
  const kinds = Object.keys(plan.demand.custom);
  const rivals = kinds.length === 0 ? [] : rivalsOf(state, plan, kinds);
  for (const runner of state.runners.values()) {
    if (runner.hosted !== undefined || !accepts(runner, plan) || !hasTimeFor(runner, plan, now)) continue;
    const fitting = demands.map(({ of, wanted }) => Math.floor(of(runner.total) / wanted));
    const held = Math.min(attemptLimit(runner), ...fitting, ...jobsOnDevices(runner, plan));
    const { os = '', arch = '' } = runner.labels;
    if (held <= 0) continue;
    const { runners = 0, jobs = 0, devices = [], contended = false } = platforms.get(`${os} ${arch}`) ?? {};
    const shared = kinds.length > 0 && {
      devices: devices.concat(kinds.flatMap((kind) => labelsOfSuitable(runner, plan, kind))),
      contended: contended || rivals.some((rival) => couldRun(runner, rival)),
    };
    platforms.set(`${os} ${arch}`, { os, arch, runners: runners + 1, jobs: jobs + held, ...shared });
  }
  const rooms = roomInPools(state, plan);
  const growing = rooms.filter(({ pool }) => mayGrow(pool, now));
  // Pools that cannot grow now count only if nothing else does, so that they draw no caller away from a working
  // platform.
  for (const room of growing.length > 0 || platforms.size > 0 ? growing : rooms) {
    const { os = '', arch = '' } = declaredBy(room.pool).labels;
    const { runners = 0, jobs = 0, pools = [], ...shared } = platforms.get(`${os} ${arch}`) ?? {};
    platforms.set(`${os} ${arch}`, { ...shared, os, arch, runners, jobs: jobs + room.jobs, pools: [...pools, room] });
  }
  return {
    platforms: [...platforms.values()].sort((a, b) => b.jobs - a.jobs),
    restarting: restarting.filter((worker) => couldRun(worker, plan)),
    needsRestart: restarting.length > 0 && whyInfeasible(state.runners.values(), plan, state.pools.values()) !== null,
  };
}

/** Returns, for each requested kind of device, how many jobs with this plan the runner's devices can serve at once. */
function jobsOnDevices(runner: RunnerRecord, plan: JobPlan): number[] {
  return requestedKinds(runner, plan).map((kind) =>
    Math.floor(suitableDevices(runner, plan, kind).length / deviceCount(plan.demand.custom, kind)),
  );
}

function labelsOfSuitable(runner: RunnerRecord, plan: JobPlan, kind: string): readonly Device['labels'][] {
  if (runner.devices === undefined) return devicesOf(runner.labels, kind);
  return suitableDevices(runner, plan, kind).map(({ labels }) => labels);
}

/**
 * Returns one plan from each class of queued jobs that need these resources too, are in another group, and have no
 * lower priority.
 */
function rivalsOf(state: ClusterState, { group, priority }: JobPlan, kinds: readonly string[]): readonly JobPlan[] {
  return [...state.queue.queues.values()]
    .filter(({ name }) => queueSettingsOf(state, name).state !== 'paused')
    .flatMap(({ lanes }) => [...lanes.values()].flatMap(({ classes }) => [...classes.values()]))
    .filter(({ demand }) => kinds.some((kind) => amountOf(demand.custom, kind) > 0))
    .flatMap(
      ({ jobs }) =>
        jobs.head(LIMITS.testWorkers + 1).find(({ plan }) => group === null || plan.group !== group)?.plan ?? [],
    )
    .filter((plan) => plan.priority >= priority);
}

/** What a pool can add to the ready runners. */
export interface PoolRoom {
  readonly pool: Pool;
  /** The number of further machines, including those that are starting and those that would replace draining ones. */
  readonly machines: number;
  /** The number of jobs with the given requirements that these machines can run at once. */
  readonly jobs: number;
}

/** Returns the pools that could run a job with these requirements and have fewer than their `max` of ready machines. */
export function roomInPools({ pools, machines, runners }: ClusterState, wanted: PoolJobRequirements): PoolRoom[] {
  const fitting = pools.size === 0 ? [] : poolsFor(pools.values(), wanted);
  if (fitting.length === 0) return [];
  const ready = new Map<string, number>();
  for (const { pool, worker } of machines.values()) {
    const runner = worker === undefined ? undefined : runners.get(worker);
    if (runner !== undefined && takesJobs(runner)) ready.set(pool, (ready.get(pool) ?? 0) + 1);
  }
  return fitting.flatMap((pool) => {
    const more = pool.settings.max - (ready.get(pool.name) ?? 0);
    return more > 0 ? [{ pool, machines: more, jobs: more * jobsOnMachine(pool, wanted) }] : [];
  });
}

/** Returns whether a pool would request a machine now if a job needed one. */
export function mayGrow({ state, problem }: Pool, now: Timestamp): boolean {
  return state === 'active' && (problem === null || problem.retryAt <= now);
}
