import type { JobSpec } from './spec.ts';

// `quorate debug` runs a copy of a finished job, in which its user gets a shell.

/** The label of such a copy, whose value is the id of the original. A job with it has no identity and no children. */
export const DEBUG_LABEL = 'debug.of';

/** The label with the environment to which a job deploys. */
export const ENVIRONMENT_LABEL = 'environment';

/**
 * The variable that names a file of shell code in a copy. A script that has steps of its own sources it at the start of
 * each, so that the shell gets the variables and the folder of the step.
 */
export const DEBUG_HOOK_VARIABLE = 'QUORATE_DEBUG_HOOK';

type Labelled = Pick<JobSpec, 'labels'>;

export function isDebugCopy({ labels }: Labelled): boolean {
  return labels?.[DEBUG_LABEL] !== undefined;
}

/** Returns the environment that a job changes, if it names one. */
export function deploymentOf({ labels }: Labelled): string | undefined {
  return labels?.[ENVIRONMENT_LABEL];
}
