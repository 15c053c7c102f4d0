import { lookup as systemLookup } from 'node:dns/promises';
import { errorCode, Fault, Rejection } from '../../../src/base/errors.ts';
import { type HttpAnswer, unreachableHost } from './http-answer.ts';
import { type HttpRequest, HttpTransport } from './http-transport.ts';
import { proxyFor } from './proxy-for.ts';
import { expectPublicName, expectPublicUrl, type HostLookup, lookupPublic } from './public-hosts.ts';

type Headers = Readonly<Record<string, string>>;

export interface HttpClientOptions {
  /**
   * Returns whether an administrator chose this URL. Any other URL was named by a server, and must use HTTPS and have a
   * public address: otherwise that server could make this node read from its own network.
   */
  readonly trusts: (url: URL) => boolean;
  /** A request fails when the host neither sends nor receives anything for this long. */
  readonly stallMs: number;
  /** The certificates that trusted hosts are checked with, in PEM. Default: those of the system. */
  readonly ca?: string | undefined;
  /** The certificate and key that are shown to trusted hosts that ask for one, in PEM. */
  readonly clientCertificate?: { readonly cert: string; readonly key: string } | undefined;
  /** The environment with the proxy variables. Default: that of this process. */
  readonly env?: NodeJS.ProcessEnv;
  /** Resolves the names of hosts that are not trusted. Tests replace it. */
  readonly lookup?: HostLookup;
}

export interface FollowedRequest extends Omit<HttpRequest, 'method' | 'body'> {
  readonly method?: 'GET' | 'HEAD';
  /** Headers that only the origin of the first URL gets. */
  readonly credentials?: Headers;
  /** Returns headers that depend on the URL. They override `headers` and `credentials` of the same name. */
  readonly headersFor?: (url: URL) => Headers;
  /** Throws if a redirect must not be followed. */
  readonly check?: (next: URL, from: URL) => void;
}

/**
 * Firewalls refuse requests without `accept`. Bodies are requested without an encoding and passed on as they are,
 * because most have a checksum.
 */
const DEFAULT_HEADERS = { accept: '*/*', 'accept-encoding': 'identity' };
/**
 * The headers that are removed from every request. Some headers come from users, and with these a request could reach
 * another site than the one that was checked.
 */
const CONNECTION_HEADERS = /^(?:host|connection|keep-alive|proxy-.*|te|transfer-encoding|upgrade|expect)$/i;
/** How long an unused connection is kept. Many servers close one after five seconds. */
const IDLE_MS = 4_000;
const PROBE_MS = 60_000;
const REDIRECTS_MAX = 10;
const RESENDS_MAX = 2;

/** Sends all requests to other systems, directly or through the proxy that the environment names. */
export class HttpClient {
  readonly #options: HttpClientOptions;
  readonly #lookup: HostLookup;
  /**
   * One transport for each combination of trust, protocol and proxy, so that a connection is reused only under the
   * rules by which it was made.
   */
  readonly #transports = new Map<string, HttpTransport>();

  constructor(options: HttpClientOptions) {
    this.#options = options;
    this.#lookup = options.lookup ?? ((host) => systemLookup(host, { all: true }));
  }

  /**
   * Returns the answer whatever its status. The caller must read or discard it.
   * @throws Rejection `forbidden`; Fault `peerUnreachable`, also when the signal aborts
   */
  async send(url: URL, request: HttpRequest): Promise<HttpAnswer> {
    const { trusts, env = process.env } = this.#options;
    const reach = trusts(url) ? 'anywhere' : 'public';
    if (reach === 'public') expectPublicUrl(url);
    const proxy = proxyFor(url, env);
    try {
      if (reach === 'public' && proxy !== null) await expectPublicName(url, this.#lookup, request.signal);
      const key = `${reach} ${url.protocol} ${proxy?.href}`;
      const transport = this.#transports.getOrInsertComputed(key, () => this.#openTransport(reach, url, proxy));
      return await sendWithResends(transport, url, request);
    } catch (cause) {
      throw cause instanceof Rejection ? cause : unreachableHost(url, cause, proxy);
    }
  }

  /**
   * Sends a request like `send`, and follows redirects.
   * @throws the errors of `send` and `check`; Rejection `notFound` if the redirects do not end
   */
  async follow(first: URL, { credentials, headersFor, check, ...request }: FollowedRequest): Promise<HttpAnswer> {
    let url = first;
    for (let redirects = 0; ; redirects += 1) {
      const headers = { ...request.headers, ...(url.origin === first.origin && credentials), ...headersFor?.(url) };
      const answer = await this.send(url, { ...request, headers });
      const { location } = answer.headers;
      if (!answer.isRedirect || location === undefined) return answer;
      answer.discard();
      if (redirects === REDIRECTS_MAX) {
        throw new Rejection('notFound', `${first.host} redirected more than ${REDIRECTS_MAX} times`);
      }
      const next = resolveUrl(location, url);
      check?.(next, url);
      url = next;
    }
  }

  #openTransport(reach: 'anywhere' | 'public', { protocol }: URL, proxy: URL | null): HttpTransport {
    const { stallMs, ca, clientCertificate } = this.#options;
    return new HttpTransport({
      protocol,
      // Proxies often allow tunnels only to port 443, so plain HTTP is forwarded instead.
      proxy: proxy && { url: proxy, mode: protocol === 'https:' ? 'tunnel' : 'forward' },
      certificates: reach === 'anywhere' ? { ca, ...clientCertificate } : {},
      lookup: reach === 'public' ? lookupPublic(this.#lookup) : undefined,
      connectMs: stallMs,
      stallMs,
      idleMs: IDLE_MS,
      probeMs: PROBE_MS,
    });
  }
}

/**
 * Resolves a URL that a server named.
 * @throws Fault `peerUnreachable` unless it is an HTTP or HTTPS URL
 */
export function resolveUrl(text: string, base: URL): URL {
  const url = URL.parse(text, base.href);
  if (url !== null && /^https?:$/.test(url.protocol)) return url;
  throw new Fault('peerUnreachable', `${base.host} returned a URL that is neither HTTP nor HTTPS`);
}

async function sendWithResends(transport: HttpTransport, url: URL, request: HttpRequest): Promise<HttpAnswer> {
  const { method = 'GET', headers = {} } = request;
  const given = Object.entries(headers).filter(([name]) => !CONNECTION_HEADERS.test(name));
  for (let resends = 0; ; resends += 1) {
    try {
      return await transport.send(url, { ...request, headers: { ...DEFAULT_HEADERS, ...Object.fromEntries(given) } });
    } catch (error) {
      // The host may have closed an idle connection just as it was reused, so idempotent reads are retried.
      const isRead = method === 'GET' || method === 'HEAD';
      if (!isRead || errorCode(error) !== 'ECONNRESET' || resends === RESENDS_MAX) throw error;
    }
  }
}
