import { Rejection } from '../base/errors.ts';
import type { UsedFeatures } from '../base/features.ts';
import { type Refusal, refuse } from '../base/refusal.ts';
import type { Identity, JobAccess } from './auth.ts';
import type { Grant, ProjectScope } from './grants.ts';

/** Returns the `FEATURES` that the cluster's level must have for a token with these grants. */
export function featuresOfGrants(grants: readonly Grant[]): UsedFeatures {
  return [
    'grants',
    grants.some(({ access }) => access !== undefined) && 'spec.access',
    grants.some(({ privileged }) => privileged) && 'spec.services.privileged',
  ];
}

/**
 * The scopes that a token needs in a project to submit jobs with `"access": "project"`. Clients that run inside these
 * jobs rely on all four scopes.
 */
export const ACCESS_SCOPES = [
  'jobs:read',
  'jobs:write',
  'blobs:read',
  'blobs:write',
] as const satisfies readonly ProjectScope[];

/** Returns the refusal for a job's token that attempts something which needs access to its project. */
export function refuseWithoutAccess(access: JobAccess | undefined): Refusal {
  const why =
    access === undefined
      ? 'a job can do this only if it was submitted with "access": "project" (--access project)'
      : 'this job has lost the access to its project, because the token of its submitter was revoked or has expired';
  return refuse('forbidden', `access: ${why}`, 'access');
}

/**
 * Checks that the token of a job has access to its project. Other tokens always pass.
 * @throws Rejection `forbidden`
 */
export function expectProjectAccess({ principal, access }: Identity): void {
  if (principal.job === undefined || access?.state === 'granted') return;
  throw new Rejection('forbidden', refuseWithoutAccess(access).message, { field: 'access' });
}

/**
 * Refuses the token of a job that asks for reuse, or descends from one.
 * @param what something that can change the result of the job without changing its key
 * @throws Rejection `forbidden`
 */
export function expectNotReusable({ isWithinReusableJob }: Pick<Identity, 'isWithinReusableJob'>, what: string): void {
  if (!isWithinReusableJob) return;
  const problem = `a job that asks for reuse cannot use ${what}, because its key does not cover that`;
  throw new Rejection('forbidden', `${problem}; run it without reuse, and do not give it another token`);
}
