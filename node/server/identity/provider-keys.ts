import { createLocalJWKSet, errors, type JSONWebKeySet, type JWTVerifyGetKey } from 'jose';
import type { IdentityProvider } from '../../../src/access/identity-provider.ts';
import { LIMITS } from '../../../src/base/limits.ts';

/** A key that the provider has withdrawn is accepted for this long. */
const REFRESH_MS = 10 * 60 * 1000;
/** The shortest time between two fetches, also failed ones. Anyone can send tokens with unknown keys. */
const PAUSE_MS = 10_000;

interface Fetched {
  readonly find: JWTVerifyGetKey;
  readonly at: number;
}

interface KnownKeys {
  /** The log index of the provider's record when these keys were fetched. */
  readonly index: number;
  fetched: Fetched | null;
  last: { readonly at: number; readonly result: Promise<Fetched> } | null;
}

/** The public keys of identity providers. */
export class ProviderKeys {
  readonly #fetchKeys: (provider: IdentityProvider) => Promise<JSONWebKeySet>;
  /** In milliseconds, by a clock that does not jump. */
  readonly #now: () => number;
  readonly #known = new Map<string, KnownKeys>();

  constructor(dependencies: {
    readonly fetchKeys: (provider: IdentityProvider) => Promise<JSONWebKeySet>;
    readonly now: () => number;
  }) {
    this.#fetchKeys = dependencies.fetchKeys;
    this.#now = dependencies.now;
  }

  /** Finds the key of a token. The function throws errors of jose, and Fault `providerUnreachable`. */
  of(provider: IdentityProvider): JWTVerifyGetKey {
    if (provider.keys !== undefined) return createLocalJWKSet(JSON.parse(provider.keys) as JSONWebKeySet);
    return async (header, token) => {
      const keys = await this.#current(provider);
      try {
        return await keys.find(header, token);
      } catch (error) {
        if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
        // The provider may have new keys.
        const newer = await this.#fetch(provider);
        return await newer.find(header, token);
      }
    };
  }

  async #current(provider: IdentityProvider): Promise<Fetched> {
    const { fetched } = this.#knownOf(provider);
    const age = fetched === null ? Infinity : this.#now() - fetched.at;
    if (fetched !== null && age < REFRESH_MS) return fetched;
    try {
      return await this.#fetch(provider);
    } catch (error) {
      if (fetched !== null && age < LIMITS.identityKeysKeptMs) return fetched;
      throw error;
    }
  }

  /** Requests that come soon after each other share one fetch, and its error. */
  #fetch(provider: IdentityProvider): Promise<Fetched> {
    const known = this.#knownOf(provider);
    const at = this.#now();
    if (known.last !== null && at - known.last.at < PAUSE_MS) return known.last.result;
    const result = this.#fetchKeys(provider).then((keys): Fetched => {
      known.fetched = { find: createLocalJWKSet(keys), at };
      return known.fetched;
    });
    known.last = { at, result };
    return result;
  }

  #knownOf({ name, index }: IdentityProvider): KnownKeys {
    const known = this.#known.get(name);
    if (known?.index === index) return known;
    const fresh = { index, fetched: null, last: null };
    this.#known.set(name, fresh);
    return fresh;
  }
}
