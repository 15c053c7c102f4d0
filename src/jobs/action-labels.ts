import type { JobSpec } from './spec.ts';

/** The label of jobs that are actions of a build. Its value is the digest of the action. */
export const ACTION_LABEL = 'action';

/** The label that names the build of an action, so that `quorate job list --label invocation=…` lists a build. */
export const BUILD_LABEL = 'invocation';

/** Returns the build of an action, or null if the job is not an action or its client has not named the build. */
export function buildOf({ labels }: Pick<JobSpec, 'labels'>): string | null {
  return labels?.[ACTION_LABEL] === undefined ? null : (labels[BUILD_LABEL] ?? null);
}
