import type { Identity } from '../../../src/access/auth.ts';

type Authenticate = (bearer: string | null) => Promise<Identity>;

export interface IdentityCacheOptions {
  /** How long a result is cached. A revoked token continues to work for this long. */
  readonly forMs: number;
  readonly max: number;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

/** Caches identities, since clients make many calls within a short time. Refusals are not cached. */
export function rememberIdentities(
  authenticate: Authenticate,
  { forMs, max, clock }: IdentityCacheOptions,
): Authenticate {
  const known = new Map<string | null, { readonly identity: Promise<Identity>; readonly until: number }>();
  return async (bearer) => {
    const found = known.get(bearer);
    if (found !== undefined && clock() < found.until) return await found.identity;
    const identity = authenticate(bearer);
    const entry = { identity, until: clock() + forMs };
    known.delete(bearer);
    known.set(bearer, entry);
    for (const oldest of known.keys()) {
      if (known.size <= max) break;
      known.delete(oldest);
    }
    try {
      return await identity;
    } catch (error) {
      if (known.get(bearer) === entry) known.delete(bearer);
      throw error;
    }
  };
}
