import { privilegedGrants } from '../../access/grants.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { isPrivileged } from '../../jobs/isolation.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { Caller } from '../access/permissions.ts';

/**
 * This file decides who may submit jobs with privileged services, which are root on their machines. What such a job
 * runs also depends on the variables, caches and images of its project, so the job trusts everyone who can write those.
 */

/** The refusal of a privileged service in work that a job submits. */
export const PRIVILEGED_BY_JOB = forbid(
  'in what a job starts: give the command a token that was created with --privileged, or use quorate test --local',
);
/** The refusal of a privileged service in a job from a GitLab server that was connected without `--privileged`. */
export const PRIVILEGED_BY_SERVER = forbid(
  'for this GitLab server; an administrator can add --privileged to quorate gitlab connect',
);

export function refusePrivileged(caller: Caller, spec: JobSpec): Refusal | null {
  if (!isPrivileged(spec) || caller.kind === 'local') return null;
  if (caller.kind !== 'token') return PRIVILEGED_BY_JOB;
  const { project = DEFAULT_NAME } = spec;
  if (privilegedGrants(caller, project).length > 0) return null;
  return forbid(
    `with this token; an administrator can run: quorate token create --project ${project} --role submitter --privileged`,
  );
}

function forbid(why: string): Refusal {
  return refuse('forbidden', `services: a privileged service such as docker:dind is not allowed ${why}`, 'services');
}
