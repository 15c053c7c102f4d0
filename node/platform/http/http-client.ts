import { lookup as systemLookup } from 'node:dns/promises';
import { Readable } from 'node:stream';
import type { Dispatcher } from 'undici';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { VERSION } from '../version.ts';
import { HttpAnswer, unreachableHost } from './http-answer.ts';
import { proxyFor } from './proxy-for.ts';
import { expectPublicName, expectPublicUrl, type Lookup, lookupPublic } from './public-hosts.ts';

type Headers = Readonly<Record<string, string>>;

export interface HttpClientOptions {
  /**
   * Whether an administrator chose this URL. Others were named by a server, and must use HTTPS and have a public address:
   * otherwise that server could make this node read from its own network.
   */
  readonly trusts: (url: URL) => boolean;
  /** A request fails when the host neither sends nor receives anything for this long. */
  readonly stallMs: number;
  /** The certificates that trusted hosts are checked with, in PEM. Default: those of the system. */
  readonly ca?: string | undefined;
  /** Shown to trusted hosts that ask for one, in PEM. */
  readonly clientCertificate?: { readonly cert: string; readonly key: string } | undefined;
  /** For the proxy variables. Default: that of this process. */
  readonly env?: NodeJS.ProcessEnv;
  /** Resolves the names of hosts that are not trusted. Replaced in tests. */
  readonly lookup?: Lookup;
}

export interface HttpRequest {
  /** Default: GET. */
  readonly method?: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** With names in lower case. */
  readonly headers?: Headers;
  readonly body?: Uint8Array | AsyncIterable<Uint8Array>;
  /** Also ends the answer. */
  readonly signal: AbortSignal;
}

export interface FollowedRequest extends Omit<HttpRequest, 'method' | 'body'> {
  readonly method?: 'GET' | 'HEAD';
  /** Headers that only the origin of the first URL gets. */
  readonly credentials?: Headers;
  /** Headers that depend on the URL. They replace the others. */
  readonly headersFor?: (url: URL) => Headers;
  /** Throws if a redirect must not be followed. */
  readonly check?: (next: URL, from: URL) => void;
}

/** Firewalls refuse requests without the first two. Bodies are passed on as they are, because most have a checksum. */
const DEFAULT_HEADERS = { 'user-agent': `quorate/${VERSION}`, accept: '*/*', 'accept-encoding': 'identity' };
/** Some headers come from users. With these, a request could reach another site than the one that was checked. */
const CONNECTION_HEADERS = /^(?:host|connection|keep-alive|proxy-.*|te|transfer-encoding|upgrade|expect)$/i;
const IDLE_CONNECTION_MAX_MS = 30_000;
const REDIRECTS_MAX = 10;
const RESENDS_MAX = 2;
/** The library notices the progress of an upload only between writes, so no write may be larger. */
const WRITE_BYTES_MAX = 64 * 1024;

/** Sends all requests to other systems, directly or through the proxy that the environment names. */
export class HttpClient {
  readonly #options: HttpClientOptions;
  readonly #lookup: Lookup;
  /** By trust and proxy, so that a connection is only used again under the rules by which it was made. */
  readonly #dispatchers = new Map<string, Promise<Dispatcher>>();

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
      const key = `${reach} ${proxy?.href}`;
      const dispatcher = await this.#dispatchers.getOrInsertComputed(key, () => this.#openDispatcher(reach, proxy));
      return new HttpAnswer(url, await exchange(dispatcher, url, request));
    } catch (cause) {
      throw cause instanceof Rejection ? cause : unreachableHost(url, cause, proxy);
    }
  }

  /**
   * Like `send`, and follows redirects.
   * @throws as `send` and `check`; Rejection `notFound` if the redirects do not end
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

  /** Most nodes never send a request, so they start without the library. */
  async #openDispatcher(reach: 'anywhere' | 'public', proxy: URL | null): Promise<Dispatcher> {
    const { Agent, Pool, ProxyAgent } = await import('undici');
    const { stallMs, ca, clientCertificate } = this.#options;
    const times = {
      connectTimeout: stallMs,
      headersTimeout: stallMs,
      bodyTimeout: stallMs,
      keepAliveMaxTimeout: IDLE_CONNECTION_MAX_MS,
    };
    // With HTTP/2, all downloads from a host would share the bandwidth and the failures of one connection.
    const common = { ...times, allowH2: false };
    const tls = reach === 'anywhere' ? { ...(ca !== undefined && { ca }), ...clientCertificate } : {};
    if (proxy === null) {
      return new Agent({ ...common, connect: reach === 'public' ? { lookup: lookupPublic(this.#lookup) } : tls });
    }
    return new ProxyAgent({
      ...common,
      uri: proxy.href,
      requestTls: tls,
      clientFactory: (origin, options) => new Pool(origin, { ...options, ...common }),
    });
  }
}

/** A URL that a server named. @throws Fault `peerUnreachable` */
export function resolveUrl(text: string, base: URL): URL {
  const url = URL.parse(text, base.href);
  if (url !== null && /^https?:$/.test(url.protocol)) return url;
  throw new Fault('peerUnreachable', `${base.host} returned a URL that is neither HTTP nor HTTPS`);
}

async function exchange(dispatcher: Dispatcher, url: URL, request: HttpRequest): Promise<Dispatcher.ResponseData> {
  const { method = 'GET', headers = {}, body = null, signal } = request;
  const given = Object.entries(headers).filter(([name]) => !CONNECTION_HEADERS.test(name));
  const isOneWrite = body === null || (body instanceof Uint8Array && body.length <= WRITE_BYTES_MAX);
  if (!isOneWrite && body instanceof Uint8Array) given.push(['content-length', String(body.length)]);
  for (let resends = 0; ; resends += 1) {
    try {
      return await dispatcher.request({
        origin: url.origin,
        path: url.pathname + url.search,
        method,
        headers: { ...DEFAULT_HEADERS, ...authorizationIn(url), ...Object.fromEntries(given) },
        body: isOneWrite ? body : Readable.from(writesOf(body), { objectMode: false }),
        signal,
      });
    } catch (error) {
      // The host may have closed an idle connection in the moment in which it was used again.
      const isRead = method === 'GET' || method === 'HEAD';
      if (!isRead || !isClosedConnection(error) || resends === RESENDS_MAX) throw error;
    }
  }
}

async function* writesOf(body: Uint8Array | AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  for await (const chunk of body instanceof Uint8Array ? [body] : body)
    for (let at = 0; at < chunk.length; at += WRITE_BYTES_MAX) yield chunk.subarray(at, at + WRITE_BYTES_MAX);
}

function authorizationIn({ username, password }: URL): Headers {
  if (username === '' && password === '') return {};
  return { authorization: `Basic ${Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64')}` };
}

function isClosedConnection(error: unknown): boolean {
  return error instanceof Error && 'code' in error && (error.code === 'ECONNRESET' || error.code === 'UND_ERR_SOCKET');
}
