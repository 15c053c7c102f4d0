import type { Bytes, CoreEndpoints } from '../../api/endpoints/table.ts';
import type { LayerEndpoints } from '../../api/views/generated-layer-types.ts';
import { ApiError, isQuorumLoss, UnreachableError } from './client-error.ts';
import { failureOf } from './network-failure.ts';
import { type FetchedResponse, readChunks, readJson, readNothing } from './read-body.ts';
import type { ApiRequest, Transport } from './transport.ts';
import { unknownOptions } from './unknown-options.ts';

export interface CallOptions {
  /** Aborts the call, which then rejects with the reason of the signal. */
  readonly signal?: AbortSignal;
}

export interface DownloadOptions extends CallOptions {
  /** The number of bytes to skip. A node cannot verify a partial download, so check the hash of the whole content. */
  readonly offset?: number;
}

export interface ReadOptions extends CallOptions {
  /** With `stale`, the node answers at once from its own replica, which may be out of date. */
  readonly consistency?: 'linearizable' | 'stale';
}

export interface WaitOptions extends CallOptions {
  /** How long to wait. After this time the call returns the current state. By default it waits indefinitely. */
  readonly timeoutMs?: number;
}

export interface PageQuery {
  /** The maximum number of items on the page. */
  readonly limit?: number;
  /** The `nextCursor` of the previous page. */
  readonly cursor?: string;
}

/** What each endpoint accepts and answers, by `METHOD PATH`. */
export interface Endpoints extends CoreEndpoints, LayerEndpoints {}

/** `METHOD PATH` of an endpoint that answers with bytes. */
export type BytesEndpoint = {
  [Name in keyof Endpoints]: Endpoints[Name]['answer'] extends Bytes ? Name : never;
}[keyof Endpoints];
/** `METHOD PATH` of an endpoint that answers with JSON or with nothing. */
export type JsonEndpoint = Exclude<keyof Endpoints, BytesEndpoint | `HEAD ${string}`>;

export type AnswerOf<Name extends keyof Endpoints> = Endpoints[Name]['answer'];
/** What an endpoint accepts as its body. */
export type BodyOf<Name extends keyof Endpoints> = Endpoints[Name] extends { readonly body?: infer Body }
  ? Exclude<Body, undefined>
  : never;
/** What an endpoint accepts as its query. */
export type QueryOf<Name extends keyof Endpoints> = Endpoints[Name] extends { readonly query?: infer Fields }
  ? Exclude<Fields, undefined>
  : never;

export interface RequestOptions {
  /**
   * Requests with the same key take effect only once. This applies to endpoints that read the header `Idempotency-Key`.
   */
  readonly idempotencyKey?: string | undefined;
  /**
   * When the request may be sent again. `always`: it is safe to repeat. `unsent`: only if it is certain that no node
   * has received it. By default, POST, PATCH and DELETE without an idempotency key are `unsent`.
   */
  readonly repeat?: ApiRequest['repeat'];
  /** How long the node may take to respond, in addition to the usual timeout. */
  readonly waitsMs?: number;
  readonly signal?: AbortSignal | undefined;
}

type PartsOf<Name extends keyof Endpoints> = Omit<Endpoints[Name], 'answer'>;

/** The arguments of a call. The request is optional if the endpoint needs no parameter and no body. */
export type RequestOf<Name extends keyof Endpoints> =
  Record<never, never> extends PartsOf<Name>
    ? [request?: PartsOf<Name> & RequestOptions]
    : [request: PartsOf<Name> & RequestOptions];

/** A request to any endpoint, without the types of its parts. */
interface AnyRequest extends RequestOptions {
  readonly params?: Readonly<Record<string, string>>;
  readonly query?: Query;
  readonly body?: unknown;
}
/**
 * The fields of a query. Null is omitted like undefined, because programs in JavaScript may pass the `nextCursor` of a
 * last page.
 */
type Query = Readonly<Record<string, string | number | readonly string[] | null | undefined>>;

export interface CallsOptions {
  /** How long a wait or a followed log keeps retrying while no node is reachable. */
  readonly reconnectMs: number;
  readonly warn: (message: string) => void;
}

/** The length of one long poll. Some proxies end requests that are silent for a minute. */
const POLL_MS = 30_000;
/**
 * The length of a poll that repeats a failed one. It is short, because a proxy that cuts connections early would
 * otherwise let no poll be answered.
 */
const REPEATED_POLL_MS = 500;
/** How long the error of a broken download may be delayed to find its cause. */
const TOKEN_CHECK_MS = 2_000;
/** The number of different notices that one client gives. */
const NOTICES_MAX = 32;

/** Calls endpoints by their `METHOD PATH`. All methods throw the errors of client-error.ts. */
export class Calls {
  readonly transport: Transport;
  readonly reconnectMs: number;
  readonly warn: CallsOptions['warn'];
  readonly #notices = new Set<string>();

  constructor(transport: Transport, { reconnectMs, warn }: CallsOptions) {
    this.warn = warn;
    this.transport = transport;
    this.reconnectMs = reconnectMs;
  }

  /** Gives a warning that must not fail the call, and only once. */
  notify(message: string): void {
    if (this.#notices.has(message) || this.#notices.size >= NOTICES_MAX) return;
    this.#notices.add(message);
    try {
      this.warn(message);
    } catch {
      // A program may throw in `onWarning` to refuse unencrypted tokens, which is no reason to refuse this call.
    }
  }

  /**
   * Gives a notice for each option that a method does not know. Such an option may be misspelled, but is not refused,
   * because programs keep fields of their own in their options. The parameters are those of `unknownOptions`.
   */
  ignoreOptions(others: object, request?: object): void {
    for (const name of unknownOptions(others, request)) this.notify(`Quorate ignores the unknown option ${name}`);
  }

  call<Name extends JsonEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<AnswerOf<Name>> {
    const {
      params: _params,
      query,
      body: _body,
      waitsMs: _waitsMs,
      repeat: _repeat,
      ...others
    } = (request[0] ?? {}) as AnyRequest;
    this.ignoreOptions(others, query ?? {});
    return this.transport.send(toRequest(name, ...request), readAnswer<AnswerOf<Name>>);
  }

  /** Repeats a long poll until `isOver` accepts its answer or the time has passed. */
  async poll<Name extends 'GET /v1/jobs/:id/wait' | 'GET /v1/groups/:id/wait'>(
    name: Name,
    id: string,
    isOver: (value: AnswerOf<Name>) => boolean,
    { timeoutMs, signal, ...others }: WaitOptions,
  ): Promise<AnswerOf<Name>> {
    this.ignoreOptions(others);
    const endsAt = timeoutMs === undefined ? Infinity : performance.now() + timeoutMs;
    const nextPoll = (longestMs: number): ApiRequest => {
      const waitsMs = Math.round(Math.min(longestMs, Math.max(0, endsAt - performance.now())));
      // The cast is safe, because both endpoints have the same parameters.
      return toRequest(name as 'GET /v1/jobs/:id/wait', {
        params: { id },
        query: { timeout: `${waitsMs}ms` },
        waitsMs,
        signal,
      });
    };
    try {
      for (;;) {
        let tries = 0;
        const request = {
          ...nextPoll(POLL_MS),
          get path() {
            tries += 1;
            return nextPoll(tries === 1 ? POLL_MS : REPEATED_POLL_MS).path;
          },
          unreachableMs: this.reconnectMs,
          awaitsQuorumUntil: endsAt,
        };
        const value = await this.transport.send(request, readJson<AnswerOf<Name>>);
        if (isOver(value) || performance.now() >= endsAt) return value;
      }
    } catch (error) {
      if (!isQuorumLoss(error)) throw error;
      // The timeout has passed without a quorum. A stale read may report that the wait is not over, but must not report
      // a result, because the job may have been retried since.
      const read = name === 'GET /v1/jobs/:id/wait' ? 'GET /v1/jobs/:id' : 'GET /v1/groups/:id';
      const stale = toRequest(read, { params: { id }, query: { consistency: 'stale' }, signal });
      // If the stale read fails too, the original error is thrown below.
      const value = await this.transport.send(stale, readJson<AnswerOf<Name>>).catch(() => null);
      signal?.throwIfAborted();
      if (value === null || isOver(value)) throw error;
      return value;
    }
  }

  /** Returns the bytes of a response as they arrive. Reading them throws UnreachableError if the connection breaks. */
  bytes<Name extends BytesEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<Bytes> {
    return this.bytesFrom(0, name, ...request);
  }

  /** Works like `bytes`, but skips the bytes before the offset. */
  async bytesFrom<Name extends BytesEndpoint>(offset: number, name: Name, ...request: RequestOf<Name>): Promise<Bytes> {
    const sent = toRequest(name, ...request);
    // The range begins one byte earlier, because an empty range is refused. If a proxy ignores the range, the status is
    // not 206, and we skip the bytes ourselves.
    const range = offset > 0 && { range: `bytes=${offset - 1}-` };
    const headers = { ...sent.headers, accept: 'application/octet-stream', ...range };
    const response = await this.transport.send({ ...sent, headers }, (answer) => answer);
    return this.#read(response, response.status === 206 ? 1 : offset, sent.signal);
  }

  async *#read(response: FetchedResponse, skippedBytes: number, signal: AbortSignal | undefined): Bytes {
    try {
      let skip = skippedBytes;
      for await (const chunk of readChunks(response)) {
        if (chunk.length > skip) yield chunk.subarray(skip);
        skip = Math.max(0, skip - chunk.length);
      }
    } catch (error) {
      signal?.throwIfAborted();
      this.transport.leave(response.url);
      await this.#expectValidToken(signal);
      throw new UnreachableError([{ url: response.url, reason: failureOf(error).reason }], { cause: error });
    }
  }

  /**
   * Finds out whether a download broke because of its token. When a token expires or is revoked, the node just closes
   * the connection, because a stream of bytes cannot carry an error.
   * @throws ApiError if the token is no longer valid
   */
  async #expectValidToken(signal: AbortSignal | undefined): Promise<void> {
    if (this.transport.address.token === null) return;
    const soon = AbortSignal.any([AbortSignal.timeout(TOKEN_CHECK_MS), ...(signal === undefined ? [] : [signal])]);
    const request = toRequest('GET /v1/tokens/can-i', { query: { scope: 'blobs:read' }, signal: soon });
    await this.transport.send({ ...request, unreachableMs: 0 }, readNothing).catch((error: unknown) => {
      // Any other error says nothing about the token, and the caller reports the broken download instead.
      if (error instanceof ApiError && error.status === 401) throw error;
    });
  }
}

/**
 * Builds the HTTP request for an endpoint.
 * @param name the endpoint, as `METHOD PATH`
 */
export function toRequest<Name extends keyof Endpoints>(name: Name, ...[request]: RequestOf<Name>): ApiRequest {
  const { params, query, body, idempotencyKey, waitsMs, repeat, signal } = (request ?? {}) as AnyRequest;
  const [method, path] = name.split(' ') as [ApiRequest['method'], string];
  const isSafe = method === 'GET' || method === 'HEAD' || method === 'PUT' || idempotencyKey !== undefined;
  const text = body === undefined ? undefined : JSON.stringify(body);
  return {
    method,
    path: fillPath(path, params) + formatQuery(query),
    headers: {
      ...(text === undefined ? {} : { 'content-type': 'application/json' }),
      ...(idempotencyKey === undefined ? {} : { 'idempotency-key': idempotencyKey }),
    },
    ...(text === undefined ? {} : { body: () => text }),
    ...(waitsMs === undefined ? {} : { waitsMs }),
    repeat: repeat ?? (isSafe ? 'always' : 'unsent'),
    signal,
  };
}

function fillPath(path: string, params: AnyRequest['params'] = {}): string {
  return path.replaceAll(/:(\w+)|\*/g, (part, name?: string) => {
    // An undefined id becomes the text "undefined", because an empty one would address the whole list.
    if (name !== undefined) return encodeURIComponent(checkedForUrl(name, String(params[name])));
    // The wildcard `*` stands for a whole path, so encode each component and keep the slashes.
    return checkedForUrl('path', params[part] ?? '')
      .split('/')
      .map(encodeURIComponent)
      .join('/');
  });
}

/** Returns the query string with its `?`, or an empty string if no field is given. */
function formatQuery(fields: Query = {}): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(fields)) {
    if (value === undefined || value === null) continue;
    const items = typeof value === 'object' ? value : [value];
    for (const item of items) query.append(name, checkedForUrl(name, String(item)));
  }
  const text = query.toString();
  return text === '' ? '' : `?${text}`;
}

/**
 * Returns the value unchanged if it can be encoded in a URL.
 * @throws TypeError for an unpaired surrogate, which a URL would turn into another character before the node could
 * refuse it
 */
function checkedForUrl(name: string, value: string): string {
  if (/\p{Cs}/u.test(value)) throw new TypeError(`${name} must not contain an unpaired surrogate`);
  return value;
}

/** The two ways to filter by labels. All that are given must match. */
export interface LabelFilter {
  /** The required labels, by name. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The required labels as in the HTTP API: `NAME=VALUE`. */
  readonly label?: string | readonly string[] | undefined;
}

/**
 * Returns the values of the query parameter `label`.
 * @throws TypeError for a `Map` with labels, which would look like no filter at all
 */
export function labelsIn(labels: LabelFilter['labels'] = {}, label: LabelFilter['label'] = []): readonly string[] {
  if (labels instanceof Map && labels.size > 0) throw new TypeError('labels must be a plain object, not a Map');
  return [label ?? [], Object.entries(labels).map(([name, value]) => `${name}=${value}`)].flat();
}

async function readAnswer<Value>(response: FetchedResponse): Promise<Value> {
  if (response.status !== 204) return await readJson<Value>(response);
  await readNothing(response);
  return undefined as Value;
}

export interface ProjectOption {
  /**
   * Filters a list. For a single object, the project is needed only if several of the caller's projects use the name.
   */
  readonly project?: string | undefined;
}
