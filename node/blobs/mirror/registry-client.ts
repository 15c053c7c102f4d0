import { Rejection } from '../../../src/base/errors.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import type { HttpAnswer } from '../../platform/http/http-answer.ts';
import { HttpClient } from '../../platform/http/http-client.ts';
import type { MirroredRegistry } from '../api/registry-mirror.ts';
import { refusalOf, RegistryTokens, type RegistryTokensDependencies } from './registry-tokens.ts';

export interface RegistryClientOptions {
  readonly registries: readonly MirroredRegistry[];
  readonly stallMs: number;
}

interface Wanted {
  readonly method: 'GET' | 'HEAD';
  /** Below the repository: `manifests/12`, `blobs/sha256:…`. */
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
/** Names come from users, and must not lead to other paths of the registry. */
const PATH = /^(?:[a-z0-9]+(?:[._-]+[a-z0-9]+)*\/)+(?:manifests|blobs)\/[A-Za-z0-9_][A-Za-z0-9_.:-]*$/;

/**
 * Reads from other registries, without credentials. Only those that are mirrored are used. They name further hosts, for
 * tokens and for redirects: these must be on the internet, unless they are mirrored too.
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

  /** @throws Rejection `notSupported` */
  expectMirrored(registry: string): MirroredRegistry {
    const known = this.#registries.get(registry);
    if (known !== undefined) return known;
    throw new Rejection('notSupported', `this node does not mirror ${registry}: see --mirror`);
  }

  /**
   * Returns an answer with the status 200.
   * @throws Rejection `notSupported`, `notFound`, `forbidden`; Fault `peerUnreachable`
   */
  async read(repository: MirroredRepository, { path, method, signal }: Wanted): Promise<HttpAnswer> {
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
    // Some registries refuse a token that ended early without saying where to get another.
    if (known !== null && [400, 401, 403].includes(answer.status)) {
      answer.discard();
      this.#tokens.forget(repository);
      answer = await send(null);
    }
    if (answer.status === 401 && answer.url.origin === origin) {
      answer.discard();
      answer = await send(await this.#tokens.request(repository, answer, signal));
    }
    if (answer.status !== 200) throw refusalOf(answer, `for ${full}`);
    return answer;
  }
}
