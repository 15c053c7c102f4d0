import type { Identity } from '../../../../src/access/auth.ts';
import {
  allows,
  allowsIn,
  areLimitsWithin,
  privilegedGrants,
  submissionGrants,
} from '../../../../src/access/grants.ts';
import { ACCESS_SCOPES } from '../../../../src/access/job-access.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { isOfProtectedRef } from '../../../../src/jobs/caches.ts';
import { isPrivileged } from '../../../../src/jobs/isolation.ts';
import type { Job } from '../../../../src/jobs/job.ts';
import { type ClusterState, requiresVerifiedRefs } from '../../../../src/state/index.ts';

/**
 * Checks that a caller who is not a job may run commands in a job.
 * @throws Rejection `forbidden`
 */
export function expectMayEnter(state: ClusterState, identity: Identity, job: Job): void {
  expectWithinLimits(identity, job);
  if (requiresVerifiedRefs(state, job.plan.project)) expectMayUseVariables(identity, job);
}

/**
 * Checks that a token which is limited to projects runs commands only in jobs with the same limits or narrower ones. A
 * command can do all that its job can, such as submit jobs with the token of the job.
 * @throws Rejection `forbidden`
 */
function expectWithinLimits(identity: Identity, { limits, plan, spec }: Job): void {
  const hasScopes =
    spec.access !== 'project' || ACCESS_SCOPES.every((scope) => allowsIn(identity, scope, plan.project));
  const grants =
    isPrivileged(spec) && !allows(identity.scopes, 'admin')
      ? privilegedGrants(identity, plan.project)
      : submissionGrants(identity, plan.project);
  const isWithin = grants === null || (limits !== undefined && grants.some((grant) => areLimitsWithin(grant, limits)));
  if (hasScopes && isWithin) return;
  throw new Rejection(
    'forbidden',
    'this job has more permissions than jobs submitted with this token, so the token cannot run commands in it',
  );
}

/**
 * Checks that only a maintainer enters a job that has the protected variables, caches or results of its project, or
 * that acts for another user, who may give variables to the pipeline of a protected ref.
 * @throws Rejection `forbidden`
 */
function expectMayUseVariables(identity: Identity, job: Job): void {
  const { spec, plan, trust, inCi, submittedBy, schedule, revivals = 0 } = job;
  if (allowsIn(identity, 'secrets:write', plan.project)) return;
  if (trust === 'protected' || isOfProtectedRef(spec))
    throw new Rejection('forbidden', 'this job belongs to a protected ref, so entering it needs the role maintainer');
  const isOwn = submittedBy === identity.principal.id && schedule === undefined && revivals === 0;
  if (spec.access === 'project' && inCi !== true && !isOwn)
    throw new Rejection('forbidden', 'this job may act for a maintainer, so entering it needs that role');
}
