import type { JobId, NodeId } from '../../base/ids.ts';
import type { Timestamp } from '../../base/time.ts';
import type { LiveJob, QueuedJob } from '../../jobs/job.ts';
import type { QueueSettings } from '../../jobs/queue-settings.ts';
import { type Resources, ZERO } from '../../resources/resources.ts';
import type { Schedule } from '../../schedules/schedule.ts';
import { clusterHas } from './cluster-level.ts';
import { type ClusterState, type HeapState, isLive, settingsOf } from './state.ts';
import { type JobTotals, NO_TOTALS } from './tallies.ts';

/** Queries of the state in memory. None copies anything that grows with the cluster. */

export function countsByState(state: ClusterState): Readonly<Record<HeapState, number>> {
  return state.counts;
}

/** Groups of queued jobs (by queue, project, priority and demand) whose first job is compared. */
const OLDEST_CANDIDATES = 10_000;

/** The queued job that was submitted first, or nearly the first where there are more groups than are compared. */
export function oldestQueued(state: ClusterState, sees?: (project: string) => boolean): QueuedJob | null {
  return state.queue.oldest(OLDEST_CANDIDATES, sees);
}

export function jobTotals(state: ClusterState): JobTotals {
  return state.cluster?.totals ?? NO_TOTALS;
}

/** Queues in which a job waits for a runner, and how many do. */
export function queuedByQueue(state: ClusterState): ReadonlyMap<string, { readonly size: number }> {
  return state.queue.queues;
}

/** Jobs assigned to or running at a runner. */
export function jobsOnRunner(state: ClusterState, runner: NodeId): ReadonlySet<JobId> {
  return state.allocations.get(runner)?.jobs ?? NONE;
}

export function liveJobsOn(state: ClusterState, runner: NodeId): readonly LiveJob[] {
  return [...jobsOnRunner(state, runner)].flatMap((id) => {
    const job = state.jobs.get(id);
    return job !== undefined && isLive(job) ? [job] : [];
  });
}

/** Room that no live attempt takes; below zero where a runner came back with less. */
export function freeOf(state: ClusterState, runner: NodeId): Resources {
  return state.allocations.get(runner)?.free ?? ZERO;
}

/** When the leader has to propose `clock`; null: nothing will be due. */
export function nextDue(state: ClusterState): Timestamp | null {
  if (state.followUpOrder.first() !== null) return 0;
  return state.due.first()?.at ?? null;
}

/** Up to `limit` schedules that the leader has to plan or fire by then, in the order in which they are due. */
export function schedulesDue(state: ClusterState, at: Timestamp, limit: number): readonly Schedule[] {
  return state.schedulesDue.firstUntil(at, limit).flatMap(({ key }) => state.schedules.get(key) ?? []);
}

const NONE: ReadonlySet<JobId> = new Set();

/** Whether the memory that the jobs of a queue request is also their limit. */
export function memoryRuleOf(
  state: Pick<ClusterState, 'cluster' | 'queues'>,
  queue: string,
): NonNullable<QueueSettings['memory']> {
  if (!clusterHas(state, 'enforcedMemory')) return 'reserve';
  return settingsOf(state, queue).memory ?? state.cluster?.memory ?? 'enforce';
}
