import type { AttemptView, JobView } from './views.ts';
import { Rejection } from '../../base/errors.ts';

/** In the reason of an attempt. Stored attempts have only these words to show it, so they must not change. */
export const OUTPUTS_NOT_KEPT = 'its outputs could not be kept';

export type AttemptOutputs =
  /** Null: the attempt has left no files, or the job has ended without an attempt. */
  | { readonly state: 'known'; readonly outputs: AttemptView['outputs'] }
  /** `pending`: there may be some later. `notKept`: the attempt may have left files that the cluster does not have. */
  | { readonly state: 'pending' | 'notKept'; readonly rejection: Rejection };

/**
 * The outputs of an attempt, or why there are none to read. A view has null for all of these cases.
 * @param wanted the number of the attempt; default: the last
 * @throws Rejection `notFound` when the job had no such attempt
 */
export function attemptOutputs({ id, attempts, finalAt }: JobView, wanted?: number): AttemptOutputs {
  const attempt = attempts.findLast((one) => wanted === undefined || one.attempt === wanted);
  if (attempt === undefined && wanted !== undefined)
    throw new Rejection('notFound', `there was no attempt ${wanted}`, { field: 'attempt' });
  if (attempt?.outputs) return { state: 'known', outputs: attempt.outputs };
  if ((wanted === undefined ? finalAt : attempt?.endedAt) === null)
    return {
      state: 'pending',
      rejection: new Rejection('wrongState', `job ${id} has no outputs yet: it has not ended`),
    };
  if (attempt?.reason?.includes(OUTPUTS_NOT_KEPT))
    return { state: 'notKept', rejection: new Rejection('gone', `job ${id}: ${attempt.reason}`) };
  if (attempt?.state === 'lost')
    return {
      state: 'notKept',
      rejection: new Rejection('gone', `job ${id}: ${OUTPUTS_NOT_KEPT}: the attempt was lost`),
    };
  return { state: 'known', outputs: null };
}
