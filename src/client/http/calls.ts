import type { Bytes, CoreEndpoints } from '../../api/endpoints/table.ts';
import type { LayerEndpoints } from '../../api/views/generated-layer-types.ts';
import { ApiError, isQuorumLoss, UnreachableError } from './client-error.ts';
import { failureOf } from './network-failure.ts';
import { type FetchedResponse, readChunks, readJson, readNothing } from './read-body.ts';
import type { ApiRequest, Transport } from './transport.ts';
import { refuseUnknownOptions } from './unknown-options.ts';

export interface CallOptions {
  readonly signal?: AbortSignal;
}

export interface DownloadOptions extends CallOptions {
  /** The number of bytes to leave out. A node cannot verify the rest, so check the hash of the whole. */
  readonly offset?: number;
}

export interface ReadOptions extends CallOptions {
  /** `stale` answers at once from the node's own replica, which may be behind. */
  readonly consistency?: 'linearizable' | 'stale';
}

export interface WaitOptions extends CallOptions {
  /** When it has passed, the answer is the current state. Without it the call waits indefinitely. */
  readonly timeoutMs?: number;
}

export interface PageQuery {
  readonly limit?: number;
  /** `nextCursor` of the previous page. */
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
  /** Requests with the same key take effect once. For endpoints that read the header `Idempotency-Key`. */
  readonly idempotencyKey?: string | undefined;
  /**
   * `always`: the request is safe to repeat. `unsent`: the request is sent again only when it is certain that no node has
   * received it. When left out, POST and DELETE without an idempotency key are `unsent`.
   */
  readonly repeat?: ApiRequest['repeat'];
  /** How long the node may take to respond, in addition to the usual timeout. */
  readonly waitsMs?: number;
  readonly signal?: AbortSignal | undefined;
}

type PartsOf<Name extends keyof Endpoints> = Omit<Endpoints[Name], 'answer'>;

/** The request may be left out where the endpoint needs no parameter and no body. */
export type RequestOf<Name extends keyof Endpoints> =
  Record<never, never> extends PartsOf<Name>
    ? [request?: PartsOf<Name> & RequestOptions]
    : [request: PartsOf<Name> & RequestOptions];

/** Any of these, as they are sent. */
interface AnyRequest extends RequestOptions {
  readonly params?: Readonly<Record<string, string>>;
  readonly query?: Query;
  readonly body?: unknown;
}
/** Null is left out like undefined: programs in JavaScript may pass the `nextCursor` of a last page. */
type Query = Readonly<Record<string, string | number | readonly string[] | null | undefined>>;

export interface CallsOptions {
  /** How long a wait or a followed log keeps retrying while no node is reachable. */
  readonly reconnectMs: number;
  readonly warn: (message: string) => void;
}

/** The length of one long poll. Some proxies end requests that are silent for a minute. */
const POLL_MS = 30_000;
/** After a failure. Otherwise no poll would be answered behind a proxy that cuts connections sooner. */
const REPEATED_POLL_MS = 500;
/** How long the error of a broken download may be delayed to find its cause. */
const TOKEN_CHECK_MS = 2_000;

/** Calls endpoints by their `METHOD PATH`. Everything throws the errors of client-error.ts. */
export class Calls {
  readonly transport: Transport;
  readonly reconnectMs: number;
  readonly warn: CallsOptions['warn'];

  constructor(transport: Transport, { reconnectMs, warn }: CallsOptions) {
    this.warn = warn;
    this.transport = transport;
    this.reconnectMs = reconnectMs;
  }

  call<Name extends JsonEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<AnswerOf<Name>> {
    return this.transport.send(toRequest(name, ...request), readAnswer<AnswerOf<Name>>);
  }

  /** Repeats a long poll until `isOver` accepts its answer or the time has passed. */
  async poll<Name extends 'GET /v1/jobs/:id/wait' | 'GET /v1/groups/:id/wait'>(
    name: Name,
    id: string,
    isOver: (value: AnswerOf<Name>) => boolean,
    { timeoutMs, signal, ...others }: WaitOptions,
  ): Promise<AnswerOf<Name>> {
    refuseUnknownOptions(others);
    const endsAt = timeoutMs === undefined ? Infinity : performance.now() + timeoutMs;
    const nextPoll = (longestMs: number): ApiRequest => {
      const waitsMs = Math.round(Math.min(longestMs, Math.max(0, endsAt - performance.now())));
      // Both endpoints have the same parameters.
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
      // The time is over. A stale state can report that, but not a result: the job may have been retried since.
      const read = name === 'GET /v1/jobs/:id/wait' ? 'GET /v1/jobs/:id' : 'GET /v1/groups/:id';
      const stale = toRequest(read, { params: { id }, query: { consistency: 'stale' }, signal });
      const value = await this.transport.send(stale, readJson<AnswerOf<Name>>).catch(() => null);
      signal?.throwIfAborted();
      if (value === null || isOver(value)) throw error;
      return value;
    }
  }

  /** The bytes as they arrive. UnreachableError when the connection breaks. */
  bytes<Name extends BytesEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<Bytes> {
    return this.bytesFrom(0, name, ...request);
  }

  /** Like `bytes`, without those before the offset. */
  async bytesFrom<Name extends BytesEndpoint>(offset: number, name: Name, ...request: RequestOf<Name>): Promise<Bytes> {
    const sent = toRequest(name, ...request);
    // The range begins a byte earlier, because an empty one is refused. A proxy may ignore it.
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

  /** A node cuts a download whose token has ended, because bytes have no place for an error. @throws ApiError */
  async #expectValidToken(signal: AbortSignal | undefined): Promise<void> {
    if (this.transport.address.token === null) return;
    const soon = AbortSignal.any([AbortSignal.timeout(TOKEN_CHECK_MS), ...(signal === undefined ? [] : [signal])]);
    const request = toRequest('GET /v1/tokens/can-i', { query: { scope: 'blobs:read' }, signal: soon });
    await this.transport.send({ ...request, unreachableMs: 0 }, readNothing).catch((error: unknown) => {
      if (error instanceof ApiError && error.status === 401) throw error;
    });
  }
}

/** @param name `METHOD PATH` */
export function toRequest<Name extends keyof Endpoints>(name: Name, ...[request]: RequestOf<Name>): ApiRequest {
  const { params, query, body, idempotencyKey, waitsMs, repeat, signal, ...others } = (request ?? {}) as AnyRequest;
  refuseUnknownOptions(others, query ?? {});
  const [method, path] = name.split(' ') as [ApiRequest['method'], string];
  const isSafe = method === 'GET' || method === 'HEAD' || method === 'PUT' || idempotencyKey !== undefined;
  const text = body === undefined ? undefined : JSON.stringify(body);
  return {
    method,
    path: fillPath(path, params) + queryOf(query),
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
    // An undefined id must not leave the path of the whole list.
    if (name !== undefined) return encodeURIComponent(exactly(name, String(params[name])));
    // The rest of the path keeps its slashes.
    return exactly('path', params[part] ?? '')
      .split('/')
      .map(encodeURIComponent)
      .join('/');
  });
}

/** The query with its `?`, or an empty string when no field is given. */
function queryOf(fields: Query = {}): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(fields)) {
    if (value === undefined || value === null) continue;
    for (const one of typeof value === 'object' ? value : [value]) query.append(name, exactly(name, String(one)));
  }
  const text = query.toString();
  return text === '' ? '' : `?${text}`;
}

/** In a URL, an unpaired surrogate would become another character before the node could refuse it. */
function exactly(name: string, value: string): string {
  if (/\p{Cs}/u.test(value)) throw new TypeError(`${name} must not contain an unpaired surrogate`);
  return value;
}

/** The two ways to filter by labels. All that are given must match. */
export interface LabelFilter {
  readonly labels?: Readonly<Record<string, string>>;
  /** As in the HTTP API: `NAME=VALUE`. */
  readonly label?: string | readonly string[] | undefined;
}

/**
 * The values of the parameter `label`.
 * @throws TypeError for a `Map`, which would look like no filter at all
 */
export function labelsIn(labels: LabelFilter['labels'] = {}, label: LabelFilter['label'] = []): readonly string[] {
  if (labels instanceof Map) throw new TypeError('labels must be a plain object, not a Map');
  return [label ?? [], Object.entries(labels).map(([name, value]) => `${name}=${value}`)].flat();
}

async function readAnswer<Value>(response: FetchedResponse): Promise<Value> {
  if (response.status !== 204) return await readJson<Value>(response);
  await readNothing(response);
  return undefined as Value;
}

export interface InProject {
  /** Filters a list. For a single object it is needed only if several of the caller's projects use the name. */
  readonly project?: string | undefined;
}
