import { Rejection } from '../../base/errors.ts';
import type { AttemptView, JobView } from './views.ts';

/** Stored attempts are recognized by this text in their reason, so it must not change. */
export const OUTPUTS_NOT_KEPT = 'its outputs could not be kept';

export type AttemptOutputs =
  /** Null: the attempt has left no files, or there was no such attempt. */
  | { readonly state: 'known'; readonly outputs: AttemptView['outputs'] }
  /** `pending`: there may be some later. `notKept`: the attempt may have left files that the cluster does not have. */
  | { readonly state: 'pending' | 'notKept'; readonly rejection: Rejection };

/**
 * The outputs of an attempt, or why there are none to read. A view has null for all of these cases.
 * @param wanted the number of the attempt; default: the last
 */
export function attemptOutputs({ id, attempts, finalAt }: JobView, wanted?: number): AttemptOutputs {
  const attempt = attempts.findLast((one) => wanted === undefined || one.attempt === wanted);
  if (attempt?.outputs) return { state: 'known', outputs: attempt.outputs };
  if ((wanted === undefined ? finalAt : attempt?.endedAt) === null) {
    const rejection = new Rejection('wrongState', `job ${id} has no outputs yet: it has not ended`);
    return { state: 'pending', rejection };
  }
  if (attempt === undefined || !mayHaveLostOutputs(attempt)) return { state: 'known', outputs: null };
  const message = `attempt ${attempt.attempt} of job ${id} has no stored outputs: ${attempt.reason ?? attempt.state}`;
  return { state: 'notKept', rejection: new Rejection('gone', message) };
}

function mayHaveLostOutputs({ state, reason, startedAt, exitCode, signal }: AttemptView): boolean {
  // The reason of a preempted attempt replaces the one that its runner reported.
  if (state === 'lost' || state === 'preempted' || reason?.includes(OUTPUTS_NOT_KEPT)) return true;
  const isStopped = state === 'cancelled' || state === 'timedOut';
  // Without an exit code or a signal, no runner has seen the end of the command and collected its files.
  return isStopped && startedAt !== null && exitCode === null && signal === null;
}
