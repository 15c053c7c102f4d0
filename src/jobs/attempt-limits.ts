import { LIMITS } from '../base/limits.ts';
import { toMilli } from '../resources/resources.ts';
import { parseSize } from '../base/units.ts';
import type { Job } from './job.ts';
import type { QueueSettings } from './queue-settings.ts';

/** What all processes of an attempt may use together. */
export interface AttemptLimits {
  /** The attempt's share while other jobs compete for the processors, in thousandths of a processor. */
  readonly cpuShareMilli: number;
  /** The most that the attempt gets even if processors are idle, in thousandths of a processor. Null means no limit. */
  readonly cpuQuotaMilli: number | null;
  readonly memoryBytes: number | null;
  /** The maximum number of processes and threads. Null means no limit. */
  readonly processes: number | null;
}

/** The names of the fields in a spec's `limits`. */
export const LIMIT_NAMES = ['memory', 'cpu', 'processes'] as const;
export type AttemptLimitName = (typeof LIMIT_NAMES)[number];

/** Returns the names of the limits that are set. */
export function limitNames({ memoryBytes, cpuQuotaMilli, processes }: AttemptLimits): readonly AttemptLimitName[] {
  const values = { memory: memoryBytes, cpu: cpuQuotaMilli, processes };
  return LIMIT_NAMES.filter((name) => values[name] !== null);
}

/** The limits of a job whose spec names neither resources nor limits. */
export const USUAL_LIMITS: AttemptLimits = {
  cpuShareMilli: 1000,
  cpuQuotaMilli: null,
  memoryBytes: null,
  processes: null,
};

/**
 * Returns the limits for the attempts of a job.
 * @param memory whether the requested memory is a limit, too
 */
export function attemptLimits(
  { spec, plan }: Pick<Job, 'spec' | 'plan'>,
  memory: NonNullable<QueueSettings['memory']>,
): AttemptLimits {
  const { limits = {} } = spec;
  const requested = memory === 'enforce' && plan.demand.memoryBytes > 0 ? plan.demand.memoryBytes : null;
  const memoryBytes = limits.memory === undefined ? requested : parseSize(limits.memory);
  return {
    cpuShareMilli: plan.demand.cpuMilli,
    cpuQuotaMilli: limits.cpu === undefined ? null : toMilli(limits.cpu),
    // Raise the limit to the minimum: in earlier versions a request had no effect, so old jobs may ask for less than
    // any program needs.
    memoryBytes: memoryBytes === null ? null : Math.max(memoryBytes, LIMITS.memoryLimitMinBytes),
    processes: limits.processes ?? null,
  };
}
