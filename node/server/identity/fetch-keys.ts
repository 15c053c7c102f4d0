import type { JSONWebKeySet } from 'jose';
import { z } from 'zod';
import type { IdentityProvider } from '../../../src/access/identity-provider.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { HttpClient } from '../../platform/http/http-client.ts';

/** The timeout of all requests together: a client waits for its token meanwhile. */
const FETCH_TIMEOUT_MS = 5_000;

const discovery = z.object({ issuer: z.string(), jwks_uri: z.string() });
const keySet = z.object({ keys: z.array(z.looseObject({ kty: z.string() })) });

/**
 * Fetches the keys of an identity provider by OpenID Connect Discovery. It may name an address on another host, which
 * must be on the internet: otherwise a provider could make this node read from its own network.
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

/** Redirects are not followed: providers have none at these addresses. */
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
