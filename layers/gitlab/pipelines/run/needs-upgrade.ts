import { ApiError } from '../../../../src/client/http/client-error.ts';

/**
 * Returns whether a request has failed because the cluster does not run pipelines itself: it has level 2, or the node
 * is old.
 */
export function needsUpgrade(error: unknown): boolean {
  if (!(error instanceof ApiError)) return false;
  // Version 0.2 has no specific error code for an unknown path, so its message is matched.
  return error.code === 'needsUpgrade' || (error.status === 404 && error.message.includes('there is no such path'));
}

/**
 * Returns null for an error that `needsUpgrade` accepts, and rethrows any other. It is meant as a handler for `catch`.
 */
export function nullIfNeedsUpgrade(error: unknown): null {
  if (needsUpgrade(error)) return null;
  throw error;
}
