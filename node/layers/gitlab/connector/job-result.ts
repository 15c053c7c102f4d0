import type { JobView } from '../../../../src/api/views/views.ts';
import type { JobUpdate } from './job-calls.ts';

/** How a job ended, in GitLab's words. */
export type Result = Pick<JobUpdate, 'failure_reason' | 'exit_code'> & {
  readonly state: 'success' | 'failed';
  /** The last line of the log. */
  readonly message: string;
};

export const CANCELLED: Result = {
  state: 'failed',
  failure_reason: 'job_canceled',
  message: 'Job failed: it was cancelled',
};

export const SCRIPT_TIMEOUT: Result = {
  state: 'failed',
  failure_reason: 'job_execution_timeout',
  message: 'Job failed: its script ran longer than RUNNER_SCRIPT_TIMEOUT',
};

export function refused(why: string): Result {
  return { state: 'failed', failure_reason: 'runner_system_failure', message: `Job failed: ${why}` };
}

/** @param reasons the failure reasons that the server supports; empty if it does not list them */
export function withKnownReason(result: Result, reasons: readonly string[]): Result {
  const { failure_reason: reason } = result;
  const isKnown = reason === undefined || reasons.length === 0 || reasons.includes(reason);
  return isKnown ? result : { ...result, failure_reason: 'unknown_failure' };
}

export function resultOf({ state, exitCode, signal, reason }: JobView): Result {
  if (state === 'succeeded') return { state: 'success', message: 'Job succeeded' };
  const code = exitCode === null ? {} : { exit_code: exitCode };
  const failed = (why: string, message: string): Result => ({
    state: 'failed',
    failure_reason: why,
    message: `Job failed: ${message}`,
    ...code,
  });
  if (state === 'cancelled') return { ...CANCELLED, ...code };
  if (state === 'timedOut') return failed('job_execution_timeout', 'it ran longer than its timeout');
  if (exitCode !== null) return failed('script_failure', `exit code ${exitCode}`);
  return failed('runner_system_failure', reason ?? (signal === null ? state : `signal ${signal}`));
}
