import { z } from 'zod';
import { parseJsonOrNull } from '../../../src/base/parse-json.ts';
import { EngineError } from '../driver.ts';
import { EngineHttp } from '../engine-http.ts';
import type { ApiServerAccess, AccessSource } from './access.ts';

const STALL_MS = 30_000;
const ANSWER_BYTES = 32 * 1024 * 1024;
const MESSAGE_LENGTH = 1000;

const failure = z.object({ kind: z.literal('Status'), message: z.string(), reason: z.string().optional() });

interface PodsRequest {
  readonly method: 'GET' | 'POST' | 'DELETE';
  readonly name?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object;
  /** The values of `reason` of those failures that the caller handles. */
  readonly expected?: readonly string[];
  /** A text that must not appear in messages. Admission webhooks may quote the Pod. */
  readonly hidden?: string;
}

/** The Pods of one namespace. */
export class PodsApi {
  readonly #source: AccessSource;
  readonly #namespace: string | undefined;
  readonly #http = new EngineHttp({ stallMs: STALL_MS, answerBytes: ANSWER_BYTES });

  constructor(source: AccessSource, namespace: string | undefined) {
    this.#source = source;
    this.#namespace = namespace;
  }

  /** Sends a request, and returns the checked answer, or null after an expected failure. */
  async send<T>(request: PodsRequest, schema: z.ZodType<T>, signal: AbortSignal): Promise<T | null> {
    const access = await this.#source.read(signal);
    const { status, json } = await this.#exchange(access, request, signal);
    const { host } = new URL(access.server);
    if (status >= 200 && status < 300) {
      const answer = schema.safeParse(json);
      if (answer.success) return answer.data;
      throw new EngineError('unreachable', `the answer of ${host} is not that of a Kubernetes API server`);
    }
    if (status === 401) this.#source.forget?.();
    const { message = '', reason = '' } = failure.safeParse(json).data ?? {};
    if (request.expected?.includes(reason)) return null;
    const words = request.hidden === undefined ? message : message.replaceAll(request.hidden, '***');
    const text = `${host} answered with ${status}${words === '' ? '' : `: ${words.slice(0, MESSAGE_LENGTH)}`}`;
    throw new EngineError(classifyFailure(status, message), text);
  }

  async #exchange(access: ApiServerAccess, request: PodsRequest, signal: AbortSignal) {
    const { method, name, query, body } = request;
    const namespace = encodeURIComponent(this.#namespace ?? access.namespace ?? 'default');
    const path = `/api/v1/namespaces/${namespace}/pods${name === undefined ? '' : `/${encodeURIComponent(name)}`}`;
    // Some gateways serve each cluster below a path.
    const url = new URL(access.server.replace(/\/$/, '') + path);
    url.search = new URLSearchParams(query).toString();
    const headers = {
      accept: 'application/json',
      ...(body && { 'content-type': 'application/json' }),
      ...(access.token && { authorization: `Bearer ${access.token}` }),
    };
    const content = body && { body: Buffer.from(JSON.stringify(body)) };
    const { ca, clientCertificate, isDirect } = access;
    const connection = { ca, clientCertificate, ...(isDirect && { env: {} }) };
    const { status, text } = await this.#http.send(url, { method, headers, signal, ...content }, connection);
    return { status, json: parseJsonOrNull(text) };
  }
}

function classifyFailure(status: number, message: string): EngineError['kind'] {
  // An exhausted quota has the same status and reason as missing rights, so only the message distinguishes them.
  if (status === 403 && message.includes('exceeded quota')) return 'shortage';
  // Status 409 counts as temporary, because concurrent requests can conflict while they update the usage of a quota.
  return status >= 500 || [408, 409, 429].includes(status) ? 'unreachable' : 'refused';
}
