import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { Rejection } from '../../../../src/base/errors.ts';
import { HttpError } from './problem.ts';
import { crossesNetworkInClear, type SecureConnections } from './secure-connections.ts';

/**
 * Prevents other web sites from reaching this node through a visitor's browser. The Host check stops DNS rebinding. The
 * Origin check, on WebSockets and on methods that change something, stops cross-site request forgery.
 */
export interface HttpGuard {
  /**
   * @throws Rejection `forbidden`; `invalidRequest` for two Host headers, since a proxy may use the other one;
   *   HttpError `badHttp` for a request that should have been encrypted
   */
  check(request: GuardedRequest): void;
}

export type GuardedRequest = Pick<IncomingMessage, 'method' | 'headers' | 'rawHeaders' | 'socket'>;

export interface GuardOptions {
  readonly boundHost: string;
  readonly boundPort: number;
  /** Further hosts, each as NAME for any port, or as NAME:PORT. */
  readonly allowedHosts: readonly string[];
  /** The URLs that administrators have given to the workers of pools. Their hosts are allowed too. */
  readonly poolUrls?: (() => Iterable<string>) | undefined;
  /** Origins whose pages may send writes, as `https://jobs.example`. */
  readonly allowedOrigins: ReadonlySet<string>;
  /** The node's certificate, whose names are allowed too, or null if it has none. */
  readonly secure: Pick<SecureConnections, 'isValidFor'> | null;
}

/** The ports that a client leaves out of the Host header. */
const DEFAULT_PORTS = { http: 80, https: 443 } as const;
const SAFE_METHODS = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE']);
/** The hosts that bind a server to all addresses of the machine. */
export const WILDCARD_HOSTS = new Set(['0.0.0.0', '::']);
const LOOPBACK_NAMES = ['localhost', '127.0.0.1', '[::1]'];

export function createGuard(options: GuardOptions): HttpGuard {
  const exact = new Set(LOOPBACK_NAMES.map((name) => `${name}:${options.boundPort}`));
  exact.add(`${bracketed(options.boundHost)}:${options.boundPort}`);
  const defaultPort = options.secure === null ? DEFAULT_PORTS.http : DEFAULT_PORTS.https;
  if (options.boundPort === defaultPort)
    for (const name of [...LOOPBACK_NAMES, bracketed(options.boundHost)]) exact.add(name);
  const anyPort = new Set<string>();
  for (const entry of options.allowedHosts) {
    const host = entry.toLowerCase();
    if (isIP(host) === 6) anyPort.add(bracketed(host));
    else if (/:\d+$/.test(host)) exact.add(host);
    else anyPort.add(host);
  }
  // A node that is bound to every address accepts any address as its host, but no further names.
  const addressesAllowed = WILDCARD_HOSTS.has(options.boundHost);

  function hostAllowed(host: string): boolean {
    if (exact.has(host)) return true;
    const name = host.replace(/:\d+$/, '');
    if (anyPort.has(name)) return true;
    const bare = name.replace(/^\[(.*)\]$/, '$1');
    if ((addressesAllowed && isIP(bare) !== 0) || options.secure?.isValidFor(bare) === true) return true;
    // Cache the hosts of pools, so that only the first request for such a host searches the pools.
    for (const url of options.poolUrls?.() ?? []) if (URL.canParse(url)) anyPort.add(new URL(url).hostname);
    return anyPort.has(name);
  }

  return {
    check({ method = 'GET', headers, rawHeaders, socket }) {
      if (options.secure !== null && crossesNetworkInClear(socket)) {
        throw new HttpError('badHttp', 'this node serves HTTPS: use https:// instead of http://');
      }
      if (countHostHeaders(rawHeaders) > 1) {
        throw new Rejection('invalidRequest', 'the request has more than one Host header', { field: 'Host' });
      }
      const host = headers.host?.toLowerCase() ?? '';
      if (!hostAllowed(host)) {
        const remedy = 'the name must be in --allow-host, and a proxy must pass it on';
        throw new Rejection('forbidden', `the Host header names a host that this node does not serve: ${remedy}`, {
          field: 'Host',
        });
      }
      if (options.allowedOrigins.has(headers.origin ?? '')) return;
      // Browsers open WebSockets to any site without a preflight or Sec-Fetch-Site, so check only the Origin.
      if (headers.upgrade !== undefined) checkOrigin({ origin: headers.origin }, host);
      else if (!SAFE_METHODS.has(method)) checkOrigin(headers, host);
    },
  };
}

/**
 * Counts the Host headers of a request.
 * @param rawHeaders alternating names and values
 */
function countHostHeaders(rawHeaders: readonly string[]): number {
  let count = 0;
  for (let at = 0; at < rawHeaders.length; at += 2) if (rawHeaders[at]?.toLowerCase() === 'host') count += 1;
  return count;
}

/**
 * Refuses a request from a page of another origin, whatever its method and whichever origins are allowed.
 * @throws Rejection `forbidden`
 */
export function expectOwnOrigin(headers: IncomingHttpHeaders): void {
  checkOrigin(headers, headers.host?.toLowerCase() ?? '');
}

function checkOrigin(headers: IncomingHttpHeaders, host: string): void {
  const origin = headers.origin;
  if (origin !== undefined && originHost(origin) !== host) {
    const proxy = 'through a proxy that does not pass on the Host header with its port';
    throw new Rejection('forbidden', `the request comes from a page of another origin, or ${proxy}`, {
      field: 'Origin',
    });
  }
  const site = headers['sec-fetch-site'];
  if (site !== undefined && site !== 'same-origin' && site !== 'none') {
    throw new Rejection('forbidden', 'the request comes from a page of another site', { field: 'Sec-Fetch-Site' });
  }
}

/** Returns the host of an origin, or null for the origin `null` and for anything that is not a plain web origin. */
function originHost(origin: string): string | null {
  const match = /^https?:\/\/([^/]+)$/.exec(origin.toLowerCase());
  return match?.[1] ?? null;
}

function bracketed(host: string): string {
  return isIP(host) === 6 ? `[${host}]` : host.toLowerCase();
}
