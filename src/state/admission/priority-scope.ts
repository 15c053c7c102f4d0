import { type Grant, type JobLimits, scopeNotHeld } from '../../access/grants.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Job } from '../../jobs/job.ts';
import { confinePriority, DEFAULT_PRIORITY, type JobPlan } from '../../jobs/plan.ts';
import type { Caller } from '../access/permissions.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { ClusterState } from '../tables/state.ts';

/**
 * Priorities come before shares, so a team could take the whole cluster with a high one. Unless its grant names a highest
 * priority, what a limited token asks for above the default therefore counts only within the project (ADR 67).
 */
export function scopePriority(
  state: ClusterState,
  plan: JobPlan,
  limits: JobLimits | undefined,
): Pick<Job, 'plan' | 'priorityScope'> {
  const isConfined = limits !== undefined && limits.priority === undefined && plan.priority > DEFAULT_PRIORITY;
  return isConfined && clusterHas(state, 'priorityScopes')
    ? { plan: confinePriority(plan), priorityScope: 'project' }
    : { plan };
}

/** A token whose high priorities count only within its project must not obtain one whose priorities count everywhere. */
export function refuseWiderPriority(
  state: ClusterState,
  caller: Caller,
  grants: readonly Grant[] = [],
): Refusal | null {
  if (caller.kind !== 'token' || !clusterHas(state, 'priorityScopes')) return null;
  const held = { ...caller, grants: (caller.grants ?? []).map((grant) => ({ priority: DEFAULT_PRIORITY, ...grant })) };
  const wider = grants.find((grant) => grant.priority !== undefined && scopeNotHeld(held, grant) !== null);
  if (wider === undefined) return null;
  return refuse('forbidden', `this needs a token with the highest priority ${wider.priority} or more`, 'grants');
}
