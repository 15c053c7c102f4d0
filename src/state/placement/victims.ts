import type { Timestamp } from '../../base/time.ts';
import type { JobId } from '../../base/ids.ts';
import type { Job, LiveJob } from '../../jobs/job.ts';
import { type JobPlan, ownPriority } from '../../jobs/plan.ts';
import { countPreemptions } from '../../jobs/retry.ts';
import { LIMITS } from '../../base/limits.ts';
import { add, amountOf, fits, type Resources, subtract, ZERO } from '../../resources/resources.ts';
import { type Allocation, type ClusterState, queueSettingsOf } from '../tables/state.ts';
import { hasDevicesBeside } from './held-devices.ts';

/** The maximum number of attempts that are stopped to make room for one job. */
export const MAX_VICTIMS = 32;
/** An attempt that was requested to stop longer ago than this is no longer expected to end soon. */
const ENDS_WITHIN_MS = 30_000;

/**
 * Why an attempt is not stopped for a job of higher priority. `ending` means that it is already being stopped, or that
 * it ends soon because it has a successor or is one.
 */
export type PreemptionExemption = 'queue' | 'retryNever' | 'preemptions' | 'ending';

/** Returns why an attempt may not be preempted, or null if it may. */
export function sparedBecause(
  state: Pick<ClusterState, 'queues' | 'successors'>,
  job: LiveJob,
): PreemptionExemption | null {
  if (job.cancel !== null || job.preempt !== undefined || isInSuccession(state, job)) return 'ending';
  if (queueSettingsOf(state, job.plan.queue).preemption !== 'requeue') return 'queue';
  if (job.spec.retry === 'never') return 'retryNever';
  return countPreemptions(job.past) >= LIMITS.preemptions ? 'preemptions' : null;
}

/**
 * Returns the jobs above a job, through `parent` and `awaitedBy`. They probably wait for it, so they are not preempted
 * for it.
 */
export function ancestorsOf({ jobs }: Pick<ClusterState, 'jobs'>, job: Pick<Job, 'plan'>): ReadonlySet<JobId> {
  const ancestors = new Set<JobId>();
  function addAbove({ plan: { parent, awaitedBy } }: Pick<Job, 'plan'>): void {
    if (parent !== null) ancestors.add(parent);
    if (awaitedBy !== undefined) ancestors.add(awaitedBy);
  }
  addAbove(job);
  for (const id of ancestors) {
    const ancestor = jobs.get(id);
    if (ancestor !== undefined) addAbove(ancestor);
  }
  return ancestors;
}

/**
 * Returns the resources of attempts that were recently asked to stop. These become free soon, unless a successor waits
 * for them.
 */
export function comingFree(state: Pick<ClusterState, 'successors'>, jobs: Iterable<LiveJob>, at: Timestamp): Resources {
  let coming = ZERO;
  for (const job of jobs) if (isEndingSoon(state, job, at)) coming = add(coming, job.plan.demand);
  return coming;
}

export function isEndingSoon(state: Pick<ClusterState, 'successors'>, job: LiveJob, at: Timestamp): boolean {
  const stoppedAt = job.cancel?.at ?? job.preempt?.at;
  // A stop time in the future dates from before the cluster's clock was set back, so it is not recent.
  const isRecent = stoppedAt !== undefined && stoppedAt <= at && at - stoppedAt <= ENDS_WITHIN_MS;
  return isRecent && !isInSuccession(state, job);
}

/**
 * Returns the least harmful set of candidates that must stop so that a job gets the devices it needs.
 * @param staying the attempts at the runner that do not end by themselves, including the candidates
 * @returns null if not even all candidates are enough
 */
export function holdersToStop(
  allocation: Allocation,
  staying: readonly LiveJob[],
  candidates: readonly LiveJob[],
  plan: JobPlan,
): LiveJob[] | null {
  const isEnough = (stopped: readonly LiveJob[]): boolean =>
    hasDevicesBeside(
      allocation,
      staying.filter((job) => !stopped.includes(job)),
      plan,
    );
  if (hasDevicesBeside(allocation, staying, plan)) return [];
  let holders = candidates.filter(({ plan: { demand } }) => Object.keys(demand.custom).length > 0);
  if (!isEnough(holders)) return null;
  for (const spared of holders.toSorted(compareHarm).toReversed()) {
    const others = holders.filter((job) => job !== spared);
    if (isEnough(others)) holders = others;
  }
  return holders;
}

/** Returns whether an attempt is a successor or has one. */
function isInSuccession({ successors }: Pick<ClusterState, 'successors'>, { id, current }: LiveJob): boolean {
  return current.takesOverFrom !== undefined || successors.has(id);
}

/**
 * Returns the least harmful set of candidates whose end makes room for a demand. It prefers the lowest priority, then
 * the attempts that began last, and has as few as possible.
 * @param room the resources that are free without them, which must not be enough
 * @returns null if not even all candidates are enough, or if more than `MAX_VICTIMS` are needed
 */
export function chooseVictims(candidates: readonly LiveJob[], demand: Resources, room: Resources): LiveJob[] | null {
  const chosen: LiveJob[] = [];
  let made = room;
  for (const job of candidates.filter(({ plan }) => relieves(plan.demand, demand, room)).toSorted(compareHarm)) {
    if (chosen.length >= MAX_VICTIMS) return null;
    chosen.push(job);
    made = add(made, job.plan.demand);
    if (fits(demand, made)) return withoutUnneeded(chosen, demand, made);
  }
  return null;
}

/** Compares two sets of victims. The result is negative if stopping the first does less harm. */
export function compareVictims(a: readonly LiveJob[], b: readonly LiveJob[]): number {
  return highest(a) - highest(b) || a.length - b.length || earliest(b) - earliest(a);
}

/** Spares victims whose resources the others make unnecessary, beginning with the most important. */
function withoutUnneeded(chosen: readonly LiveJob[], demand: Resources, made: Resources): LiveJob[] {
  let left = made;
  return chosen
    .toReversed()
    .filter(({ plan }) => {
      const without = subtract(left, plan.demand);
      if (!fits(demand, without)) return true;
      left = without;
      return false;
    })
    .toReversed();
}

/** Returns whether the resources of a victim include some that are missing. */
function relieves(given: Resources, wanted: Resources, room: Resources): boolean {
  return (
    (wanted.cpuMilli > room.cpuMilli && given.cpuMilli > 0) ||
    (wanted.memoryBytes > room.memoryBytes && given.memoryBytes > 0) ||
    (wanted.gpu > room.gpu && given.gpu > 0) ||
    (wanted.diskBytes > room.diskBytes && given.diskBytes > 0) ||
    Object.keys(given.custom).some(
      (name) => amountOf(wanted.custom, name) > amountOf(room.custom, name) && amountOf(given.custom, name) > 0,
    )
  );
}

function compareHarm(a: LiveJob, b: LiveJob): number {
  return ownPriority(a.plan) - ownPriority(b.plan) || beganAt(b) - beganAt(a) || b.sequence - a.sequence;
}

function highest(victims: readonly LiveJob[]): number {
  return Math.max(...victims.map(({ plan }) => ownPriority(plan)));
}

function earliest(victims: readonly LiveJob[]): Timestamp {
  return Math.min(...victims.map(beganAt));
}

function beganAt({ current }: LiveJob): Timestamp {
  return current.state === 'running' ? current.startedAt : current.assignedAt;
}
