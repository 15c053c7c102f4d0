import type { NodeId } from '../base/ids.ts';
import type { Allocation } from '../state/index.ts';

/** The load that a machine measures, whether it comes from jobs or from other processes. */
export interface Measured {
  /** The number of running and runnable processes, averaged over the last minute. */
  readonly load1: number;
  readonly memoryFree: number;
  /** The number of the machine's processors, or null if it is not reported. */
  readonly processors: number | null;
}

/**
 * Returns how much less free capacity a runner has than the state says, or 0. The result is added to the cost of a
 * placement there.
 */
export type LoadOf = (runner: NodeId) => number;

/**
 * The weight of measured load. Measurements are a minute old on average, so they influence the choice of a runner but
 * do not exclude it.
 */
const WEIGHT = 0.5;
/**
 * Measured load is rounded down to a multiple of this step, so that idle machines get equal shares despite small
 * differences.
 */
const STEP = 0.25;

/**
 * Returns the weighted share of a runner that is free by the state but busy by its measurements. That share is used by
 * other processes, or by jobs that exceed their demand.
 */
export function loadBeyondJobs(measured: Measured | null, allocation: Allocation | undefined): number {
  if (measured === null || allocation === undefined) return 0;
  const { free, record } = allocation;
  const { cpuMilli, memoryBytes } = record.total;
  const processors = measured.processors ?? cpuMilli / 1000;
  const idleMilli = Math.max(0, 1000 * (processors - measured.load1));
  const missing = Math.max(
    part(free.cpuMilli - idleMilli, cpuMilli),
    part(free.memoryBytes - measured.memoryFree, memoryBytes),
  );
  return WEIGHT * STEP * Math.floor(missing / STEP);
}

function part(missing: number, total: number): number {
  return total <= 0 ? 0 : Math.min(1, Math.max(0, missing / total));
}
