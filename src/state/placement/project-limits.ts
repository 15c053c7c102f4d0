import { DEFAULT_NAME, type JobPlan } from '../../jobs/plan.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { projectAbove, type ProjectLimits } from '../../projects/project-settings.ts';
import { type LimitInTheWay, limitInTheWay, NO_USE } from '../../queue/use.ts';
import { type Refusal, refuseOver } from '../../base/refusal.ts';
import type { ClusterState } from '../tables/state.ts';

type ProjectState = Pick<ClusterState, 'projects' | 'projectUse'>;

/** A limit of a project that one more job would exceed. */
export interface ProjectLimitInTheWay extends LimitInTheWay {
  readonly project: string;
}

/** The first limit of the project, or of one that contains it, that keeps such a job from starting; null: none. */
export function projectLimitInTheWay(
  { projects, projectUse }: ProjectState,
  { project, demand }: Pick<JobPlan, 'project' | 'demand'>,
): ProjectLimitInTheWay | null {
  return findAbove({ projects }, project, (name, limits) => {
    const found = limitInTheWay(projectUse.accounts.get(name)?.use ?? NO_USE, limits, demand);
    return found === null ? null : { project: name, ...found };
  });
}

/** Refuses a job that is submitted, or retried, while its project has too many already. */
export function refuseTooManyJobs(
  { projects, projectUse }: ProjectState,
  { project = DEFAULT_NAME }: Pick<JobSpec, 'project'>,
): Refusal | null {
  return findAbove({ projects }, project, (name, { queued: most }) => {
    if (most === null || (projectUse.accounts.get(name)?.queued ?? 0) < most) return null;
    const limit = { name: 'queued', value: most };
    return refuseOver('queueFull', limit, `the project ${name} has reached its limit of queued jobs: ${most} (queued)`);
  });
}

/** Checks the settings of the project first, then those of the projects that contain it. */
export function findAbove<Found>(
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
