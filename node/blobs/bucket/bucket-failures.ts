// Classifies the errors of the object storage service.
import { errorMessage, Fault, Rejection } from '../../../src/base/errors.ts';
import { isBucketFault, withServiceError } from '../../platform/object-storage/await-bucket.ts';
import type { BucketFailure } from '../api/bucket.ts';

/** A failed read whose last answer has asked for fewer requests. It says nothing about the object. */
export class ThrottledRead extends Fault {
  constructor({ code, message, cause }: Fault) {
    super(code, message, { cause });
  }
}

/**
 * A failed read of an object that counts as damaged, in a bucket that works. The object may recover, so clients wait for
 * it as in an outage. The upkeep of the bucket goes on without it.
 */
export class UnreadableObject extends Fault {
  constructor(object: string) {
    const cause = new Error(`the object content/${object} is unreadable`);
    super('bucketUnavailable', 'the bucket has failed', { cause });
  }
}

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
