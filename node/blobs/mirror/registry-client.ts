import type { IncomingMessage } from 'node:http';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import { parseJson } from '../../../src/base/parse-json.ts';
import { createLru } from '../../platform/lru.ts';
import { concat } from '../bytes/blob-bytes.ts';
import { singleChunk } from '../../platform/streams/single-chunk.ts';
import type { MirroredRegistry } from '../api/registry-mirror.ts';
import { bodyOf, discard, sendRequest, type WebRequest } from './web-request.ts';

export interface RegistryClientOptions {
  readonly registries: readonly MirroredRegistry[];
  readonly stallMs: number;
}

export interface RegistryAnswer {
  readonly headers: IncomingMessage['headers'];
  /** Must be read, except after HEAD. */
  readonly body: AsyncIterable<Uint8Array>;
}

type Wanted = Pick<WebRequest, 'method' | 'signal'> & {
  /** Below the repository: `manifests/12`, `blobs/sha256:…`. */
  readonly path: string;
  readonly maxBytes: number;
};

const ACCEPTED = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
  '*/*;q=0.5',
].join(', ');
/** Names come from users, and must not lead to other paths of the registry. */
const PATH = /^(?:[a-z0-9]+(?:[._-]+[a-z0-9]+)*\/)+(?:manifests|blobs)\/[A-Za-z0-9_][A-Za-z0-9_.:-]*$/;
const REDIRECTS_MAX = 5;
const TOKEN_BYTES = 64 * 1024;
const TOKENS_MAX = 1000;

/**
 * Reads from other registries, without credentials. Only those that are mirrored are used. They name further hosts, for
 * tokens and for redirects: these must be on the internet, unless they are mirrored too. Otherwise a registry could make
 * this node read from its own network.
 */
export class RegistryClient {
  readonly #registries: ReadonlyMap<string, MirroredRegistry>;
  readonly #origins: ReadonlySet<string>;
  readonly #stallMs: number;
  /** The last token for each repository, which is used until the registry refuses it. */
  readonly #tokens = createLru<string, string>(TOKENS_MAX);

  constructor({ registries, stallMs }: RegistryClientOptions) {
    this.#registries = new Map(registries.map((registry) => [registry.name, registry]));
    this.#origins = new Set(registries.map(({ origin }) => origin));
    this.#stallMs = stallMs;
  }

  /** @throws Rejection `notSupported` */
  expectMirrored(registry: string): MirroredRegistry {
    const known = this.#registries.get(registry);
    if (known !== undefined) return known;
    throw new Rejection('notSupported', `this node does not mirror ${registry}: see --mirror`);
  }

  /** @throws Rejection `notSupported`, `notFound`, `forbidden`; Fault `peerUnreachable` */
  async read(repository: MirroredRepository, { path, maxBytes, ...request }: Wanted): Promise<RegistryAnswer> {
    const { registry } = repository;
    const { origin } = this.expectMirrored(registry);
    const full = `${repository.path}/${path}`;
    if (!PATH.test(full)) throw new Rejection('notFound', `${JSON.stringify(full)} is not a valid path at ${registry}`);
    const url = new URL(`/v2/${full}`, origin);
    const key = `${registry}/${repository.path}`;
    let { answer, from } = await this.#follow(url, request, this.#tokens.get(key));
    if (answer.statusCode === 401 && from.origin === url.origin) {
      discard(answer);
      const token = await this.#fetchToken(from, answer.headers['www-authenticate'] ?? '', request.signal);
      this.#tokens.set(key, token);
      ({ answer, from } = await this.#follow(url, request, token));
    }
    const { statusCode: code = 0, headers } = answer;
    if (code === 200 && request.method === 'GET') return { headers, body: bodyOf(answer, from, maxBytes) };
    discard(answer);
    if (code === 200) return { headers, body: singleChunk(new Uint8Array()) };
    throw refusalOf(code, `${registry} answered with ${code} for ${full}`);
  }

  async #follow(url: URL, request: Omit<Wanted, 'path' | 'maxBytes'>, token: string | undefined): Promise<Followed> {
    let from = url;
    for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects += 1) {
      const authorization =
        token === undefined || from.origin !== url.origin ? {} : { authorization: `Bearer ${token}` };
      const answer = await this.#send(from, { ...request, headers: { accept: ACCEPTED, ...authorization } });
      const { statusCode: code = 0, headers } = answer;
      if (code < 300 || code >= 400 || headers.location === undefined) return { answer, from };
      discard(answer);
      from = parseUrl(headers.location, from);
    }
    throw new Fault('peerUnreachable', `${url.host} redirected more than ${REDIRECTS_MAX} times`);
  }

  /** Requests an anonymous token (https://distribution.github.io/distribution/spec/auth/token/). */
  async #fetchToken(from: URL, challenge: string, signal: AbortSignal): Promise<string> {
    const [, fields = ''] = /(?:^|,\s*)Bearer\s+(.*)$/i.exec(challenge) ?? [];
    const { realm, ...query } = Object.fromEntries(
      fields.matchAll(/([a-z_]+)="([^"]*)"/gi).map(([, name = '', value = '']) => [name.toLowerCase(), value]),
    );
    if (realm === undefined) throw new Rejection('forbidden', `${from.host} requires credentials`);
    const url = parseUrl(realm, from);
    for (const name of ['service', 'scope']) if (query[name] !== undefined) url.searchParams.set(name, query[name]);
    const answer = await this.#send(url, { method: 'GET', signal, headers: { accept: 'application/json' } });
    if (answer.statusCode !== 200) {
      discard(answer);
      throw refusalOf(answer.statusCode ?? 0, `${url.host} answered with ${answer.statusCode} instead of a token`);
    }
    const text = new TextDecoder().decode(await concat(bodyOf(answer, url, TOKEN_BYTES)));
    const token = tokenIn(text);
    if (token === null) throw new Fault('peerUnreachable', `${url.host} answered without a token`);
    return token;
  }

  #send(url: URL, request: Pick<WebRequest, 'method' | 'signal' | 'headers'>): Promise<IncomingMessage> {
    const reach = this.#origins.has(url.origin) ? 'anywhere' : 'public';
    return sendRequest(url, { ...request, reach, stallMs: this.#stallMs });
  }
}

interface Followed {
  readonly answer: IncomingMessage;
  /** Where it is from after all redirects. */
  readonly from: URL;
}

function parseUrl(text: string, base: URL): URL {
  const url = URL.parse(text, base.href);
  if (url !== null && /^https?:$/.test(url.protocol)) return url;
  throw new Fault('peerUnreachable', `${base.host} returned a URL that is neither HTTP nor HTTPS`);
}

function tokenIn(text: string): string | null {
  try {
    const json = parseJson(text) as Readonly<Record<string, unknown>> | null;
    const token = json?.['token'] ?? json?.['access_token'];
    // It is sent in a header.
    return typeof token === 'string' && /^[\x21-\x7e]+$/.test(token) ? token : null;
  } catch {
    return null;
  }
}

/** Registries answer with 401 also for what does not exist. */
function refusalOf(code: number, detail: string): Error {
  if (code === 401 || code === 403) return new Rejection('forbidden', detail);
  if (code === 404 || code === 410) return new Rejection('notFound', detail);
  return new Fault('peerUnreachable', detail);
}
