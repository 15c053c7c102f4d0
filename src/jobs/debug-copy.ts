import type { JobSpec } from './spec.ts';

// `quorate debug` runs a copy of a finished job, in which its user gets a shell.

/** The label of such a copy, with the id of the original. The token of a job that has it can change nothing. */
export const DEBUG_LABEL = 'quorate.debug.of';

/** The label that is `no` on a runner with `--no-exec`, where no copy is placed. */
export const EXEC_LABEL = 'quorate.exec';

/** The label with the environment to which a job deploys. */
export const ENVIRONMENT_LABEL = 'environment';

/**
 * A shell script on standard input that has this line supports debugging: in a copy, two assignments are put before it.
 * They are not in the environment, which an entrypoint may clear. `$quorate_copy` is set in the job and in its helper.
 * In the job, `$quorate_hook` names a file of functions, which each step sources so that a shell can open in it.
 */
export const SUPPORTS_DEBUGGING = 'quorate_supports_debugging=1';

type Labelled = Pick<JobSpec, 'labels'>;

/** Anyone can set the debug label, so a job that names outputs or asks for reuse does not count as a debug copy. */
export function isDebugCopy({
  labels,
  outputs,
  reuse,
}: Labelled & { readonly outputs?: unknown; readonly reuse?: unknown }): boolean {
  return labels?.[DEBUG_LABEL] !== undefined && outputs === undefined && reuse === undefined;
}

/** Returns the environment that a job changes, if it names one. */
export function deploymentOf({ labels }: Labelled): string | undefined {
  return labels?.[ENVIRONMENT_LABEL];
}

/** Returns the environment of the deployment that a job is, or is a part of. Running the job again may change it. */
export function deploymentAround(job: {
  readonly spec: Labelled;
  readonly deploymentAbove?: string;
}): string | undefined {
  return deploymentOf(job.spec) ?? job.deploymentAbove;
}
