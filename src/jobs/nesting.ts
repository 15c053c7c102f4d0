import type { JobId } from '../base/ids.ts';
import { LIMITS } from '../base/limits.ts';
import type { Job } from './job.ts';

/** A job that borrows at this depth is deeper than all others, so every lender lends to it. */
export const BELOW_ALL = LIMITS.childDepth + 1;

const NOBODY: readonly JobId[] = [];

export function depthOf({ depth = 0 }: Pick<Job, 'depth'>): number {
  return depth;
}

/**
 * Returns the jobs that are assumed to wait for this one. A parent does not wait for a child that depends on its end.
 */
export function waitersOf(job: Pick<Job, 'plan' | 'depth'>): readonly JobId[] {
  if (depthOf(job) === 0) return NOBODY;
  const { parent, awaitedBy, dependsOn } = job.plan;
  const waiters = awaitedBy === undefined ? [] : [awaitedBy];
  if (parent !== null && parent !== awaitedBy && !dependsOn.some(({ job: on }) => on === parent)) waiters.push(parent);
  return waiters;
}
