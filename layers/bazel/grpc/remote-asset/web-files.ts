import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { harmlessAddress } from '../../rules/harmless-text.ts';
import type { HttpAnswer } from '../../../../node/platform/http/http-answer.ts';
import { HttpClient } from '../../../../node/platform/http/http-client.ts';
import { GRPC_LIMITS } from '../../../../node/server/grpc/index.ts';

export interface WebFileRequest {
  readonly uri: string;
  /** The request headers, with their names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
}

/** The files for which Bazel does not ask for a content encoding. */
const COMPRESSED_FILE = /\.(?:bz2|gz|jar|tgz|war|xz|zip)$/i;
/** The files whose gzip encoding Bazel does not undo, because some servers report their compression as an encoding. */
const GZIP_FILE = /\.t?gz$/i;
/**
 * The headers that only select what a site sends. Any other may contain credentials, and goes only to the first origin.
 */
const PUBLIC_HEADER = /^(?:accept|accept-(?:charset|encoding|language)|range|user-agent)$/;

/** Downloads files from the hosts that an administrator has allowed, with the same result as Bazel's own downloader. */
export class WebFiles {
  readonly #hosts: readonly string[];
  readonly #http: HttpClient;

  /** @param hosts host names or NAME:PORT; `*.example.com` matches all subdomains */
  constructor(hosts: readonly string[]) {
    this.#hosts = hosts;
    this.#http = new HttpClient({ trusts: (url) => this.#allows(url), stallMs: GRPC_LIMITS.fetchStallMs });
  }

  /**
   * Downloads a file and passes its bytes to `store`, which throws Rejection `hashMismatch` if they are not the
   * expected ones.
   * @throws Rejection `forbidden`, `invalidRequest`, `notFound`; Fault `peerUnreachable`; the errors of `store`
   */
  async fetch<Result>(
    request: WebFileRequest,
    store: (bytes: AsyncIterable<Uint8Array>) => Promise<Result>,
  ): Promise<Result> {
    const url = urlOf(request.uri);
    // Aborting at the end also closes an answer that was not read, for example because the disk is full.
    const ended = new AbortController();
    const signal = AbortSignal.any([request.signal, ended.signal]);
    try {
      const answer = await this.#get(url, { ...request, signal });
      const bytes = answer.body(GRPC_LIMITS.blobBytes);
      if (!isEncoded(answer, url)) return await store(bytes);
      return await store(gunzip(bytes)).catch(async (error: unknown) => {
        if (!(error instanceof Rejection) || error.code !== 'hashMismatch') throw error;
        // Bazel also keeps the compression if the `type` of a rule is `tar.gz`, which requests do not reveal. So the
        // file is downloaded again, and stored without decompression.
        return await store((await this.#get(url, { ...request, signal })).body(GRPC_LIMITS.blobBytes));
      });
    } finally {
      ended.abort();
    }
  }

  /**
   * Requests a file and follows redirects. Every redirect target must be allowed too, so that no site can redirect into
   * the network of this node.
   */
  async #get(first: URL, { headers, signal }: WebFileRequest): Promise<HttpAnswer> {
    this.#expectAllowed(first);
    const accepted = headers['accept-encoding'] ?? 'gzip';
    const answer = await this.#http.follow(first, {
      headers: Object.fromEntries(Object.entries(headers).filter(([name]) => PUBLIC_HEADER.test(name))),
      credentials: headers,
      headersFor: (url) => ({ 'accept-encoding': anyMatches(COMPRESSED_FILE, first, url) ? 'identity' : accepted }),
      check: (next) => this.#expectAllowed(next),
      signal,
    });
    if (answer.status === 200 || answer.status === 206) return answer;
    answer.discard();
    if (answer.isTemporaryFailure) throw new Fault('peerUnreachable', answer.summary);
    throw new Rejection([401, 403, 407].includes(answer.status) ? 'forbidden' : 'notFound', answer.summary);
  }

  #expectAllowed(url: URL): void {
    if (this.#allows(url)) return;
    throw new Rejection('forbidden', `fetching from ${url.host} is not allowed: see --allow-fetch`, { field: 'uris' });
  }

  #allows({ host, hostname }: URL): boolean {
    return this.#hosts.some((allowed) => {
      const name = allowed.toLowerCase();
      if (name.startsWith('*.')) return hostname.endsWith(name.slice(1)) || host.endsWith(name.slice(1));
      return name === hostname || name === host;
    });
  }
}

function urlOf(uri: string): URL {
  const url = URL.parse(uri);
  if (url !== null && /^https?:$/.test(url.protocol)) return url;
  // Bazel prints the message, and the URL may contain a password.
  const shown = JSON.stringify(harmlessAddress(uri));
  throw new Rejection('invalidRequest', `${shown} is not an HTTP or HTTPS URL`, { field: 'uris' });
}

/** Returns whether the content encoding of an answer must be undone. Like Bazel, this recognizes only gzip. */
function isEncoded({ headers, url }: HttpAnswer, first: URL): boolean {
  return /^(?:x-)?gzip$/.test(headers['content-encoding'] ?? '') && !anyMatches(GZIP_FILE, first, url);
}

function anyMatches(path: RegExp, ...urls: readonly URL[]): boolean {
  return urls.some(({ pathname }) => path.test(pathname));
}

/** @throws Rejection `hashMismatch` if the bytes are not compressed with gzip; the faults of the source */
async function* gunzip(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  try {
    yield* pipeline(Readable.from(source), createGunzip(), () => {}) as AsyncIterable<Buffer>;
  } catch (error) {
    throw error instanceof Fault ? error : new Rejection('hashMismatch', 'the file is not compressed with gzip');
  }
}
