import { readFile } from 'node:fs/promises';
import type { z } from 'zod';
import type { NomadOptions } from '../../../src/pools/driver-settings.ts';
import { HttpClient } from '../../platform/http/http-client.ts';
import { type DriverContext, EngineError } from '../driver.ts';
import type { NomadEngine } from './engine.ts';

const STALL_MS = 30_000;
const ANSWER_BYTES = 32 * 1024 * 1024;
const ERROR_LENGTH = 600;

export interface NomadRequest {
  readonly method?: 'POST' | 'DELETE';
  /** After `/v1/`. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object;
}

type Context = Pick<DriverContext<NomadOptions, NomadEngine>, 'options' | 'engine' | 'secret'>;

/** The HTTP API of Nomad, in the namespace and region of one pool. Every failure is an `EngineError`. */
export class NomadApi {
  readonly #context: Context;
  /** Replaced when the files of its certificates change. */
  #client: { readonly key: string; readonly http: HttpClient } | null = null;

  constructor(context: Context) {
    this.#context = context;
  }

  async json<Value>(request: NomadRequest, schema: z.ZodType<Value>, signal: AbortSignal): Promise<Value> {
    const text = await this.text(request, signal);
    try {
      return schema.parse(JSON.parse(text));
    } catch (cause) {
      throw new EngineError('unreachable', `the answer to /v1/${request.path} is not that of Nomad`, { cause });
    }
  }

  async text({ method, path, query, body }: NomadRequest, signal: AbortSignal): Promise<string> {
    const { namespace = 'default', region } = this.#context.options;
    const url = new URL(`${this.#context.engine.address.replace(/\/$/, '')}/v1/${path}`);
    url.search = new URLSearchParams({ ...query, namespace, ...(region !== undefined && { region }) }).toString();
    const [http, token] = await Promise.all([this.#http(), this.#token()]);
    let status: number;
    let text: string;
    try {
      const answer = await http.send(url, {
        method: method ?? 'GET',
        headers: token === undefined ? {} : { 'x-nomad-token': token },
        ...(body !== undefined && { body: Buffer.from(JSON.stringify(body)) }),
        signal,
      });
      status = answer.status;
      text = (await answer.bytes(ANSWER_BYTES)).toString();
    } catch (cause) {
      throw new EngineError('unreachable', cause instanceof Error ? cause.message : String(cause), { cause });
    }
    if (status === 200) return text;
    const words = text.slice(0, ERROR_LENGTH).replaceAll(/\s+/g, ' ').trim();
    throw new EngineError(kindOf(status, words), `Nomad answered with ${status}: ${words}`);
  }

  async #token(): Promise<string | undefined> {
    const { options, engine } = this.#context;
    const { tokenSecret } = options;
    return (await (tokenSecret === undefined ? read(engine.tokenFile) : this.#context.secret(tokenSecret)))?.trim();
  }

  async #http(): Promise<HttpClient> {
    const { caFile, certFile, keyFile } = this.#context.engine;
    const [ca, cert, privateKey] = await Promise.all([caFile, certFile, keyFile].map(read));
    const key = `${ca}${cert}`;
    if (this.#client?.key !== key) {
      const clientCertificate = cert === undefined || privateKey === undefined ? undefined : { cert, key: privateKey };
      this.#client = { key, http: new HttpClient({ trusts: () => true, stallMs: STALL_MS, ca, clientCertificate }) };
    }
    return this.#client.http;
  }
}

/** Nomad reports many faults of a request with 500. */
function kindOf(status: number, words: string): EngineError['kind'] {
  if (status === 429 || /quota/i.test(words)) return 'shortage';
  const isRefusal = status < 500 || /errors? occurred|nonexistent|no path to region|permission denied/i.test(words);
  return isRefusal ? 'refused' : 'unreachable';
}

async function read(path: string | undefined): Promise<string | undefined> {
  if (path === undefined) return undefined;
  return readFile(path, 'utf8').catch((cause: unknown) => {
    throw new EngineError('refused', `cannot read a file of the engine: ${String(cause)}`, { cause });
  });
}
