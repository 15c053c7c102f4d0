import type { AttemptEnd } from '../../../../../src/jobs/job.ts';

/** The end of a job as a runner reports it. */
export interface ReportedEnd {
  readonly state: 'success' | 'failed';
  readonly exit_code?: number | undefined;
  readonly failure_reason?: string | undefined;
}

const NOTHING = { exitCode: null, signal: null, reason: null, usage: null } as const;

/** The last line of the log when a runner is stopped. */
const STOPPED = /aborted: (terminated|interrupt|quit)/;

/** @param lastOutput the end of the log */
export function toAttemptEnd(
  { state, exit_code: exitCode = 1, failure_reason: reason }: ReportedEnd,
  lastOutput: string,
): AttemptEnd {
  if (state === 'success') return { ...NOTHING, outcome: 'succeeded', exitCode: 0 };
  switch (reason) {
    case 'job_execution_timeout':
      return { ...NOTHING, outcome: 'timedOut', reason: 'its timeout was over' };
    case 'job_canceled':
      return { ...NOTHING, outcome: 'cancelled' };
    case 'runner_system_failure':
    case 'runner_configuration_error':
    case 'unknown_failure':
      if (STOPPED.test(lastOutput)) {
        return { ...NOTHING, outcome: 'lost', reason: 'its runner was stopped', causedBy: 'stoppedRunner' };
      }
      return { ...NOTHING, outcome: 'lost', reason: `its runner reports ${reason}; the log of the attempt says more` };
    default:
      return { ...NOTHING, outcome: 'failed', exitCode };
  }
}
