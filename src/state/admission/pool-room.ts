import type { Timestamp } from '../../base/time.ts';
import { takesJobs } from '../../matching/feasibility.ts';
import { jobsOnMachine, poolsFor, type WantedOfPool } from '../../matching/pool-fit.ts';
import type { Pool } from '../../pools/pool.ts';
import type { ClusterState } from '../tables/state.ts';

/** What a pool can add to the ready runners. */
export interface PoolRoom {
  readonly pool: Pool;
  /** Including those that are starting, and those that would replace draining ones. */
  readonly machines: number;
  /** How many such jobs they hold together. */
  readonly jobs: number;
}

/** The pools that could run such a job and do not have their `max` of ready machines. */
export function roomInPools({ pools, machines, runners }: ClusterState, wanted: WantedOfPool): PoolRoom[] {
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

/** Whether a pool would request a machine now if a job needed one. */
export function mayGrow({ state, problem }: Pool, now: Timestamp): boolean {
  return state === 'active' && (problem === null || problem.retryAt <= now);
}
