import { errorMessage } from '../../../src/base/errors.ts';
import type { GitlabConnection } from '../rules/connection.ts';
import type { HttpAnswer } from '../../../node/platform/http/http-answer.ts';
import { HttpClient } from '../../../node/platform/http/http-client.ts';
import { isBucketFault } from '../../../node/platform/object-storage/await-bucket.ts';

export interface GitlabAnswer {
  readonly status: number;
  readonly headers: HttpAnswer['headers'];
  readonly body: Buffer;
}

export interface GitlabRequest {
  readonly method: 'POST' | 'PUT' | 'PATCH';
  /** The path after `/api/v4/`. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
  readonly signal: AbortSignal;
  /** The limit on the size of the answer. */
  readonly maxBytes?: number;
}

/** The longest time that a whole request may take, however slowly the server works. */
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

/**
 * Returns an HTTP client that trusts only the origin of a GitLab server.
 * @param stallMs A request fails when the server neither sends nor receives anything for this long.
 */
export function httpClientFor({ url, ca }: Pick<GitlabConnection, 'url' | 'ca'>, stallMs: number): HttpClient {
  const { origin } = new URL(url);
  return new HttpClient({ trusts: (other) => other.origin === origin, stallMs, ca });
}

/** Sends requests to a GitLab server. Redirects are not followed, because these requests have tokens. */
export class GitlabClient {
  readonly #server: Pick<GitlabConnection, 'url' | 'ca'>;
  readonly #http: HttpClient;

  constructor(server: Pick<GitlabConnection, 'url' | 'ca'>, stallMs: number) {
    this.#server = server;
    this.#http = httpClientFor(server, stallMs);
  }

  async sendJson(request: Omit<GitlabRequest, 'body'>, content: object): Promise<GitlabAnswer> {
    const headers = { ...request.headers, 'content-type': 'application/json', accept: 'application/json' };
    return await this.send({ ...request, headers, body: Buffer.from(JSON.stringify(content)) });
  }

  /**
   * Sends a request and reads its whole answer.
   * @throws GitlabUnavailable if the server does not answer, or asks to try again later.
   */
  async send({
    method,
    path,
    headers = {},
    body,
    signal,
    maxBytes = ANSWER_MAX_BYTES,
  }: GitlabRequest): Promise<GitlabAnswer> {
    const url = gitlabUrl(this.#server, path);
    const timeout = AbortSignal.timeout(body instanceof Uint8Array ? REQUEST_MAX_MS : UPLOAD_MAX_MS);
    try {
      const answer = await this.#http.send(url, { method, headers, body, signal: AbortSignal.any([signal, timeout]) });
      // A redirect comes from a proxy, for example to a maintenance page, so it counts as a temporary failure.
      if (answer.isTemporaryFailure || answer.isRedirect) throw unavailableAfter(answer);
      return { status: answer.status, headers: answer.headers, body: await answer.bytes(maxBytes) };
    } catch (cause) {
      if (cause instanceof GitlabUnavailable || signal.aborted) throw cause;
      // The body is streamed from blobs. A failure of the cluster's bucket must not be blamed on the GitLab server.
      if (cause instanceof Error && isBucketFault(cause.cause)) throw cause.cause;
      throw new GitlabUnavailable(errorMessage(cause), 0, { cause });
    }
  }
}

/** Discards the answer, and returns an error with the pause that it asks for. */
export function unavailableAfter(answer: HttpAnswer): GitlabUnavailable {
  answer.discard();
  return new GitlabUnavailable(answer.summary, Math.min(answer.retryAfterMs, RETRY_AFTER_MAX_MS));
}
