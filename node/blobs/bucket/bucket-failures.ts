// Classifies the errors of the object storage service.
import { errorMessage, Fault, Rejection } from '../../../src/base/errors.ts';
import { isBucketFault, withServiceError } from '../../platform/object-storage/await-bucket.ts';
import type { BucketFailure } from '../api/bucket.ts';

/** Returns whether the service has answered and refused a request, as opposed to being unreachable or overloaded. */
export function isRefusal(error: unknown): boolean {
  return isBucketFault(error) && error.cause instanceof Rejection;
}

/** Returns the failure after another error. Its `since` remains the time of the first error after the last success. */
export function continuedFailure(earlier: BucketFailure | null, error: unknown, now: number): BucketFailure {
  return { since: earlier?.since ?? now, message: errorMessage(withServiceError(error)) };
}

/**
 * Turns an error of the service into Fault `bucketUnavailable`. A refusal, such as that of expired credentials, is not
 * the fault of the client that waits for a blob. Users of any project can see the message, so only the cause names the
 * bucket and its endpoint.
 */
export function asBucketFault(error: unknown): unknown {
  const isOfService =
    error instanceof Fault ? ['peerUnreachable', 'timedOut'].includes(error.code) : error instanceof Rejection;
  return isOfService ? new Fault('bucketUnavailable', 'the bucket has failed', { cause: error }) : error;
}
