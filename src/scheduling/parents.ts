import { ZERO, fits } from '../resources/resources.ts';
import { type Allocation, type ClusterState, queueSettingsOf } from '../state/index.ts';
import { accepts, hasRoom, takesJobs } from '../matching/feasibility.ts';
import { clusterHasLending } from '../state/placement/index.ts';
import { Deadlocks } from './deadlocks.ts';

/** Whether every job that uses resources of this runner has unfinished children, and so may be waiting for them. */
export function isBlockedByParents({ jobs, relations }: ClusterState, allocation: Allocation): boolean {
  let parents = 0;
  for (const id of allocation.jobs) {
    const demand = jobs.get(id)?.plan.demand ?? ZERO;
    if (fits(demand, ZERO)) continue;
    if (relations.countChildrenOf(id) === 0) return false;
    parents += 1;
  }
  return parents > 0;
}

/**
 * Whether jobs may be deadlocked because they wait for nested jobs. With the feature `lending`, `Deadlocks` decides.
 * Without it, this holds if jobs are queued, the first job of each lane fits nowhere, and all runners are blocked by
 * parents.
 */
export function isAllBlockedByParents(state: ClusterState): boolean {
  if (clusterHasLending(state)) return new Deadlocks(state, 'presumed').stuck.size > 0;
  const ready = state.allocationList.filter(({ record }) => takesJobs(record));
  if (ready.length === 0 || !ready.every((allocation) => isBlockedByParents(state, allocation))) return false;
  let waiting = 0;
  for (const { name, lanes } of state.queue.queues.values()) {
    if (queueSettingsOf(state, name).state !== 'open') continue;
    for (const lane of lanes.values()) {
      const plan = lane.first()?.job.plan;
      if (plan === undefined) continue;
      const finds = ({ record, free, jobs }: Allocation): boolean =>
        accepts(record, plan) && hasRoom({ free, attempts: jobs.size }, plan);
      if (ready.some(finds)) return false;
      waiting += 1;
    }
  }
  return waiting > 0;
}
