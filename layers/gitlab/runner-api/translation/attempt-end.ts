import { OUTPUTS_NOT_KEPT } from '../../../../src/api/views/attempt-outputs.ts';
import type { AttemptEnd } from '../../../../src/jobs/job.ts';
import type { FramedReading } from './framed-log.ts';

/** The end of a job as a runner reports it. */
export interface ReportedEnd {
  readonly state: 'success' | 'failed';
  readonly exit_code?: number | undefined;
  readonly failure_reason?: string | undefined;
}

/** What a node knows about an attempt besides the report and the frames. */
interface Evidence {
  /** The end of the log. */
  readonly lastOutput: string;
  /** The runner's last messages from the `FramedReading`, with secrets masked. */
  readonly messages: string;
  /** Whether an archive has arrived, even if none of its files was kept. */
  readonly hasUploaded: boolean;
}

const NOTHING = { exitCode: null, signal: null, reason: null, usage: null } as const;

/** Matches the last line of the log of a runner that was stopped. */
const STOPPED = /aborted: (terminated|interrupt|quit)/;

const NO_UPLOAD = `${OUTPUTS_NOT_KEPT}: its runner uploaded nothing, and the end of its log is lost`;

/**
 * Translates a runner's report into the end of an attempt.
 * @param lastOutput The end of the log.
 */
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

/**
 * Translates a report like `toAttemptEnd`, for a framed log. Such a log shows how the command ended, which separates
 * the command's failures from the runner's.
 */
export function toFramedEnd(
  report: ReportedEnd,
  { command, isOverLimit, lacksFiles }: FramedReading,
  { lastOutput, messages, hasUploaded }: Evidence,
): AttemptEnd {
  const end = toAttemptEnd(report, lastOutput);
  const quoting = (what: string): string =>
    messages === '' || isOverLimit ? what : `${what}: ${messages.replaceAll('\n', ' | ').replaceAll(/\s+/g, ' ')}`;
  if (end.outcome === 'lost' && end.causedBy === undefined) {
    return { ...end, reason: quoting(`its runner reports ${report.failure_reason}`) };
  }
  if (end.outcome !== 'succeeded' && end.outcome !== 'failed') return end;
  // A runner whose upload fails still reports a success, and mentions the failure only at the end of the log. So if the
  // log was truncated, a success counts only if an upload has arrived.
  const endOfCutLog: AttemptEnd =
    end.outcome === 'succeeded' && !hasUploaded ? { ...end, outcome: 'failed', reason: NO_UPLOAD } : end;
  switch (command.kind) {
    case 'notStarted':
      if (isOverLimit) return endOfCutLog;
      return { ...NOTHING, outcome: 'failed', reason: quoting('its runner did not start the command') };
    case 'begin':
      return endOfCutLog;
    case 'exit': {
      const { code: exitCode } = command;
      const failed = { ...NOTHING, outcome: 'failed', exitCode } as const;
      if (lacksFiles) return { ...failed, reason: quoting(OUTPUTS_NOT_KEPT) };
      if (exitCode !== 0) return failed;
      if (end.outcome === 'failed') return { ...failed, reason: quoting('its runner failed after the command') };
      return isOverLimit && command.hasFiles ? endOfCutLog : end;
    }
  }
}

/**
 * Returns the streams that are incomplete, with the reason. An open stream of a command that was stopped does not count
 * unless the log is over its limit, because the command may have had no time to end it.
 */
export function truncatedStreamsOf({ streams, command, isOverLimit }: FramedReading, { outcome }: AttemptEnd) {
  const hasRun = command.kind !== 'notStarted' && (outcome === 'succeeded' || outcome === 'failed');
  const why = isOverLimit ? 'at the output_limit of its gitlab-runner' : 'because its gitlab-runner lost a part of it';
  const cut = (['stdout', 'stderr'] as const).filter((name) => {
    const { state } = streams[name];
    return state === 'broken' || (state === 'open' && (isOverLimit || hasRun));
  });
  return new Map(cut.map((name) => [name, why]));
}
