import type { GroupId, JobId } from '../../base/ids.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { ScopedName } from '../../projects/project-names.ts';
import type { ClusterState } from '../tables/state.ts';

/** The projects to which things belong. What does not exist has none. */

export function projectOfSpec({ project = DEFAULT_NAME }: Pick<JobSpec, 'project'>): string {
  return project;
}

/**
 * Of a final job, which the state does not hold, a command may still concern the children. Those of a live one follow it,
 * whatever their project: only who may change that job could submit them below it.
 */
export function projectsOfJob(
  { jobs, relations }: ClusterState,
  { job: id }: { readonly job: JobId },
): readonly string[] {
  const job = jobs.get(id);
  if (job !== undefined) return [job.plan.project];
  const projects = new Set<string>();
  for (const child of relations.childrenOf(id).values()) {
    const project = jobs.get(child)?.plan.project;
    if (project !== undefined) projects.add(project);
  }
  return [...projects];
}

export function projectsOfGroup({ groups }: ClusterState, { id }: { readonly id: GroupId }): readonly string[] {
  const group = groups.get(id);
  return group === undefined ? [] : [group.project];
}

export function projectsOfSchedule({ schedules }: ClusterState, name: ScopedName): readonly string[] {
  if (name.project !== undefined) return [name.project];
  const schedule = schedules.find(name);
  return schedule === undefined ? [] : [projectOfSpec(schedule.spec)];
}
