import type { PreemptionClaim, QueuedJob } from '../../jobs/job.ts';
import { add, type Resources, subtract } from '../../resources/resources.ts';
import { resourceBounds } from '../../matching/feasibility.ts';
import type { Allocation } from '../tables/state.ts';

type Claimant = Pick<QueuedJob, 'claim' | 'id' | 'plan' | 'sequence'>;

/**
 * Returns the resources that a job may use at a runner: the free ones, minus the claims that come before the job. A
 * claim holds resources that preemption has freed for one queued job.
 */
export function roomFor(job: Claimant, allocation: Allocation): Resources {
  const room = withoutClaims(job, allocation);
  // Loans can make the free processors negative, which must not keep out a job that needs none.
  const isUnaffected = job.plan.demand.cpuMilli === 0 && room.cpuMilli < 0 && (allocation.borrowers ?? 0) > 0;
  return isUnaffected ? { ...room, cpuMilli: 0 } : room;
}

function withoutClaims(job: Claimant, { record, free, claims }: Allocation): Resources {
  if (record.hosted?.resources === 'uncounted') return resourceBounds(record);
  if (claims === undefined) return free;
  let room = free;
  const own = job.claim?.runner === record.id ? job.claim : undefined;
  for (const other of claims.values()) if (comesBefore(other, job, own)) room = subtract(room, other.plan.demand);
  return room;
}

/** Returns what is free at a runner for jobs that come after all of its claims. */
export function unclaimed({ free, claims }: Allocation): Resources {
  if (claims === undefined) return free;
  let room = free;
  for (const { plan } of claims.values()) room = subtract(room, plan.demand);
  return room;
}

/**
 * Returns the room for a job that may come before some of the claims, by adding their resources to the result of
 * `unclaimed`.
 */
export function roomAfterClaims(room: Resources, claims: readonly QueuedJob[], job: Claimant): Resources {
  const own = claims.find(({ id }) => id === job.id)?.claim;
  let more = room;
  for (const other of claims) if (!comesBefore(other, job, own)) more = add(more, other.plan.demand);
  return more;
}

/** Orders jobs with claims by higher priority, then by older claim, then by submission. */
export function compareClaims(a: Claimant, b: Claimant): number {
  return b.plan.priority - a.plan.priority || (a.claim?.at ?? 0) - (b.claim?.at ?? 0) || a.sequence - b.sequence;
}

/**
 * Returns whether the claim of another job comes before this job.
 * @param own the claim of the job itself at the same runner, if it has one
 */
function comesBefore(other: QueuedJob, job: Claimant, own: PreemptionClaim | undefined): boolean {
  if (own === undefined) return other.plan.priority >= job.plan.priority;
  return compareClaims(other, job) < 0;
}
