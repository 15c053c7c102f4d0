import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { parseJson } from '../../../src/base/parse-json.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import type { HttpAnswer } from '../../platform/http/http-answer.ts';
import { HttpClient, resolveUrl } from '../../platform/http/http-client.ts';
import { createLru } from '../../platform/lru.ts';
import type { MirroredRegistry } from '../api/registry-mirror.ts';

export interface RegistryClientOptions {
  readonly registries: readonly MirroredRegistry[];
  readonly stallMs: number;
}

interface RegistryRequest {
  readonly method: 'GET' | 'HEAD';
  /** The path below the repository, such as `manifests/12` or `blobs/sha256:…`. */
  readonly path: string;
  readonly signal: AbortSignal;
}

const ACCEPTED = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
  '*/*;q=0.5',
].join(', ');
/**
 * The valid paths of a request. Names come from users, so they are checked to prevent path traversal at the registry.
 */
const PATH = /^(?:[a-z0-9]+(?:[._-]+[a-z0-9]+)*\/)+(?:manifests|blobs)\/[A-Za-z0-9_][A-Za-z0-9_.:-]*$/;

/**
 * Reads from the mirrored registries, without credentials. A registry may name further hosts for tokens and redirects.
 * Those hosts must be on the internet, unless they are mirrored too.
 */
export class RegistryClient {
  readonly #registries: ReadonlyMap<string, MirroredRegistry>;
  readonly #http: HttpClient;
  readonly #tokens: RegistryTokens;

  constructor({ clock }: Pick<RegistryTokensDependencies, 'clock'>, { registries, stallMs }: RegistryClientOptions) {
    const origins = new Set(registries.map(({ origin }) => origin));
    this.#registries = new Map(registries.map((registry) => [registry.name, registry]));
    this.#http = new HttpClient({ trusts: ({ origin }) => origins.has(origin), stallMs });
    this.#tokens = new RegistryTokens({ http: this.#http, clock });
  }

  /**
   * Returns the registry with this name, which must be mirrored.
   * @throws Rejection `notSupported`
   */
  expectMirrored(registry: string): MirroredRegistry {
    const known = this.#registries.get(registry);
    if (known !== undefined) return known;
    throw new Rejection('notSupported', `this node does not mirror ${registry}: see --mirror`);
  }

  /**
   * Returns an answer with the status 200.
   * @throws Rejection `notSupported`, `notFound`, `forbidden`; Fault `peerUnreachable`
   */
  async read(repository: MirroredRepository, { path, method, signal }: RegistryRequest): Promise<HttpAnswer> {
    const { registry } = repository;
    const { origin } = this.expectMirrored(registry);
    const full = `${repository.path}/${path}`;
    if (!PATH.test(full)) throw new Rejection('notFound', `${JSON.stringify(full)} is not a valid path at ${registry}`);
    // A proxy must not answer for a tag from its cache. Only digests have a colon.
    const headers = { accept: ACCEPTED, ...(!path.includes(':') && { 'cache-control': 'no-cache' }) };
    const send = (token: string | null): Promise<HttpAnswer> => {
      const credentials = token === null ? {} : { authorization: `Bearer ${token}` };
      return this.#http.follow(new URL(`/v2/${full}`, origin), { method, headers, credentials, signal });
    };
    const known = this.#tokens.find(repository);
    let answer = await send(known);
    // Some registries refuse an expired token without saying where to get another, so the request is repeated without a
    // token.
    if (known !== null && [400, 401, 403].includes(answer.status)) {
      answer.discard();
      this.#tokens.forget(repository);
      answer = await send(null);
    }
    if (answer.status === 401 && answer.url.origin === origin) {
      answer.discard();
      answer = await send(await this.#tokens.request(repository, answer, signal));
    }
    if (answer.status !== 200) throw toRegistryError(answer, `for ${full}`);
    return answer;
  }
}

interface RegistryTokensDependencies {
  readonly http: Pick<HttpClient, 'follow'>;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

const ANSWER_BYTES = 64 * 1024;
const TOKENS_MAX = 1000;
/** The specification's lifetime of a token that comes without one. */
const DEFAULT_LIFETIME_S = 60;
/** The fraction of its lifetime for which a token is used. The rest is left for a request to reach the registry. */
const USED_PART = 0.8;

/** A token is sent in a header, so it may contain only visible ASCII characters. */
const token = z.string().regex(/^[\x21-\x7e]+$/);
const granted = z.object({
  token: token.optional().catch(undefined),
  access_token: token.optional().catch(undefined),
  expires_in: z.number().positive().catch(DEFAULT_LIFETIME_S),
});

/** Anonymous tokens for repositories (https://distribution.github.io/distribution/spec/auth/token/). */
class RegistryTokens {
  readonly #dependencies: RegistryTokensDependencies;
  readonly #tokens = createLru<string, { readonly token: string; readonly usedUntil: number }>(TOKENS_MAX);

  constructor(dependencies: RegistryTokensDependencies) {
    this.#dependencies = dependencies;
  }

  /** Returns the cached token, or null if there is none or it is about to expire. */
  find(repository: MirroredRepository): string | null {
    const known = this.#tokens.get(tokenKey(repository));
    return known !== undefined && this.#dependencies.clock() < known.usedUntil ? known.token : null;
  }

  forget(repository: MirroredRepository): void {
    this.#tokens.delete(tokenKey(repository));
  }

  /**
   * Requests a token from the service that the challenge names, and caches it.
   * @param challenge an answer of the registry with the status 401
   * @throws as `toRegistryError`
   */
  async request(repository: MirroredRepository, challenge: HttpAnswer, signal: AbortSignal): Promise<string> {
    const { http, clock } = this.#dependencies;
    const requestedAt = clock();
    const url = tokenUrl(repository, challenge);
    const answer = await http.follow(url, { signal, headers: { accept: 'application/json' } });
    if (answer.status !== 200) throw toRegistryError(answer, 'instead of a token');
    const grant = grantIn(await answer.bytes(ANSWER_BYTES));
    const given = grant?.token ?? grant?.access_token;
    if (grant === null || given === undefined)
      throw new Fault('peerUnreachable', `${url.host} answered without a token`);
    const usedUntil = requestedAt + USED_PART * grant.expires_in * 1000;
    this.#tokens.set(tokenKey(repository), { token: given, usedUntil });
    return given;
  }
}

/**
 * Discards an answer and returns its error, which is Rejection `notFound` or `forbidden` unless the registry has
 * failed. Only a failure becomes Fault `peerUnreachable`, because callers then fall back to remembered tags.
 */
function toRegistryError(answer: HttpAnswer, subject: string): Error {
  answer.discard();
  const { status } = answer;
  const detail = `${answer.summary} ${subject}`;
  if (status === 404 || status === 410) return new Rejection('notFound', detail);
  // Registries also answer with 401 for content that does not exist.
  if (status >= 400 && !answer.isTemporaryFailure) return new Rejection('forbidden', detail);
  return new Fault('peerUnreachable', detail);
}

function tokenKey({ registry, path }: MirroredRepository): string {
  return `${registry}/${path}`;
}

function tokenUrl({ path }: MirroredRepository, { url: from, headers }: HttpAnswer): URL {
  const [, text = ''] = /(?:^|,\s*)Bearer\s+(.*)$/i.exec(headers['www-authenticate'] ?? '') ?? [];
  const fields = new Map<string, string>();
  for (const [, name = '', quoted, plain = ''] of text.matchAll(/\b([a-z_]+)=(?:"([^"]*)"|([^\s,]*))/gi)) {
    // A later field with the same name belongs to another challenge.
    fields.getOrInsert(name.toLowerCase(), quoted ?? plain);
  }
  const realm = fields.get('realm');
  if (realm === undefined) throw new Rejection('forbidden', `${from.host} requires credentials`);
  const url = resolveUrl(realm, from);
  const service = fields.get('service');
  if (service !== undefined) url.searchParams.set('service', service);
  url.searchParams.set('scope', fields.get('scope') ?? `repository:${path}:pull`);
  return url;
}

function grantIn(bytes: Buffer): z.output<typeof granted> | null {
  try {
    return granted.parse(parseJson(bytes.toString()));
  } catch {
    // The caller reports a malformed answer as one without a token.
    return null;
  }
}
