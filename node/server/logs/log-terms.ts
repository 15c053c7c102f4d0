import { LIMITS } from '../../../src/base/limits.ts';
import type { JobPlan } from '../../../src/jobs/plan.ts';
import type { LogTerms } from '../../blobs/index.ts';

/** The settings of a job that decide how its log is stored, or undefined if the job is no longer kept. */
export type LogOwner = Pick<JobPlan, 'project' | 'retentionMs'> | undefined;

/**
 * Returns the retention and the project of an archive. The archive is kept for the longest retention of its jobs, and
 * is charged to their project if they all have the same one.
 */
export function logTermsOf(owners: readonly LogOwner[]): LogTerms {
  const known = owners.filter((owner) => owner !== undefined);
  const [first] = known;
  if (first === undefined) return { retentionMs: LIMITS.retentionMs };
  const retentionMs = Math.max(...known.map((owner) => owner.retentionMs));
  return known.every(({ project }) => project === first.project)
    ? { project: first.project, retentionMs }
    : { retentionMs };
}
