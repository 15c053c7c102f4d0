import type { JobId, NodeId } from '../../base/ids.ts';
import type { Timestamp } from '../../base/time.ts';
import type { LiveJob, QueuedJob } from '../../jobs/job.ts';
import type { QueueSettings } from '../../jobs/queue-settings.ts';
import { type Resources, ZERO } from '../../resources/resources.ts';
import type { Schedule } from '../../schedules/schedule.ts';
import { projectAbove } from '../../projects/project-settings.ts';
import { clusterHas } from './cluster-level.ts';
import { type ClusterState, type HeapState, isLive, queueSettingsOf } from './state.ts';
import { type JobTotals, NO_TOTALS } from './tallies.ts';

/** Queries of the state in memory. None copies anything that grows with the cluster. */

export function countsByState(state: ClusterState): Readonly<Record<HeapState, number>> {
  return state.counts;
}

/**
 * The maximum number of classes of queued jobs (by queue, project, priority and demand) whose first jobs are compared.
 */
const OLDEST_CANDIDATES = 10_000;

/** Returns the queued job that was submitted first, or nearly the first if there are more classes than are compared. */
export function oldestQueued(state: ClusterState, sees?: (project: string) => boolean): QueuedJob | null {
  return state.queue.oldest(OLDEST_CANDIDATES, sees);
}

export function jobTotals(state: ClusterState): JobTotals {
  return state.cluster?.totals ?? NO_TOTALS;
}

/** Returns the queues in which jobs wait for a runner, each with the number of those jobs. */
export function queuedByQueue(state: ClusterState): ReadonlyMap<string, { readonly size: number }> {
  return state.queue.queues;
}

/** Returns the jobs that are assigned to a runner or run there. */
export function jobsOnRunner(state: ClusterState, runner: NodeId): ReadonlySet<JobId> {
  return state.allocations.get(runner)?.jobs ?? NONE;
}

export function liveJobsOn(state: ClusterState, runner: NodeId): readonly LiveJob[] {
  return [...jobsOnRunner(state, runner)].flatMap((id) => {
    const job = state.jobs.get(id);
    return job !== undefined && isLive(job) ? [job] : [];
  });
}

/**
 * Returns the resources of a runner that no live attempt uses. They are negative if the runner came back with less, or
 * while jobs borrow processors.
 */
export function freeOf(state: ClusterState, runner: NodeId): Resources {
  return state.allocations.get(runner)?.free ?? ZERO;
}

/** Returns when the leader has to propose `clock`, or null if nothing will be due. */
export function nextDue(state: ClusterState): Timestamp | null {
  if (state.followUpOrder.first() !== null) return 0;
  return state.due.first()?.at ?? null;
}

/** Returns up to `limit` schedules that the leader has to plan or fire by `at`, in the order in which they are due. */
export function schedulesDue(state: ClusterState, at: Timestamp, limit: number): readonly Schedule[] {
  return state.schedulesDue.firstUntil(at, limit).flatMap(({ key }) => state.schedules.get(key) ?? []);
}

const NONE: ReadonlySet<JobId> = new Set();

/** Returns whether the memory that the jobs of a queue request is also their limit (`enforce`), or only reserved. */
export function memoryRuleOf(
  state: Pick<ClusterState, 'cluster' | 'queues'>,
  queue: string,
): NonNullable<QueueSettings['memory']> {
  if (!clusterHas(state, 'enforcedMemory')) return 'reserve';
  return queueSettingsOf(state, queue).memory ?? state.cluster?.memory ?? 'enforce';
}

/** Returns whether the sizes apply that the pipelines and actions of a project declare for other systems. */
export function usesDeclaredSizes({ projects }: Pick<ClusterState, 'projects'>, project: string): boolean {
  for (let name: string | null = project; name !== null; name = projectAbove(name)) {
    const setting = projects.get(name)?.declaredSizes;
    if (setting !== undefined) return setting === 'use';
  }
  return false;
}
