import { createLocalJWKSet, errors, type JSONWebKeySet, type JWTVerifyGetKey } from 'jose';
import { z } from 'zod';
import type { IdentityProvider } from '../../../src/access/identity-provider.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { HttpClient } from '../../platform/http/http-client.ts';

/** A key that the provider has withdrawn is accepted for this long. */
const REFRESH_MS = 10 * 60 * 1000;
/** The minimum time between two fetches, even failed ones, because anyone can trigger one with an unknown key. */
const PAUSE_MS = 10_000;

/** The timeout of all requests together: a client waits for its token meanwhile. */
const FETCH_TIMEOUT_MS = 5_000;

const discovery = z.object({ issuer: z.string(), jwks_uri: z.string() });

const keySet = z.object({ keys: z.array(z.looseObject({ kty: z.string() })) });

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
  /** A monotonic clock in milliseconds. */
  readonly #now: () => number;
  readonly #known = new Map<string, KnownKeys>();

  constructor(dependencies: {
    readonly fetchKeys: (provider: IdentityProvider) => Promise<JSONWebKeySet>;
    readonly now: () => number;
  }) {
    this.#fetchKeys = dependencies.fetchKeys;
    this.#now = dependencies.now;
  }

  /**
   * Returns a function that finds the key of a token. That function throws errors of jose, and Fault
   * `providerUnreachable`.
   */
  of(provider: IdentityProvider): JWTVerifyGetKey {
    if (provider.keys !== undefined) return createLocalJWKSet(JSON.parse(provider.keys) as JSONWebKeySet);
    return async (header, token) => {
      const keys = await this.#current(provider);
      try {
        return await keys.find(header, token);
      } catch (error) {
        if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
        // The provider may have rotated its keys, so fetch them again.
        const newer = await this.#fetch(provider);
        return await newer.find(header, token);
      }
    };
  }

  async #current(provider: IdentityProvider): Promise<Fetched> {
    const { fetched } = this.#knownKeys(provider);
    const age = fetched === null ? Infinity : this.#now() - fetched.at;
    if (fetched !== null && age < REFRESH_MS) return fetched;
    try {
      return await this.#fetch(provider);
    } catch (error) {
      if (fetched !== null && age < LIMITS.identityKeysKeptMs) return fetched;
      throw error;
    }
  }

  /** Fetches the keys of a provider. Requests that come soon after each other share one fetch, and its error. */
  #fetch(provider: IdentityProvider): Promise<Fetched> {
    const known = this.#knownKeys(provider);
    const at = this.#now();
    if (known.last !== null && at - known.last.at < PAUSE_MS) return known.last.result;
    const result = this.#fetchKeys(provider).then((keys): Fetched => {
      known.fetched = { find: createLocalJWKSet(keys), at };
      return known.fetched;
    });
    known.last = { at, result };
    return result;
  }

  #knownKeys({ name, index }: IdentityProvider): KnownKeys {
    const known = this.#known.get(name);
    if (known?.index === index) return known;
    const fresh = { index, fetched: null, last: null };
    this.#known.set(name, fresh);
    return fresh;
  }
}

/**
 * Fetches the keys of an identity provider by OpenID Connect Discovery. The provider may name an address on another
 * host, which must be on the internet: otherwise a provider could make this node read from its own network.
 * @throws Fault `providerUnreachable`, with the reason as its cause: callers without a token must not see addresses
 */
export async function fetchKeys(
  provider: IdentityProvider,
  timeoutMs: number = FETCH_TIMEOUT_MS,
): Promise<JSONWebKeySet> {
  const signal = AbortSignal.timeout(timeoutMs);
  const base = provider.issuer.replace(/\/$/, '');
  const trusts = (url: URL): boolean => url.origin === new URL(provider.issuer).origin;
  const http = new HttpClient({ trusts, stallMs: FETCH_TIMEOUT_MS, ca: provider.ca });
  try {
    const found = discovery.parse(await readJson(`${base}/.well-known/openid-configuration`, http, signal));
    if (found.issuer !== provider.issuer)
      throw new Error(`it reports the issuer ${found.issuer.slice(0, LIMITS.nameLength)}`);
    return keySet.parse(await readJson(found.jwks_uri, http, signal));
  } catch (error) {
    const cause = error instanceof z.ZodError ? new Error('its response is malformed') : error;
    const message = `the keys of the identity provider ${provider.name} cannot be fetched: see the log of the node`;
    throw new Fault('providerUnreachable', message, { cause });
  }
}

/** Fetches a JSON document. Redirects are not followed, because providers have none at these addresses. */
async function readJson(address: string, http: HttpClient, signal: AbortSignal): Promise<unknown> {
  const url = new URL(address);
  const answer = await http.send(url, { headers: { accept: 'application/json' }, signal }).catch((error: unknown) => {
    throw error instanceof Rejection ? new Error(`it refers to ${url.host}, which is not a public address`) : error;
  });
  if (answer.status !== 200) {
    answer.discard();
    throw new Error(`${url.host} responded with ${answer.status}`);
  }
  return JSON.parse((await answer.bytes(LIMITS.identityKeysLength)).toString()) as unknown;
}
