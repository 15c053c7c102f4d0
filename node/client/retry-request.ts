import { retry } from '../../src/async/retry.ts';
import { ApiError, OutcomeUnknownError, UnreachableError } from '../../src/client/http/client-error.ts';

/** How long a step is retried. This is longer than an election, and longer than the repair of a lost node's blobs. */
const GIVE_UP_AFTER_MS = 5 * 60_000;
const DELAY_MS = 500;

/** Repeats a step of a long command while the cluster is unreachable or busy. The step must be safe to repeat. */
export function retryRequest<Result>(step: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
  let giveUpAt: number | undefined;
  const delayMs = (error: unknown): number | null => {
    giveUpAt ??= performance.now() + GIVE_UP_AFTER_MS;
    return isTemporaryError(error) && performance.now() <= giveUpAt ? DELAY_MS : null;
  };
  return retry(step, { delayMs, signal });
}

/** Returns whether a request has failed in a way that a retry may cure, such as an unreachable or busy cluster. */
export function isTemporaryError(error: unknown): boolean {
  if (error instanceof ApiError) return error.retryable;
  return error instanceof UnreachableError || error instanceof OutcomeUnknownError;
}

/**
 * Returns a handler for `catch` that turns an `ApiError` with this code into null, and throws any other error again.
 */
export function nullOn(code: ApiError['code']): (error: unknown) => null {
  return (error) => {
    if (error instanceof ApiError && error.code === code) return null;
    throw error;
  };
}
