import type { JobId } from '../../base/ids.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { LiveJob, QueuedJob, WaitingJob } from '../../jobs/job.ts';
import { depthOf } from '../../jobs/nesting.ts';
import type { JobPlan } from '../../jobs/plan.ts';
import type { QueueLimits } from '../../jobs/queue-settings.ts';
import { accepts, resourceBounds, hasRoom, attemptLimit } from '../../matching/feasibility.ts';
import { isInProject } from '../../projects/project-settings.ts';
import { type LimitInTheWay, limitInTheWay, NO_USE, subtractUse, type ResourceUse, useOfOne } from '../../queue/use.ts';
import { type Resources, ZERO } from '../../resources/resources.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { type Allocation, type ClusterState, isLive, queueSettingsOf } from '../tables/state.ts';
import { hasFreeDevices, NO_FREE_DEVICES } from './held-devices.ts';
import { countingOf, findInProjectOrAbove, ownLimitInTheWay } from './project-limits.ts';

/**
 * Returns whether jobs lend to nested jobs in this cluster. One rule holds for runners, limits and groups: a nested job
 * does not count the processors, or the place among the running jobs, of lenders that are nested less deeply than
 * itself. The deepest jobs can therefore always start, and the jobs of each depth together stay within the capacity
 * (docs/internals/scheduling.md#lending).
 */
export function clusterHasLending(state: Pick<ClusterState, 'cluster'>): boolean {
  return clusterHas(state, 'lending');
}

/** Returns those of the given jobs that lend to a job of this depth. */
export function lendersAmong({ jobs, nested }: ClusterState, ids: Iterable<JobId>, depth: number): LiveJob[] {
  const lenders: LiveJob[] = [];
  for (const id of ids) {
    const job = nested.lenders.has(id) ? jobs.get(id) : undefined;
    if (job !== undefined && isLive(job) && depthOf(job) < depth) lenders.push(job);
  }
  return lenders;
}

/**
 * Returns the hosts of a nested job. A host is a worker with a limit of jobs (`jobsLeft`) on which a job of the same
 * project waits for the nested job. The limit is meant to keep unrelated jobs apart, so the nested job may exceed it
 * there. Otherwise waiting jobs could occupy all machines of a pool.
 */
export function hostsOf(state: ClusterState, { parent, awaitedBy, project }: JobPlan): Allocation[] {
  if (!clusterHas(state, 'nestedJobsOnFullWorkers')) return [];
  const waiters = [parent, awaitedBy].flatMap((id) => id ?? []);
  return lendersAmong(state, waiters, Infinity).flatMap(({ plan, current }) => {
    const allocation = state.allocations.get(current.runner);
    return plan.project === project && allocation?.record.worker?.jobsLeft !== undefined ? [allocation] : [];
  });
}

/**
 * Returns the allocation of a host that holds this many attempts, with its limit of jobs raised to allow at least one
 * more.
 */
export function asHost(allocation: Allocation, attempts: number): Allocation {
  const { record } = allocation;
  if (record.worker?.jobsLeft === undefined || attempts < record.worker.jobsLeft) return allocation;
  return { ...allocation, record: { ...record, worker: { ...record.worker, jobsLeft: attempts + 1 } } };
}

/** The free resources and the number of attempts of a runner, now or after the decisions of a round. */
export interface RunnerVacancy {
  readonly free: Resources;
  readonly attempts: number;
}

/** Returns whether a job fits on a runner with the processors of these lenders there. */
export function fitsWithLoan(
  { record }: Pick<Allocation, 'record'>,
  { free, attempts }: RunnerVacancy,
  lenders: readonly LiveJob[],
  plan: JobPlan,
): boolean {
  if (attempts >= attemptLimit(record)) return false;
  if (resourceBounds(record) !== record.total) return true;
  let { cpuMilli } = free;
  for (const { current, plan: own } of lenders)
    if (current.takesOverFrom === undefined) cpuMilli += own.demand.cpuMilli;
  return hasRoom({ free: { ...free, cpuMilli: Math.max(0, cpuMilli) }, attempts }, plan);
}

/**
 * Returns whether a runner accepts a job on loan. A drain waits for the lenders on its runner, so it must not keep out
 * the jobs that they wait for.
 */
export function acceptsLoan({ record, claims }: Allocation, lenders: readonly LiveJob[], plan: JobPlan): boolean {
  // A runner with claims accepts no borrower, because attempts were preempted for that room. Claims do not last long.
  if (claims !== undefined) return false;
  return accepts(record.state === 'draining' && lenders.length > 0 ? { ...record, state: 'ready' } : record, plan);
}

/**
 * Returns the part of a use that counts against a limit.
 * @param covers whether the limit applies to a job with this plan
 */
export type UseCounter = (use: ResourceUse, covers: (plan: JobPlan) => boolean) => ResourceUse;

/** Returns a way of counting that leaves out what these lenders lend. Lenders keep their memory. */
export function withoutLent(lenders: () => readonly LiveJob[]): UseCounter {
  return (use, covers) => {
    const lent = { ...NO_USE, taken: { ...ZERO } };
    for (const { plan } of lenders()) {
      if (!covers(plan)) continue;
      const { extraCpuMilli, extraMemoryBytes } = useOfOne(plan.demand);
      lent.running += 1;
      lent.taken.cpuMilli += plan.demand.cpuMilli;
      lent.extraCpuMilli += extraCpuMilli;
      lent.extraMemoryBytes += extraMemoryBytes;
    }
    return subtractUse(use, lent);
  };
}

export interface BlockingLimit extends LimitInTheWay {
  /** The owner of the limit, for example "the queue ci". */
  readonly whose: string;
  readonly covers: (plan: JobPlan) => boolean;
}

/** Returns the first limit of a queue or project that one more job would exceed, or null if there is none. */
export function findLimit(state: ClusterState, plan: JobPlan, counted: UseCounter): BlockingLimit | null {
  const { queue, project, demand } = plan;
  const settings = queueSettingsOf(state, queue);
  function inQueue(
    whose: string,
    use: ResourceUse,
    limits: QueueLimits,
    covers: BlockingLimit['covers'],
  ): BlockingLimit | null {
    if (limits.running === null && limits.cpuMilli === null && limits.memoryBytes === null) return null;
    const found = limitInTheWay(counted(use, covers), limits, demand, countingOf(state));
    return found && { ...found, whose, covers };
  }
  return (
    inQueue(`the queue ${queue}`, state.use.useOf(queue), settings.limits, (other) => other.queue === queue) ??
    inQueue(
      `the project ${project} in the queue ${queue}`,
      state.use.useOfProject(plan),
      settings.projectLimits,
      (other) => other.queue === queue && other.project === project,
    ) ??
    findInProjectOrAbove(state, project, (name, limits) => {
      const covers = (other: JobPlan): boolean => isInProject(other.project, name);
      const use = counted(state.projectUse.accounts.get(name)?.use ?? NO_USE, covers);
      const found = ownLimitInTheWay(state, use, limits, demand);
      return found && { ...found, whose: `the project ${name}`, covers };
    })
  );
}

/**
 * Returns why a job may not be assigned to a runner now with the processors of lenders that have a smaller depth, or
 * null if it may.
 */
export function checkLoan(
  state: ClusterState,
  { plan }: QueuedJob,
  allocation: Allocation,
  depth: number,
): Refusal | null {
  const there = lendersAmong(state, allocation.jobs, depth);
  if (!acceptsLoan(allocation, there, plan)) return refuse('conflict', 'the runner does not accept the job');
  if (!fitsWithLoan(allocation, { free: allocation.free, attempts: allocation.jobs.size }, there, plan))
    return refuse('conflict', 'the runner does not have enough free and lent resources');
  if (!hasFreeDevices(state, allocation, plan)) return NO_FREE_DEVICES;
  if (queueSettingsOf(state, plan.queue).state === 'paused')
    return refuse('wrongState', `the queue ${plan.queue} is paused`);
  const counted = withoutLent(() => lendersAmong(state, state.nested.lenders, depth));
  const limit = findLimit(state, plan, counted);
  return limit && refuse('conflict', `it would exceed a limit of ${limit.whose}`);
}

/** Returns how many more jobs of this job's depth its group admits with the permits of lenders. */
export function permitsWithLoans(state: ClusterState, job: WaitingJob): number {
  const semaphore = job.why === 'group' ? state.relations.semaphoreOf(job) : null;
  if (semaphore === null) return 0;
  return semaphore.capacity - semaphore.inside + lendersAmong(state, semaphore.holders, depthOf(job)).length;
}
