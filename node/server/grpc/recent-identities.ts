import type { GuardDependencies } from './guard.ts';

type Authenticate = GuardDependencies['authenticate'];

/**
 * How long a successful authentication is cached, and so how much later a member may refuse a revoked token. A follower
 * learns of the revocation with a similar delay.
 */
export const IDENTITY_CACHE_MS = 100;

/**
 * Caches the result of `authenticate` for up to `IDENTITY_CACHE_MS`. A build makes about ten calls for each action, and
 * asking the main thread is a large part of each call. Refusals are not cached, so only valid tokens use memory.
 * @param clock a monotonic clock in milliseconds
 */
export function withRecentIdentities(authenticate: Authenticate, clock: () => number): Authenticate {
  let recent = new Map<string | null, ReturnType<Authenticate>>();
  let since = Number.NEGATIVE_INFINITY;
  return (bearer) => {
    if (clock() - since >= IDENTITY_CACHE_MS) {
      recent = new Map();
      since = clock();
    }
    const checks = recent;
    return checks.getOrInsertComputed(bearer, () =>
      authenticate(bearer).catch((error: unknown) => {
        checks.delete(bearer);
        throw error;
      }),
    );
  };
}
