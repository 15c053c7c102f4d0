import type { Timestamp } from '../base/time.ts';
import type { JobPlan, Precaution } from '../jobs/plan.ts';
import { accepts, type JobRequirements } from '../matching/feasibility.ts';
import { meetsPrecautions } from '../matching/precaution.ts';
import { hasTimeFor } from '../matching/worker.ts';
import type { Allocation, ClusterState } from '../state/index.ts';

/**
 * The period for which a view of the runners is cached. The view uses the workers' remaining time at the period's
 * start.
 */
const PERIOD_MS = 60_000;

/**
 * The requirements that decide on which runners a job may start: its class, and also its project and timeout if any
 * worker is restricted in these.
 */
export interface PlacementNeed extends JobRequirements {
  /** A key that is equal for equal needs within one period. It is the key of the class if nothing else matters. */
  readonly key: string;
  readonly timeoutMs: number | null;
  readonly now: Timestamp;
  readonly precaution?: Precaution | undefined;
}

type Cluster = Pick<ClusterState, 'cluster' | 'runnerIndex'>;

/**
 * Returns the need of a job of this class.
 * @param job the job's own fields; one that is left out is not compared with the workers
 */
export function needOf(
  { cluster, runnerIndex }: Cluster,
  { key, demand, constraints }: JobRequirements & { readonly key: string },
  job: Partial<Pick<JobPlan, 'project' | 'timeoutMs' | 'precaution'>>,
): PlacementNeed {
  const now = cluster?.clock ?? 0;
  const timeoutMs = runnerIndex.hasEnds ? (job.timeoutMs ?? null) : null;
  const timed = timeoutMs === null ? key : `${key}\ntimeout ${timeoutMs} ${periodOf(now)}`;
  const { project, precaution } = job;
  if (project === undefined || !(runnerIndex.hasProjects || precaution))
    return { key: timed, demand, constraints, timeoutMs, now };
  const own = `${timed}\nproject ${project} ${precaution?.kind}`;
  return { key: own, demand, constraints, timeoutMs, now, project, precaution };
}

/**
 * Returns the need for a cached view (see `RunnerIndex`). The result matches every runner that meets the need at any
 * time in the current `PERIOD_MS`.
 */
export function needForPeriod(need: PlacementNeed): PlacementNeed {
  return { ...need, now: need.timeoutMs === null ? 0 : periodOf(need.now) };
}

/** Whether the runner would accept a job with this need, apart from its free resources. */
export function admits(allocation: Allocation, job: Omit<PlacementNeed, 'key' | 'now'>, now: Timestamp): boolean {
  const { record, jobs } = allocation;
  return (
    jobs.size < (record.worker?.jobsLeft ?? Infinity) &&
    hasTimeFor(record, job, now) &&
    accepts(record, job) &&
    meetsPrecautions(allocation, job)
  );
}

function periodOf(now: Timestamp): Timestamp {
  return now - (now % PERIOD_MS);
}
