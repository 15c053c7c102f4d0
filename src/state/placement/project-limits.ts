import { DEFAULT_NAME, type JobPlan } from '../../jobs/plan.ts';
import type { QueueLimits } from '../../jobs/queue-settings.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { projectAbove, type ProjectLimits } from '../../projects/project-settings.ts';
import {
  capacityInTheWay,
  type UseCounting,
  type LimitInTheWay,
  limitInTheWay,
  NO_USE,
  type ResourceUse,
} from '../../queue/use.ts';
import { type Refusal, refuseOver } from '../../base/refusal.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { ClusterState } from '../tables/state.ts';

type ProjectState = Pick<ClusterState, 'projects' | 'projectUse'>;
type CountingState = Pick<ClusterState, 'cluster' | 'use'>;

/** Returns how jobs count against the limits of queues and projects at the cluster's level. */
export function countingOf(state: Pick<ClusterState, 'cluster'>): UseCounting {
  return clusterHas(state, 'roundedUpDemand') ? 'roundedUp' : 'requested';
}

/** Returns the first limit of one project with settings that one more job would exceed, or null if there is none. */
export function ownLimitInTheWay(
  state: CountingState,
  use: ResourceUse,
  limits: QueueLimits,
  demand: JobPlan['demand'],
): LimitInTheWay | null {
  const counting = countingOf(state);
  const found = limitInTheWay(use, limits, demand, counting);
  if (found !== null || counting === 'requested' || limits.cpuMilli !== null) return found;
  return capacityInTheWay(use, state.use.capacity, demand);
}

/** A limit of a project that one more job would exceed. */
export interface ProjectLimitInTheWay extends LimitInTheWay {
  readonly project: string;
}

/**
 * Returns the first limit of the project, or of a project that contains it, that keeps a job with this demand from
 * starting. Returns null if there is none.
 */
export function projectLimitInTheWay(
  state: ProjectState & CountingState,
  { project, demand }: Pick<JobPlan, 'project' | 'demand'>,
): ProjectLimitInTheWay | null {
  return findInProjectOrAbove(state, project, (name, limits) => {
    const found = ownLimitInTheWay(state, state.projectUse.accounts.get(name)?.use ?? NO_USE, limits, demand);
    return found === null ? null : { project: name, ...found };
  });
}

/** Refuses a job that is submitted, or retried, while its project has too many already. */
export function refuseTooManyJobs(
  { projects, projectUse }: ProjectState,
  { project = DEFAULT_NAME }: Pick<JobSpec, 'project'>,
): Refusal | null {
  return findInProjectOrAbove({ projects }, project, (name, { queued: most }) => {
    if (most === null || (projectUse.accounts.get(name)?.queued ?? 0) < most) return null;
    const limit = { name: 'queued', value: most };
    return refuseOver('queueFull', limit, `the project ${name} has reached its limit of queued jobs: ${most} (queued)`);
  });
}

/**
 * Returns the first result of `find` that is not null. It is called for the limits of the project, and then for those
 * of the projects that contain it.
 */
export function findInProjectOrAbove<Found>(
  { projects }: Pick<ProjectState, 'projects'>,
  project: string,
  find: (name: string, limits: ProjectLimits) => Found | null,
): Found | null {
  if (projects.size === 0) return null;
  for (let name: string | null = project; name !== null; name = projectAbove(name)) {
    const limits = projects.get(name)?.limits;
    const found = limits === undefined ? null : find(name, limits);
    if (found !== null) return found;
  }
  return null;
}
