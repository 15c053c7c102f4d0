import type { Problem } from '../../api/views/views.ts';
import { sleep } from '../../async/sleep.ts';
import { backoffMs, withJitter } from '../../base/backoff.ts';
import { unreachable } from '../../base/errors.ts';
import {
  ApiError,
  type FailedAddress,
  describeProxyAnswer,
  isMisrouted,
  isQuorumLoss,
  OutcomeUnknownError,
  ProtocolError,
  UnreachableError,
} from './client-error.ts';
import { failureOf, type NetworkFailure, TIMED_OUT } from './network-failure.ts';
import type { FetchedResponse } from './read-body.ts';
import { watchForStall } from './stall-watch.ts';

/** What the client uses of `fetch`. */
export type Fetch = (url: string, init: FetchInit) => Promise<FetchedResponse>;

export interface FetchInit {
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly signal: AbortSignal;
  readonly redirect: 'error' | 'manual';
  readonly body?: RequestBody;
  readonly duplex?: 'half';
}

export interface ClientTransportOptions {
  /** The addresses of one or more nodes, as `https://HOST:PORT` or `http://HOST:PORT`, which are tried in turn. */
  readonly urls: readonly string[];
  /** The token that authenticates the requests. */
  readonly token?: string | null;
  /** Replaces the global `fetch`, for tests and for other runtimes. */
  readonly fetch?: Fetch;
  /** How long a node may take until its answer begins, in addition to what the request asks it to wait. */
  readonly answerTimeoutMs?: number;
  /** How long a request is repeated while nodes answer that they cannot serve it now. */
  readonly busyMs?: number;
  /** How long unreachable addresses are tried again, after each was tried once. */
  readonly unreachableMs?: number;
  /** Called the first time that a stream or wait has to wait for a quorum. */
  readonly onQuorumWait?: () => void;
}

export type RequestBody = NonNullable<RequestInit['body']>;

export interface ApiRequest {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE';
  /** The path with the query, from the root of the API. It is read again for each try. */
  readonly path: string;
  /**
   * Creates the body for each try, because a stream can be read only once. Calling `progressed` restarts the timeout.
   */
  readonly body?: (progressed: () => void) => RequestBody;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /**
   * When the request may be sent again. `always`: it is safe to repeat. `unsent`: only if no node can have received it.
   */
  readonly repeat: 'always' | 'unsent';
  /** How long the server was asked to wait; the time for the answer starts after it. */
  readonly waitsMs?: number;
  /** The time allowed for sending the body. It grows after each timeout, because the link may only be slow. */
  readonly sendsMs?: number;
  /** Overrides the transport's `unreachableMs`, for callers that continue after a restart. */
  readonly unreachableMs?: number;
  /** Overrides the transport's `busyMs`. */
  readonly busyMs?: number;
  /** Until this time of `performance.now`, the request is repeated while a member answers that it has no quorum. */
  readonly awaitsQuorumUntil?: number | undefined;
}

/**
 * The default timeouts. A node reports after 30 s that it found no leader. That error is more helpful than a timeout,
 * so `answerTimeoutMs` is longer.
 */
const DEFAULTS = { answerTimeoutMs: 40_000, busyMs: 15_000, unreachableMs: 2_000 } as const;
/**
 * The minimum number of tries, because behind a load balancer several tries may hang at the same dead member. It does
 * not apply if a node has answered that it is busy, or if the caller shortens `unreachableMs`.
 */
const TRIES_MIN = 5;
/**
 * The shortest timeout of a further try at an address that has timed out. It is short, so that a frozen node is
 * reported soon.
 */
const SHORT_TRY_MS = 1_500;
/** The factor by which `sendsMs` grows after each timeout. */
const SENDS_GROWTH = 4;
const FIRST_PAUSE_MS = 50;
const LAST_PAUSE_MS = 1_000;
/** The longest body of an error that is read. */
const PROBLEM_MAX_CHARACTERS = 64 * 1024;

/** Sends requests to the node that answered last, and to the next one while that is unreachable. */
export class Transport {
  readonly #urls: readonly string[];
  readonly #token: string | null;
  readonly #fetch: Fetch;
  readonly #options: Required<Pick<ClientTransportOptions, 'answerTimeoutMs' | 'busyMs' | 'unreachableMs'>>;
  #current = 0;
  #wasServed = false;
  #stalled = new AbortController();
  #onQuorumWait: (() => void) | undefined;

  /** @throws TypeError when there is no address or one is not a URL */
  constructor({ urls, token, fetch, onQuorumWait, answerTimeoutMs, busyMs, unreachableMs }: ClientTransportOptions) {
    if (urls.length === 0) throw new TypeError('a client needs the address of a node');
    this.#urls = urls.map(baseUrl);
    this.#token = token ?? null;
    this.#fetch = fetch ?? globalThis.fetch.bind(globalThis);
    this.#onQuorumWait = onQuorumWait;
    this.#options = {
      answerTimeoutMs: answerTimeoutMs ?? DEFAULTS.answerTimeoutMs,
      busyMs: busyMs ?? DEFAULTS.busyMs,
      unreachableMs: unreachableMs ?? DEFAULTS.unreachableMs,
    };
  }

  /** The URL at which the next request starts, and the token, for callers that open a WebSocket themselves. */
  get address(): { readonly url: string; readonly token: string | null } {
    return { url: this.#urls[this.#current] ?? '', token: this.#token };
  }

  /**
   * The `awaitsQuorumUntil` of a followed stream. Such a stream waits for a quorum indefinitely, but only once the
   * cluster has served this client. Before that it fails like other requests.
   */
  get followsUntil(): number | undefined {
    return this.#wasServed ? Infinity : undefined;
  }

  /** Aborts the next time that a request is stalled. That request may be waiting for a connection of a limited pool. */
  get nextStall(): AbortSignal {
    return this.#stalled.signal;
  }

  /**
   * Sends a request, and returns what `read` makes of the first answer with status 2xx. A connection that breaks while
   * `read` runs counts as lost.
   * @throws ApiError, UnreachableError, OutcomeUnknownError, ProtocolError, or the signal's reason
   */
  async send<Value>(request: ApiRequest, read: (response: FetchedResponse) => Promise<Value> | Value): Promise<Value> {
    const failed = new Map<string, FailedAddress>();
    const { unreachableMs = this.#options.unreachableMs, busyMs = this.#options.busyMs, awaitsQuorumUntil } = request;
    const timeouts = new Map<string, number>();
    let givesUpAt: number | undefined;
    let busy: ApiError | null = null;
    let outage: { readonly error: ApiError; readonly tries: number; readonly until: number } | null = null;
    // Each request keeps its own position in the list, so that failures of concurrent requests do not make it skip an
    // address.
    const first = this.#current;
    for (let tries = 1; ; tries += 1) {
      const position = (first + tries - 1) % this.#urls.length;
      const url = this.#urls[position] ?? '';
      const missed = timeouts.get(url) ?? 0;
      const result = await this.#try(url, request, read, this.#timeFor(request, missed, givesUpAt));
      if (result.kind === 'answered') {
        if (tries > 1) this.#current = position;
        this.#wasServed = true;
        return result.value;
      }
      this.leave(url);
      timeouts.set(url, result.kind === 'lost' && result.reason === TIMED_OUT ? missed + 1 : 0);
      // The time for retries begins at the first failure, because a proxy may cut a request after any time.
      givesUpAt ??= performance.now() + unreachableMs;
      if (request.repeat !== 'always') refuseRepetition(result, url);
      if (result.kind === 'busy' && awaitsQuorumUntil !== undefined && isQuorumLoss(result.error)) {
        outage = { error: result.error, tries, until: awaitsQuorumUntil };
        givesUpAt = performance.now() + unreachableMs;
      } else if (result.kind === 'busy') {
        // The time for retries begins at the first refusal, because an upload may be refused only at its end.
        if (busy === null) givesUpAt = Math.max(givesUpAt, performance.now() + busyMs);
        busy = result.error;
      } else failed.set(url, failedAddress(url, result));
      if (tries < this.#urls.length) continue;
      // A member's report that it has no quorum counts until that member is tried again, however long the other
      // addresses take to fail.
      if (outage !== null && tries - outage.tries < this.#urls.length) {
        this.#onQuorumWait?.();
        this.#onQuorumWait = undefined;
        if (performance.now() >= outage.until) throw outage.error;
      } else if (performance.now() >= givesUpAt) {
        const isAnswered = busy !== null && busy.code !== 'badAnswer';
        if (isAnswered || tries >= TRIES_MIN || unreachableMs < DEFAULTS.unreachableMs)
          throw busy ?? new UnreachableError([...failed.values()]);
      }
      if (tries % this.#urls.length === 0) await sleepBeforeRetry(tries / this.#urls.length, request.signal);
    }
  }

  /**
   * Makes further requests start at another node.
   * @param url the address of a node that has failed, or the URL of its response
   */
  leave(url: string): void {
    if (`${url}/`.startsWith(`${this.address.url}/`)) this.#current = (this.#current + 1) % this.#urls.length;
  }

  /**
   * Returns the timeout of one try, in milliseconds.
   * @param timeouts how many times in a row this request has timed out at the address
   */
  #timeFor({ waitsMs = 0, sendsMs = 0 }: ApiRequest, timeouts: number, givesUpAt = Infinity): number {
    const leftMs = timeouts === 0 ? Infinity : Math.max(SHORT_TRY_MS, givesUpAt - performance.now());
    return waitsMs + sendsMs * SENDS_GROWTH ** timeouts + Math.min(leftMs, this.#options.answerTimeoutMs);
  }

  async #try<Value>(
    url: string,
    request: ApiRequest,
    read: (response: FetchedResponse) => Promise<Value> | Value,
    timeoutMs: number,
  ): Promise<Attempt<Value>> {
    request.signal?.throwIfAborted();
    const deadline = new AbortController();
    const expire = (): void => deadline.abort(new DOMException(TIMED_OUT, 'TimeoutError'));
    let timer = setTimeout(expire, timeoutMs);
    let isOver = false;
    const progressed = (): void => {
      clearTimeout(timer);
      if (!isOver) timer = setTimeout(expire, Math.max(timeoutMs, this.#options.answerTimeoutMs));
    };
    const signals = request.signal === undefined ? [deadline.signal] : [deadline.signal, request.signal];
    const endWatch = watchForStall((request.waitsMs ?? 0) + (request.sendsMs ?? 0), () => this.#reportStall());
    try {
      const body = request.body?.(progressed);
      const response = await this.#fetch(url + request.path, {
        method: request.method,
        headers: this.#headers(request),
        signal: AbortSignal.any(signals),
        // With `error`, the `fetch` of Node.js 20 and 22 ignores the signal after a garbage collection. With `manual`,
        // it keeps the whole body of the request in memory.
        redirect: body === undefined || typeof body === 'string' ? 'manual' : 'error',
        ...(body === undefined ? {} : { body, duplex: 'half' }),
      });
      endWatch();
      await refuseRedirect(response);
      if (timeoutMs < this.#options.answerTimeoutMs) progressed();
      if (response.ok && isPage(response) && request.headers?.['accept'] !== 'application/octet-stream') {
        await response.body?.getReader().cancel();
        throw new ProtocolError(describeProxyAnswer(new URL(url).host, response.status));
      }
      if (response.ok) return { kind: 'answered', value: await read(response) };
      const error = new ApiError(await readProblem(response, request.method, url), url);
      if (error.retryable || (this.#wasServed && isMisrouted(error))) return { kind: 'busy', error };
      throw error;
    } catch (error) {
      request.signal?.throwIfAborted();
      if (error instanceof ApiError || error instanceof ProtocolError) throw error;
      return failureOf(error);
    } finally {
      isOver = true;
      clearTimeout(timer);
      endWatch();
    }
  }

  #reportStall(): void {
    this.#stalled.abort();
    this.#stalled = new AbortController();
  }

  #headers(request: ApiRequest): Record<string, string> {
    return {
      accept: 'application/json',
      ...(this.#token === null ? {} : { authorization: `Bearer ${this.#token}` }),
      ...request.headers,
    };
  }
}

type Unanswered = { readonly kind: 'busy'; readonly error: ApiError } | NetworkFailure;
type Attempt<Value> = { readonly kind: 'answered'; readonly value: Value } | Unanswered;

/**
 * Checks that a request that is not safe to repeat has had no effect.
 * @throws OutcomeUnknownError or ApiError unless that is certain
 */
function refuseRepetition(result: Unanswered, url: string): void {
  switch (result.kind) {
    case 'busy':
      if (isQuorumLoss(result.error)) return;
      throw result.error;
    case 'lost':
      throw new OutcomeUnknownError(url, result.reason, { cause: result.cause });
    case 'unsent':
      return;
    default:
      unreachable(result);
  }
}

/**
 * Normalises the address of a node. `HOST:PORT` means `http://HOST:PORT`.
 * @throws TypeError if it is not a plain http or https URL
 */
export function baseUrl(text: string): string {
  const url = new URL(/^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? text : `http://${text}`);
  const shown = shownAddress(text);
  if (url.protocol !== 'http:' && url.protocol !== 'https:')
    throw new TypeError(`${shown} is not an http or https URL`);
  if (url.username !== '' || url.search !== '' || url.hash !== '') {
    throw new TypeError(`${shown} must consist only of scheme, host, port and path`);
  }
  return `${url.origin}${url.pathname.replace(/\/+$/, '')}`;
}

/** Masks what may be a password or a token in an invalid address, because the message may end up in a log. */
export function shownAddress(text: string): string {
  return text.replace(/^([a-z][a-z0-9+.-]*:\/\/)?.*@/is, '$1***@').replace(/([?#]).*/s, '$1***');
}

/** Codes for answers to HEAD, which have no body. */
const CODES_BY_STATUS: Readonly<Record<number, string>> = {
  401: 'unauthenticated',
  403: 'forbidden',
  404: 'notFound',
  429: 'tooManyRequests',
  503: 'overloaded',
};

/** The statuses of a redirect. A browser hides them behind 0. */
const REDIRECTS: ReadonlySet<number> = new Set([0, 301, 302, 303, 307, 308]);

/** Fails as a lost connection does, so that the next address is tried. */
async function refuseRedirect({ status, body }: FetchedResponse): Promise<void> {
  if (!REDIRECTS.has(status)) return;
  await body?.getReader().cancel();
  throw new TypeError('unexpected redirect');
}

/** Returns whether the response is HTML. A node's API sends HTML only as the content of a downloaded file. */
function isPage({ headers }: FetchedResponse): boolean {
  return headers.get('content-type')?.startsWith('text/html') === true;
}

/** Reads the problem that a node reports. A proxy may answer with anything. */
async function readProblem(response: FetchedResponse, method: ApiRequest['method'], url: string): Promise<Problem> {
  const { status } = response;
  // If the body cannot be read, the status alone describes the problem.
  const text = (await response.text().catch(() => '')).slice(0, PROBLEM_MAX_CHARACTERS);
  const problem = parseProblem(text);
  const fallback = response.statusText === '' ? `status ${status}` : response.statusText;
  const code = problem?.code ?? (method === 'HEAD' && !isPage(response) ? CODES_BY_STATUS[status] : undefined);
  return {
    ...problem,
    type: problem?.type ?? 'about:blank',
    title: problem?.title ?? fallback,
    status,
    code: code ?? 'badAnswer',
    detail: problem?.detail ?? (code === undefined ? describeProxyAnswer(new URL(url).host, status) : fallback),
  };
}

function parseProblem(text: string): Partial<Problem> | null {
  try {
    const value: unknown = JSON.parse(text);
    const hasCode = typeof value === 'object' && value !== null && 'code' in value && typeof value.code === 'string';
    return hasCode ? (value as Partial<Problem>) : null;
  } catch {
    // A body that is not JSON comes from a proxy, and is described by its status.
    return null;
  }
}

function failedAddress(url: string, { reason, next }: NetworkFailure): FailedAddress {
  return { url, reason, ...(next === undefined ? {} : { next }) };
}

/**
 * Waits before the next round of tries. The delay grows with each round and has jitter, so that not all clients return
 * to a restarted node at once.
 */
export async function sleepBeforeRetry(round: number, signal: AbortSignal | undefined): Promise<void> {
  const ms = backoffMs(round - 1, { minMs: FIRST_PAUSE_MS, maxMs: LAST_PAUSE_MS });
  await sleep(withJitter(ms, Math.random), { signal });
}
