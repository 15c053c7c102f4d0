import type { QueueLimits } from '../jobs/queue-settings.ts';
import { LIMITS } from '../base/limits.ts';
import { add, amountOf, type Resources, subtract, ZERO } from '../resources/resources.ts';

/** The number of live attempts, and the resources that they use. */
export interface Use {
  readonly running: number;
  readonly taken: Resources;
}

export const NO_USE: Use = { running: 0, taken: ZERO };

export function withOneMore({ running, taken }: Use, demand: Resources): Use {
  return { running: running + 1, taken: add(taken, demand) };
}

export function withOneLess({ running, taken }: Use, demand: Resources): Use {
  return { running: running - 1, taken: subtract(taken, demand) };
}

/** The total resources of all runners. */
export interface Capacity {
  readonly runners: number;
  readonly total: Resources;
}

/**
 * The dominant share: the largest share in use of any resource (dominant resource fairness, Ghodsi et al. 2011). The
 * maximum number of attempts of the runners counts as a resource, so that jobs without any demand have a share too.
 */
export function dominantShare({ running, taken }: Use, { runners, total }: Capacity): number {
  let share = Math.max(
    part(running, runners * LIMITS.runnerAttempts),
    part(taken.cpuMilli, total.cpuMilli),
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

/** The first limit that one more job would exceed; null: none. */
export function limitInTheWay(use: Use, limits: QueueLimits, demand: Resources): LimitInTheWay | null {
  return (
    passing('running', 1, use.running, limits.running) ??
    passing('cpuMilli', demand.cpuMilli, use.taken.cpuMilli, limits.cpuMilli) ??
    passing('memoryBytes', demand.memoryBytes, use.taken.memoryBytes, limits.memoryBytes)
  );
}

/** Whether no further job may start, whatever its demand is. */
export function isFull({ running }: Use, limits: QueueLimits): boolean {
  return limits.running !== null && running >= limits.running;
}

/**
 * The limit of a resource does not apply to a job that uses none of it, even if the limit was lowered below the current
 * usage.
 */
function passing(limit: keyof QueueLimits, wanted: number, used: number, most: number | null): LimitInTheWay | null {
  return most === null || wanted === 0 || used + wanted <= most ? null : { limit, wanted, used, most };
}

function part(taken: number, total: number): number {
  return total <= 0 ? 0 : taken / total;
}
