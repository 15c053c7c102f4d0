import type { HttpAnswer } from '../../../node/platform/http/http-answer.ts';
import { HttpClient } from '../../../node/platform/http/http-client.ts';
import type { HttpRequest } from '../../../node/platform/http/http-transport.ts';
import { errorMessage } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';

/** How long a host may be silent. A forge can take that long to pack a large repository. */
const STALL_MS = 60_000;
/** How long a call may take in all. */
const CALL_MS = 20_000;
/** The longest pause that a host can ask for. */
const PAUSE_MAX_MS = 60 * 60_000;

/** A request to a forge or a chat service has failed. The message contains no token, and of a URL only the host. */
export class OutsideFailure extends Error {
  /** The status of the answer, or null if there was none. */
  readonly status: number | null;
  /** The pause that the host has asked for. */
  readonly pauseMs: number;

  constructor(message: string, status: number | null = null, pauseMs = 0) {
    super(message);
    this.status = status;
    this.pauseMs = pauseMs;
  }

  /** Whether the request is known to have had no effect. */
  get hadNoEffect(): boolean {
    return this.status !== null && this.status < 500;
  }
}

/** An answer has more than `forgeAnswerBytes`. */
export class AnswerTooLarge extends OutsideFailure {}

/** Sends requests to hosts that an administrator has allowed. No redirect is followed, so no other host is contacted. */
export class OutsideRequests {
  readonly #http: HttpClient;

  constructor(urls: readonly string[], ca?: string) {
    const origins = new Set(urls.map((url) => new URL(url).origin));
    this.#http = new HttpClient({ trusts: ({ origin }) => origins.has(origin), stallMs: STALL_MS, ca });
  }

  /**
   * Sends a request, and returns the body of its answer.
   * @throws OutsideFailure unless the answer is a success
   */
  async call(url: URL, request: HttpRequest): Promise<Buffer> {
    const answer = await this.open(url, {
      ...request,
      signal: AbortSignal.any([request.signal, AbortSignal.timeout(CALL_MS)]),
    });
    if (answer.status < 200 || answer.status >= 300) throw failureOf(answer);
    return await readBody(answer).catch(throwOutsideFailure);
  }

  /**
   * Returns the answer whatever its status. The caller must read or discard it.
   * @throws OutsideFailure
   */
  open(url: URL, request: HttpRequest): Promise<HttpAnswer> {
    return this.#http.send(url, request).catch(throwOutsideFailure);
  }
}

/** Discards an answer that is no success, and returns its error. */
export function failureOf(answer: HttpAnswer): OutsideFailure {
  answer.discard();
  const { status, headers, summary } = answer;
  // GitHub says in these headers when an exhausted rate limit begins again.
  const resetMs =
    headers['x-ratelimit-remaining'] === '0' ? Number(headers['x-ratelimit-reset']) * 1000 - Date.now() : 0;
  const pauseMs = Math.min(Math.max(answer.retryAfterMs, resetMs || 0), PAUSE_MAX_MS);
  return new OutsideFailure(
    answer.isRedirect ? `${summary}, and members follow no redirect` : summary,
    status,
    pauseMs,
  );
}

async function readBody(answer: HttpAnswer): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  let size = 0;
  for await (const piece of answer.body(Infinity)) {
    size += piece.length;
    if (size > LIMITS.forgeAnswerBytes)
      throw new AnswerTooLarge(`an answer has more than ${LIMITS.forgeAnswerBytes} bytes (forgeAnswerBytes)`);
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}

function throwOutsideFailure(error: unknown): never {
  throw error instanceof OutsideFailure ? error : new OutsideFailure(errorMessage(error));
}
