import { JOB_SCOPES, LOCAL, type Principal, type JobAccess } from '../../access/auth.ts';
import { allowsIn, type Rights, ROLES } from '../../access/grants.ts';
import type { Timestamp } from '../../base/time.ts';
import type { Job } from '../../jobs/job.ts';
import type { ClusterState } from '../tables/state.ts';

export interface JobRights extends Rights {
  /** Absent: the job has not asked for access to its project. */
  readonly access?: JobAccess;
}

type Tokens = Pick<ClusterState, 'tokens' | 'cluster'>;

/** What the token of a running job may do at this time: docs/adr/0076-project-access-of-jobs.md. */
export function rightsOfJob(state: Tokens, { spec, plan, limits, submitterToken }: Job, at: Timestamp): JobRights {
  const inProject = { projects: [plan.project], scopes: JOB_SCOPES, ...limits };
  if (spec.access !== 'project') {
    return limits === undefined ? { scopes: JOB_SCOPES } : { scopes: [], grants: [inProject] };
  }
  const found = findSubmitter(state, submitterToken, at);
  if (found === null) return { scopes: [], grants: [inProject], access: { state: 'ended' } };
  const scopes = ROLES.submitter.filter((scope) => allowsIn(found.rights, scope, plan.project));
  return { scopes: [], grants: [{ ...inProject, scopes }], access: { state: 'granted', submitter: found.principal } };
}

function findSubmitter(
  { tokens, cluster }: Tokens,
  firstId: Job['submitterToken'],
  at: Timestamp,
): { readonly principal: Principal; readonly rights: Rights } | null {
  if (firstId === 'local') {
    return cluster?.auth === 'loopbackOpen' ? { principal: LOCAL, rights: { scopes: ['admin'] } } : null;
  }
  const token = firstId === undefined ? undefined : tokens.longestValid(firstId);
  if (token === undefined || (token.expiresAt ?? Infinity) <= at) return null;
  return { principal: { id: `token:${token.name}`, token: token.id, kind: 'token' }, rights: token };
}
