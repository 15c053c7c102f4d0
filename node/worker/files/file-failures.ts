// These functions decide how an attempt ends if its inputs cannot be written or its outputs cannot be stored.
import { OUTPUTS_NOT_KEPT } from '../../../src/api/views/attempt-outputs.ts';
import { errorMessage, Fault, Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { AttemptEnd, LiveJob } from '../../../src/jobs/job.ts';
import { isBucketFault } from '../../platform/object-storage/await-bucket.ts';

/** How long an ended attempt waits for enough members to store its outputs and its log. */
export const COPIES_WAIT_MS = 10 * 60_000;

/** The pauses between retries. They grow, because each retry may write many files again. */
export const RETRY_PAUSES = { minMs: 2_000, maxMs: 30_000 } as const;

const GONE_INPUTS =
  'it has expired, gave way to newer content when space ran out, was lost, or was never uploaded: retry the job that made it, or upload the inputs again, as a new pipeline does';

/**
 * Whether a retry on this machine may help soon. `notFound` is retryable too: a blob may have moved to a member that
 * was already asked, and members of earlier versions cache a miss for two seconds.
 */
export function isRetryable(error: unknown): boolean {
  if (error instanceof Fault) return !isMachineFault(error);
  return error instanceof Rejection && error.code === 'notFound';
}

/** Whether members, or the cluster's bucket, are needed and cannot be reached at the moment. */
export function isUnavailable(error: unknown): boolean {
  if (!(error instanceof Fault) || isMachineFault(error)) return false;
  return error.code === 'blobUnavailable' || error.code === 'peerUnreachable' || isBucketFault(error);
}

/** Returns how long an ended attempt waits to store its outputs or its log after an error that `isUnavailable`. */
export function storingWaitMs(error: unknown): number {
  return isBucketFault(error) ? LIMITS.bucketWaitMs : COPIES_WAIT_MS;
}

/**
 * Returns `failed` if the job's inputs are invalid, or `lost` if this machine could not fetch or write them, so that
 * another attempt is made. A shared job fails if they are unavailable, because its client then uploads them again.
 */
export function attemptEndForInputError(error: unknown, { shared }: Pick<LiveJob, 'shared'>): AttemptEnd {
  const isAway = error instanceof Fault && error.code === 'blobUnavailable';
  const isFinal = error instanceof Rejection || (isAway && shared !== undefined);
  const cause = `its inputs: ${errorMessage(error)}`;
  const isGone = error instanceof Rejection && error.code === 'notFound' && missingInputOf(cause) !== null;
  const reason = isGone && shared === undefined ? `${cause}; ${GONE_INPUTS}` : cause;
  const end = { outcome: isFinal ? 'failed' : 'lost', exitCode: null, signal: null, reason, usage: null } as const;
  return withCause(end, error);
}

/** Returns the hash of the missing input that the reason of an attempt names, or null if it names none. */
export function missingInputOf(reason: string): string | null {
  return /^its inputs: .*?\bblob \w+:([0-9a-f]+)/.exec(reason)?.[1] ?? null;
}

/**
 * Returns the end of an attempt whose outputs could not be stored. A success becomes `lost`, so that the job runs
 * again, if members are unreachable, or if this machine is at fault and its runner will be paused. Otherwise a success
 * becomes `failed`, also when the blob space is full. Other outcomes stay.
 */
export function endWithoutOutputs(error: unknown, end: AttemptEnd, runner: 'mayBePaused' | 'staysActive'): AttemptEnd {
  const why = `${OUTPUTS_NOT_KEPT}: ${errorMessage(error)}`;
  const reason = end.reason === null ? why : `${end.reason}; ${why}`;
  const instead = isUnavailable(error) || (isMachineFault(error) && runner === 'mayBePaused') ? 'lost' : 'failed';
  return withCause({ ...end, outcome: end.outcome === 'succeeded' ? instead : end.outcome, reason }, error);
}

function withCause(end: AttemptEnd, error: unknown): AttemptEnd {
  return isMachineFault(error) ? { ...end, causedBy: 'machine' } : end;
}

export function isMachineFault(error: unknown): boolean {
  return error instanceof Fault && error.causedBy === 'machine';
}
