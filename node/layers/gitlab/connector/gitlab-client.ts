import { type IncomingHttpHeaders, request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { GitlabConnection } from '../../../../src/gitlab/connection.ts';

export interface GitlabAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface GitlabRequest {
  readonly method: 'POST' | 'PUT' | 'PATCH';
  /** After `/api/v4/`. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
  readonly signal: AbortSignal;
  /** Of the answer. */
  readonly maxBytes?: number;
}

/** Of a whole request, however slowly the server works. */
const REQUEST_MAX_MS = 2 * 60_000;
const UPLOAD_MAX_MS = 60 * 60_000;
const ANSWER_MAX_BYTES = 512 * 1024;
/** The longest pause that a server can ask for. */
const RETRY_AFTER_MAX_MS = 5 * 60_000;

/** A request to a server failed, and may succeed later. */
export class GitlabUnavailable extends Error {
  /** The delay that the server requested before a retry. */
  readonly pauseMs: number;

  constructor(message: string, pauseMs = 0, options?: ErrorOptions) {
    super(message, options);
    this.pauseMs = pauseMs;
  }
}

export function gitlabUrl({ url }: Pick<GitlabConnection, 'url'>, path: string): URL {
  return new URL(`${url.replace(/\/+$/, '')}/api/v4/${path}`);
}

/** Sends requests to a GitLab server. Redirects are not followed, because these requests have tokens. */
export class GitlabClient {
  readonly #server: Pick<GitlabConnection, 'url' | 'ca'>;
  readonly #stallMs: number;

  /** @param stallMs a request fails when the server neither sends nor receives anything for this long */
  constructor(server: Pick<GitlabConnection, 'url' | 'ca'>, stallMs: number) {
    this.#server = server;
    this.#stallMs = stallMs;
  }

  async sendJson(request: Omit<GitlabRequest, 'body'>, content: object): Promise<GitlabAnswer> {
    const headers = { ...request.headers, 'content-type': 'application/json', accept: 'application/json' };
    return await this.send({ ...request, headers, body: Buffer.from(JSON.stringify(content)) });
  }

  /** @throws GitlabUnavailable when it does not answer, or asks to try again later */
  async send({
    method,
    path,
    headers = {},
    body,
    signal,
    maxBytes = ANSWER_MAX_BYTES,
  }: GitlabRequest): Promise<GitlabAnswer> {
    const url = gitlabUrl(this.#server, path);
    try {
      const answer = await this.#exchange(url, { method, headers, body, signal, maxBytes });
      const { status } = answer;
      // Only something in front of the server redirects, such as a page for its maintenance.
      const isRedirect = status >= 300 && status < 400;
      if (status !== 429 && status < 500 && !isRedirect) return answer;
      throw new GitlabUnavailable(`${url.host} answered with ${status}`, pauseOf(answer.headers));
    } catch (cause) {
      if (cause instanceof GitlabUnavailable || signal.aborted) throw cause;
      throw new GitlabUnavailable(`${url.host} does not answer: ${(cause as Error).message}`, 0, { cause });
    }
  }

  async #exchange(
    url: URL,
    { method, headers, body, signal, maxBytes }: Required<Omit<GitlabRequest, 'path'>>,
  ): Promise<GitlabAnswer> {
    const { ca } = this.#server;
    const isWhole = body instanceof Uint8Array;
    const options = {
      method,
      signal: AbortSignal.any([signal, AbortSignal.timeout(isWhole ? REQUEST_MAX_MS : UPLOAD_MAX_MS)]),
      timeout: this.#stallMs,
      headers: isWhole ? { ...headers, 'content-length': String(body.length) } : headers,
      ...(ca !== undefined && { ca }),
    };
    const { promise, resolve, reject } = Promise.withResolvers<GitlabAnswer>();
    const request = (url.protocol === 'http:' ? requestHttp : requestHttps)(url, options, (response) => {
      const chunks: Buffer[] = [];
      let size = 0;
      response.on('data', (chunk: Buffer) => {
        size += chunk.length;
        if (size > maxBytes) response.destroy(new Error('its answer is too long'));
        else chunks.push(chunk);
      });
      response.on('error', reject);
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks) }),
      );
    });
    request.on('timeout', () => request.destroy(new Error(`nothing happened for ${this.#stallMs} ms`)));
    request.on('error', reject);
    if (isWhole) request.end(body);
    // A server may refuse a long body before it has read all of it. Then its answer counts.
    else pipeline(Readable.from(body, { objectMode: false }), request).catch(reject);
    return await promise;
  }
}

function pauseOf({ 'retry-after': wanted }: IncomingHttpHeaders): number {
  const seconds = Number(wanted);
  return Number.isFinite(seconds) && seconds > 0 ? Math.min(seconds * 1000, RETRY_AFTER_MAX_MS) : 0;
}
