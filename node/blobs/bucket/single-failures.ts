// Distinguishes the failure of one object from an outage. The bucket works if its owner object can be read.
import { isBucketFault } from '../../platform/object-storage/await-bucket.ts';
import { isRefusal, ThrottledRead } from './bucket-failures.ts';
import type { BucketObjects } from './bucket-objects.ts';

export type OwnedObjects = Pick<BucketObjects, 'expectOwner' | 'expectPrevious' | 'isMoving'>;

/**
 * Returns the result of a read, or null if it fails twice while the bucket works. Services report an object whose data
 * they have lost with status 500 or a closed connection.
 * @throws Fault `bucketUnavailable` for an outage, a refusal or throttling
 */
export async function unlessBroken<Result>(objects: OwnedObjects, read: () => Promise<Result>): Promise<Result | null> {
  for (let tries = 0; tries < 2; tries += 1) {
    try {
      return await read();
    } catch (error) {
      if (isRefusal(error)) throw error;
      await expectSingleFailure(objects, error);
    }
  }
  return null;
}

/**
 * Returns null also if the bucket refuses only this object, as when its key is disabled.
 * @throws Fault `bucketUnavailable`
 */
export async function unlessUnreadable<Result>(
  objects: OwnedObjects,
  read: () => Promise<Result>,
): Promise<Result | null> {
  try {
    return await unlessBroken(objects, read);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    await expectSingleFailure(objects, error);
    return null;
  }
}

/**
 * Checks that a request has failed or was refused although the bucket works, and was not throttled.
 * @throws the request's error, or that of the check
 */
export async function expectSingleFailure(objects: OwnedObjects, error: unknown): Promise<void> {
  if (!isBucketFault(error)) throw error;
  await objects.expectOwner();
  if (objects.isMoving) await objects.expectPrevious();
  if (error instanceof ThrottledRead) throw error;
}
