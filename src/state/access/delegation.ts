import type { Principal } from '../../access/auth.ts';
import { refuseWithoutAccess } from '../../access/job-access.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Job } from '../../jobs/job.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { ClusterState } from '../tables/state.ts';
import type { Caller, JobCaller } from './permissions.ts';

/**
 * Returns the principal that owns work which continues after the caller's request, such as a pipeline. This is the
 * caller itself or, for a job with access to its project, the job's submitter. Other jobs and the cluster are refused.
 * The submitter's token may allow more than the job, so the result of `limitedRightsOf` for the caller must be stored
 * too.
 */
export function ownerFor(_state: ClusterState, caller: Caller): Principal | Refusal {
  if (caller.kind === 'system') return refuse('forbidden', 'only a client can own work');
  if (caller.kind !== 'job') return { id: caller.id, token: caller.token, kind: caller.kind };
  return caller.access?.state === 'granted' ? caller.access.submitter : refuseWithoutAccess(caller.access);
}

/** Refuses a job without access to its project. This is the `permitJob` of the commands that need only that access. */
export function permitWithAccess(_state: ClusterState, { access }: JobCaller): Refusal | null {
  return access?.state === 'granted' ? null : refuseWithoutAccess(access);
}

/**
 * Returns the field in which a job records the token of the caller that submits or retries it. Only a job with access
 * to its project has that field.
 */
export function submitterOf({ tokens }: ClusterState, by: Caller, { access }: JobSpec): Pick<Job, 'submitterToken'> {
  if (access !== 'project' || by.kind === 'system') return {};
  if (by.kind === 'job') return by.job.submitterToken === undefined ? {} : { submitterToken: by.job.submitterToken };
  return { submitterToken: by.token === null ? 'local' : (tokens.get(by.token)?.firstId ?? by.token) };
}

/**
 * Returns the caller as a principal that can be stored. A schedule stores the caller that created it or took it over,
 * and submits its jobs as that principal.
 */
export function toPrincipal(caller: Caller): Principal {
  const token = 'token' in caller ? caller.token : null;
  return { id: caller.id, token, kind: caller.kind };
}
