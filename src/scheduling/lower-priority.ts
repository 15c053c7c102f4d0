import { type JobPlan, mayOutrank, outranks } from '../jobs/plan.ts';
import { type ClusterState, isLive } from '../state/tables/state.ts';
import { type Spared, sparedBecause } from '../state/placement/victims.ts';

/** Live attempts with a lower priority than a job, by whether they may be preempted for it. */
export interface LowerPriority {
  /** The number that may be preempted. */
  readonly preemptible: number;
  /**
   * The others, by the reason: preemption is off in their queue, `retry: never`, they were preempted as often as
   * allowed, or they are already ending.
   */
  readonly spared: Readonly<Record<Spared, number>>;
}

export function lowerPriority(state: ClusterState, plan: JobPlan): LowerPriority {
  const spared: Record<Spared, number> = { queue: 0, retryNever: 0, preemptions: 0, ending: 0 };
  let preemptible = 0;
  if (!runsLower(state, plan)) return { preemptible, spared };
  for (const { jobs } of state.allocationList) {
    for (const id of jobs) {
      const job = state.jobs.get(id);
      if (job === undefined || !isLive(job) || !outranks(plan, job.plan)) continue;
      const because = sparedBecause(state, job);
      if (because === null) preemptible += 1;
      else spared[because] += 1;
    }
  }
  return { preemptible, spared };
}

/** Answers from the counts per priority, without a scan of the attempts. */
function runsLower({ use }: ClusterState, plan: JobPlan): boolean {
  for (const { livePriorities } of use.queues.values()) {
    for (const live of livePriorities.keys()) if (mayOutrank(plan, live)) return true;
  }
  return false;
}
