import { Rejection } from '../../base/errors.ts';
import type { AttemptView, JobView } from './views.ts';

/** Stored attempts are recognized by this text in their reason, so it must not change. */
export const OUTPUTS_NOT_KEPT = 'its outputs could not be kept';

export type AttemptOutputs = { readonly outputs: AttemptView['outputs'] } & (
  | { readonly state: 'known' }
  /**
   * In the state `pending`, other outputs may still follow. In `notKept`, the attempt may have left files that the
   * cluster does not have.
   */
  | { readonly state: 'pending' | 'notKept'; readonly rejection: Rejection }
);

/**
 * Returns the outputs of an attempt, with a rejection if the attempt has not ended or its outputs were not kept. The
 * field `outputs` alone does not distinguish these cases from an attempt without outputs.
 * @param wanted the number of the attempt; default: the last, which is the result only once the job has ended
 */
export function attemptOutputs({ id, attempts, finalAt }: JobView, wanted?: number): AttemptOutputs {
  const attempt = attempts.findLast((candidate) => wanted === undefined || candidate.attempt === wanted);
  const outputs = attempt?.outputs ?? null;
  const endedAt = wanted === undefined ? finalAt : attempt?.endedAt;
  if (endedAt === null)
    return { outputs, state: 'pending', rejection: new Rejection('wrongState', `job ${id} has not ended`) };
  if (outputs !== null || attempt === undefined || !mayHaveLostOutputs(attempt)) return { outputs, state: 'known' };
  const message = `attempt ${attempt.attempt} of job ${id} has no stored outputs: ${attempt.reason ?? attempt.state}`;
  return { outputs, state: 'notKept', rejection: new Rejection('gone', message) };
}

function mayHaveLostOutputs({ state, reason, startedAt, exitCode, signal }: AttemptView): boolean {
  // A preemption replaces the reason that the runner reported, so it may hide `OUTPUTS_NOT_KEPT`.
  if (state === 'lost' || state === 'preempted' || reason?.includes(OUTPUTS_NOT_KEPT)) return true;
  const isStopped = state === 'cancelled' || state === 'timedOut';
  // Without an exit code or a signal, no runner has seen the end of the command and collected its files.
  return isStopped && startedAt !== null && exitCode === null && signal === null;
}
