import type { QueueLimits } from '../jobs/queue-settings.ts';
import { LIMITS } from '../base/limits.ts';
import { add, amountOf, type Resources, subtract, ZERO } from '../resources/resources.ts';

/** The number of live attempts, and the resources that they use. */
export interface ResourceUse {
  readonly running: number;
  readonly taken: Resources;
  /** The sum by which small CPU requests were rounded up to `countedCpuMilli`. It is not included in `taken`. */
  readonly extraCpuMilli: number;
  /** The sum by which small memory requests were rounded up to `countedMemoryBytes`. It is not included in `taken`. */
  readonly extraMemoryBytes: number;
}

export const NO_USE: ResourceUse = { running: 0, taken: ZERO, extraCpuMilli: 0, extraMemoryBytes: 0 };

/** Returns the use of one attempt. */
export function useOfOne(demand: Resources): ResourceUse {
  return {
    running: 1,
    taken: demand,
    extraCpuMilli: Math.max(0, LIMITS.countedCpuMilli - demand.cpuMilli),
    extraMemoryBytes: Math.max(0, LIMITS.countedMemoryBytes - demand.memoryBytes),
  };
}

export function addUse(a: ResourceUse, b: ResourceUse): ResourceUse {
  return {
    running: a.running + b.running,
    taken: add(a.taken, b.taken),
    extraCpuMilli: a.extraCpuMilli + b.extraCpuMilli,
    extraMemoryBytes: a.extraMemoryBytes + b.extraMemoryBytes,
  };
}

export function subtractUse(a: ResourceUse, b: ResourceUse): ResourceUse {
  return {
    running: a.running - b.running,
    taken: subtract(a.taken, b.taken),
    extraCpuMilli: a.extraCpuMilli - b.extraCpuMilli,
    extraMemoryBytes: a.extraMemoryBytes - b.extraMemoryBytes,
  };
}

export function withOneMore(use: ResourceUse, demand: Resources): ResourceUse {
  return addUse(use, useOfOne(demand));
}

export function withOneLess(use: ResourceUse, demand: Resources): ResourceUse {
  return subtractUse(use, useOfOne(demand));
}

/** The total resources of all runners. */
export interface ClusterCapacity {
  readonly runners: number;
  readonly total: Resources;
}

/**
 * Returns the dominant share: the largest share in use of any resource (dominant resource fairness, Ghodsi et al.
 * 2011). The maximum number of attempts of the runners counts as a resource, so that jobs have a share even where no
 * resources are counted.
 */
export function dominantShare(
  { running, taken, extraCpuMilli }: ResourceUse,
  { runners, total }: ClusterCapacity,
): number {
  let share = Math.max(
    part(running, runners * LIMITS.runnerAttempts),
    part(taken.cpuMilli + extraCpuMilli, total.cpuMilli),
    part(taken.memoryBytes, total.memoryBytes),
    part(taken.gpu, total.gpu),
    part(taken.diskBytes, total.diskBytes),
  );
  for (const name in taken.custom) {
    share = Math.max(share, part(amountOf(taken.custom, name), amountOf(total.custom, name)));
  }
  return share;
}

/** A limit that one more job would exceed, with amounts in the units of `Resources`. */
export interface LimitInTheWay {
  readonly limit: keyof QueueLimits;
  readonly wanted: number;
  readonly used: number;
  readonly most: number;
}

/**
 * How jobs count against limits. With `roundedUp`, each counts as at least `countedCpuMilli` and `countedMemoryBytes`,
 * so that a limit also holds for jobs that request little or nothing.
 */
export type UseCounting = 'requested' | 'roundedUp';

/** Returns the first limit that one more job would exceed, or null. */
export function limitInTheWay(
  { running, taken, extraCpuMilli, extraMemoryBytes }: ResourceUse,
  limits: QueueLimits,
  demand: Resources,
  counting: UseCounting,
): LimitInTheWay | null {
  function passingAmount(limit: 'cpuMilli' | 'memoryBytes', minimum: number, extra: number): LimitInTheWay | null {
    const most = limits[limit];
    if (most === null) return null;
    // A limit below the minimum still allows one job, unless it is 0.
    const least = counting === 'requested' ? 0 : Math.min(minimum, Math.max(most, 1));
    // Rounded-up amounts do not block larger jobs. Otherwise a parent that requests nothing would block its own
    // children.
    if (demand[limit] >= least) return passing(limit, demand[limit], taken[limit], most);
    return passing(limit, least, taken[limit] + extra, most);
  }
  return (
    passing('running', 1, running, limits.running) ??
    passingAmount('cpuMilli', LIMITS.countedCpuMilli, extraCpuMilli) ??
    passingAmount('memoryBytes', LIMITS.countedMemoryBytes, extraMemoryBytes)
  );
}

/**
 * Returns a limit if one more job would make a project's `extraCpuMilli` exceed the processors of the cluster, and
 * otherwise null. The limit is needed because jobs that request no processor always fit on a runner, so fair share
 * never blocks them.
 */
export function capacityInTheWay(
  { extraCpuMilli }: ResourceUse,
  { total }: ClusterCapacity,
  demand: Resources,
): LimitInTheWay | null {
  if (total.cpuMilli < LIMITS.countedCpuMilli) return null;
  return passing('cpuMilli', useOfOne(demand).extraCpuMilli, extraCpuMilli, total.cpuMilli);
}

/** Whether no further job may start, whatever its demand is. */
export function isFull({ running }: ResourceUse, limits: QueueLimits): boolean {
  return limits.running !== null && running >= limits.running;
}

/**
 * Returns the limit if the job would exceed it, and otherwise null. A limit does not apply to a job that wants nothing
 * of it, even if it was lowered below the current usage.
 */
function passing(limit: keyof QueueLimits, wanted: number, used: number, most: number | null): LimitInTheWay | null {
  return most === null || wanted === 0 || used + wanted <= most ? null : { limit, wanted, used, most };
}

function part(taken: number, total: number): number {
  return total <= 0 ? 0 : taken / total;
}
