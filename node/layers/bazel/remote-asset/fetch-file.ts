import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { harmlessAddress } from '../../../../src/invocations/harmless-text.ts';

export interface FetchFileOptions {
  /** Host names or NAME:PORT; `*.example.com` matches all subdomains. */
  readonly hosts: readonly string[];
  /** They may contain credentials, so they are not sent to another site after a redirect. */
  readonly headers: Headers;
  readonly signal: AbortSignal;
}

const REDIRECTS_MAX = 5;

/**
 * Downloads a file over HTTP. Every redirect target must be allowed too, so that no site can redirect into the node's
 * network.
 * @throws Rejection `forbidden`, `invalidRequest`, `notFound`; Fault `peerUnreachable`
 */
export async function fetchFile(uri: string, options: FetchFileOptions): Promise<AsyncIterable<Uint8Array>> {
  const { hosts, signal } = options;
  let place = expectAllowed(uri, hosts);
  let headers = options.headers;
  for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects += 1) {
    const response = await fetch(place, { redirect: 'manual', headers, signal }).catch((cause: unknown) => {
      signal.throwIfAborted();
      throw new Fault('peerUnreachable', `${place.host} cannot be reached`, { cause });
    });
    if (response.ok && response.body !== null) return response.body;
    await response.body?.cancel();
    const next = response.headers.get('location');
    if (response.status < 300 || response.status >= 400 || next === null) {
      throw refusalOf(place, response.status);
    }
    const target = expectAllowed(new URL(next, place).href, hosts);
    if (target.origin !== place.origin) headers = new Headers();
    place = target;
  }
  throw new Rejection('notFound', `${place.host} redirected more than ${REDIRECTS_MAX} times`);
}

function refusalOf({ host }: URL, code: number): Error {
  const detail = `${host} answered with ${code}`;
  if (code === 401 || code === 403 || code === 407) return new Rejection('forbidden', detail);
  const isTemporary = code >= 500 || code === 408 || code === 429;
  return isTemporary ? new Fault('peerUnreachable', detail) : new Rejection('notFound', detail);
}

function expectAllowed(uri: string, hosts: readonly string[]): URL {
  const place = URL.parse(uri);
  if (place === null || !/^https?:$/.test(place.protocol)) {
    // Bazel prints the message, and the URL may contain a password.
    const shown = JSON.stringify(harmlessAddress(uri));
    throw new Rejection('invalidRequest', `${shown} is not an HTTP or HTTPS URL`, { field: 'uris' });
  }
  if (hosts.some((host) => isWithin(place, host))) return place;
  throw new Rejection('forbidden', `fetching from ${place.host} is not allowed: see --allow-fetch`, { field: 'uris' });
}

function isWithin({ host, hostname }: URL, allowed: string): boolean {
  const name = allowed.toLowerCase();
  if (name.startsWith('*.')) return hostname.endsWith(name.slice(1)) || host.endsWith(name.slice(1));
  return name === hostname || name === host;
}
