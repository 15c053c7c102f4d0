import type { Identity } from '../../../src/access/auth.ts';
import { createLru } from '../../platform/lru.ts';

type Authenticate = (bearer: string | null) => Promise<Identity>;

export interface IdentityCacheOptions {
  /** How long a result is cached. A revoked token continues to work for this long. */
  readonly forMs: number;
  readonly max: number;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

const NO_TOKEN = Symbol('no token');

/** Caches identities, since clients make many calls within a short time. Refusals are not cached. */
export function rememberIdentities(
  authenticate: Authenticate,
  { forMs, max, clock }: IdentityCacheOptions,
): Authenticate {
  const known = createLru<string | symbol, { readonly identity: Promise<Identity>; readonly until: number }>(max);
  return async (bearer) => {
    const key = bearer ?? NO_TOKEN;
    const found = known.peek(key);
    if (found !== undefined && clock() < found.until) return await found.identity;
    const identity = authenticate(bearer);
    const entry = { identity, until: clock() + forMs };
    known.set(key, entry);
    try {
      return await identity;
    } catch (error) {
      if (known.peek(key) === entry) known.delete(key);
      throw error;
    }
  };
}
