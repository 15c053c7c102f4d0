import { LIMITS } from '../base/limits.ts';
import type { Pool } from '../pools/pool.ts';
import { offeredDevices } from '../resources/devices.ts';
import { type RunnerCapacity, couldRun, demandsByResource, type JobRequirements } from './feasibility.ts';
import { POOL_LABEL, servesProject } from './worker.ts';

/** A job's requirements together with its timeout. A job without a timeout fits into any lifetime. */
export type PoolJobRequirements = JobRequirements & { readonly timeoutMs?: number | null };

/**
 * Returns the pools that may ever add a machine for this project. Pools that are paused or have a problem count,
 * because that is temporary.
 */
export function poolsServing(pools: Iterable<Pool>, project: string | undefined): Pool[] {
  return [...pools].filter(
    ({ state, settings }) =>
      state !== 'deleting' &&
      settings.max > 0 &&
      (project === undefined || servesProject({ worker: settings }, project)),
  );
}

/** Returns the resources, labels and devices that a pool declares for each of its machines. */
export function declaredBy({ name, settings: { machine } }: Pool): RunnerCapacity {
  const { total, labels } = machine;
  const devices = offeredDevices(total, labels);
  return { total, labels: { ...labels, [POOL_LABEL]: name }, ...(devices.length > 0 && { devices }) };
}

/** The part of a lifetime that jobs cannot use: a worker needs some seconds to join, and ends its jobs 20 s early. */
export const LIFETIME_MARGIN_MS = 25_000;

/** Whether a new machine of the pool lives longer than the job's timeout plus the margin. */
export function outlasts(
  { settings: { lifetimeMs } }: Pool,
  { timeoutMs }: PoolJobRequirements,
  marginMs = LIFETIME_MARGIN_MS,
): boolean {
  return lifetimeMs === undefined || (timeoutMs ?? -Infinity) + marginMs < lifetimeMs;
}

/** Returns the pools whose new machines could run a job with these requirements. */
export function poolsFor(pools: Iterable<Pool>, wanted: PoolJobRequirements): Pool[] {
  return poolsServing(pools, wanted.project).filter(
    (pool) => couldRun(declaredBy(pool), wanted) && outlasts(pool, wanted),
  );
}

/** Returns how many jobs with this demand one new machine of the pool can run at once. */
export function jobsOnMachine({ settings }: Pool, wanted: JobRequirements): number {
  const demands = demandsByResource(wanted).filter((demand) => demand.wanted > 0);
  const fitting = demands.map(({ of, wanted: amount }) => Math.floor(of(settings.machine.total) / amount));
  return Math.min(settings.jobsPerMachine ?? Infinity, LIMITS.runnerAttempts, ...fitting);
}
