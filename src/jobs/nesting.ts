import type { JobId } from '../base/ids.ts';
import { LIMITS } from '../base/limits.ts';
import type { Job } from './job.ts';

/** A nesting depth greater than that of any job. A job that borrows at this depth can borrow from every waiting job. */
export const DEEPER_THAN_ALL_JOBS = LIMITS.childDepth + 1;

const NOBODY: readonly JobId[] = [];

export function depthOf({ depth = 0 }: Pick<Job, 'depth'>): number {
  return depth;
}

/**
 * Returns the jobs that are assumed to wait for a nested job: its `awaitedBy` and its parent. The parent is left out if
 * the job depends on the parent's end.
 */
export function waitersOf(job: Pick<Job, 'plan' | 'depth'>): readonly JobId[] {
  if (depthOf(job) === 0) return NOBODY;
  const { parent, awaitedBy, dependsOn } = job.plan;
  const waiters = awaitedBy === undefined ? [] : [awaitedBy];
  if (parent !== null && parent !== awaitedBy && !dependsOn.some(({ job: on }) => on === parent)) waiters.push(parent);
  return waiters;
}
