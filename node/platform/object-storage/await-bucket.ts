import { retry } from '../../../src/async/retry.ts';
import { backoffMs } from '../../../src/base/backoff.ts';
import { errorMessage, Fault } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';

const PAUSES = { minMs: 500, maxMs: 10_000 };

export interface BucketWait {
  readonly signal: AbortSignal;
  /** Called before each pause. */
  readonly onWait?: (fault: Fault) => void;
}

/**
 * Returns whether an error means that content cannot be read or stored until the bucket works again. It does not mean
 * that content is lost.
 */
export function isBucketFault(error: unknown): error is Fault & { readonly code: 'bucketUnavailable' } {
  return error instanceof Fault && error.code === 'bucketUnavailable';
}

/**
 * Returns the error as operators should see it: the service's own error, which `bucketUnavailable` has as its cause, is
 * added to the message.
 */
export function withServiceError(error: unknown): unknown {
  if (!isBucketFault(error) || error.cause === undefined) return error;
  return new Fault(error.code, `${error.message}: ${errorMessage(error.cause)}`);
}

/**
 * Repeats a step while the bucket fails, for up to `bucketWaitMs`. The step must be safe to repeat.
 * @throws the errors of `retry`
 */
export function awaitBucket<Result>(step: () => Promise<Result>, { signal, onWait }: BucketWait): Promise<Result> {
  let giveUpAt: number | undefined;
  const delayMs = (error: unknown, retries: number): number | null => {
    giveUpAt ??= performance.now() + LIMITS.bucketWaitMs;
    if (!isBucketFault(error) || performance.now() >= giveUpAt) return null;
    onWait?.(error);
    return backoffMs(retries, PAUSES);
  };
  return retry(step, { delayMs, signal });
}

/**
 * Turns a failure of the bucket into null, and rethrows other errors. Pass it to `catch` where the content is optional.
 */
export function nullIfBucketFails(error: unknown): null {
  if (isBucketFault(error)) return null;
  throw error;
}
