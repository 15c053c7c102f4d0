import { LIMITS } from '../base/limits.ts';
import { DEFAULT_PRIORITY, type JobPlan, ownPriority } from '../jobs/plan.ts';

/** The range of sequence numbers within one priority. Keys stay safe integers, including the priority. */
export const SEQUENCES_PER_PRIORITY = 2 ** 45;

export interface Ordered {
  readonly sequence: number;
  readonly plan: Pick<JobPlan, 'priority' | 'projectPriority'>;
}

/**
 * Returns a unique key that orders the jobs of a lane. Jobs of the default priority are ordered by their priority
 * within the project.
 */
export function orderKey({ plan, sequence }: Ordered): number {
  return priorityKey(plan) + sequence;
}

/** Returns the part of the order key that all jobs with these priorities have in common. */
export function priorityKey(plan: Ordered['plan']): number {
  const within = plan.priority === DEFAULT_PRIORITY ? LIMITS.priorityMax - ownPriority(plan) : 0;
  return firstKeyOf(plan.priority) + within * SEQUENCES_PER_PRIORITY;
}

/** Returns the smallest possible key of this priority. It is larger than all keys of higher priorities. */
export function firstKeyOf(priority: number): number {
  const projectPriorities = priority < DEFAULT_PRIORITY ? LIMITS.priorityMax - DEFAULT_PRIORITY : 0;
  return (LIMITS.priorityMax - priority + projectPriorities) * SEQUENCES_PER_PRIORITY;
}
