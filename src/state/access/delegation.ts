import type { Principal } from '../../access/auth.ts';
import { refuseWithoutAccess } from '../../access/job-access.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Job } from '../../jobs/job.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { ClusterState } from '../tables/state.ts';
import type { Caller, JobCaller } from './permissions.ts';

/**
 * The principal with whose rights the work that a caller starts continues: its token, or the token of the submitter of a
 * job with access to its project. That token may allow more than the job, so store `limitedRightsOf` the caller too.
 */
export function ownerFor(_state: ClusterState, caller: Caller): Principal | Refusal {
  if (caller.kind === 'system') return refuse('forbidden', 'only a client can own work');
  if (caller.kind !== 'job') return { id: caller.id, token: caller.token, kind: caller.kind };
  return caller.access?.state === 'granted' ? caller.access.submitter : refuseWithoutAccess(caller.access);
}

/** The `permitJob` of a command that a job may propose wherever its access to its project allows it. */
export function permitWithAccess(_state: ClusterState, { access }: JobCaller): Refusal | null {
  return access?.state === 'granted' ? null : refuseWithoutAccess(access);
}

/** What a job that this caller submits or retries records of it. */
export function submitterOf({ tokens }: ClusterState, by: Caller, { access }: JobSpec): Pick<Job, 'submitterToken'> {
  if (access !== 'project' || by.kind === 'system') return {};
  if (by.kind === 'job') return by.job.submitterToken === undefined ? {} : { submitterToken: by.job.submitterToken };
  return { submitterToken: by.token === null ? 'local' : (tokens.get(by.token)?.firstId ?? by.token) };
}

/** The caller that creates a schedule or takes it over owns it, and its jobs are submitted as that principal. */
export function toPrincipal(caller: Caller): Principal {
  const token = 'token' in caller ? caller.token : null;
  return { id: caller.id, token, kind: caller.kind };
}
