import { readFile } from 'node:fs/promises';
import type { z } from 'zod';
import type { NomadOptions } from '../../../src/pools/driver-settings.ts';
import { type DriverContext, EngineError } from '../driver.ts';
import { EngineHttp } from '../engine-http.ts';
import type { NomadEngine } from '../engines.ts';

const STALL_MS = 30_000;
const ANSWER_BYTES = 32 * 1024 * 1024;
const ERROR_LENGTH = 600;

export interface NomadRequest {
  readonly method?: 'GET' | 'POST' | 'DELETE';
  /** The part of the path after `/v1/`. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object;
}

type Context = Pick<DriverContext<NomadOptions, NomadEngine>, 'options' | 'engine' | 'secret'>;

/** The HTTP API of Nomad, in the namespace and region of one pool. Every failure is an `EngineError`. */
export class NomadApi {
  readonly #context: Context;
  readonly #http = new EngineHttp({ stallMs: STALL_MS, answerBytes: ANSWER_BYTES });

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

  async text({ method = 'GET', path, query, body }: NomadRequest, signal: AbortSignal): Promise<string> {
    const { namespace = 'default', region } = this.#context.options;
    const url = new URL(`${this.#context.engine.address.replace(/\/$/, '')}/v1/${path}`);
    url.search = new URLSearchParams({ ...query, namespace, ...(region !== undefined && { region }) }).toString();
    const [certificates, token] = await Promise.all([this.#readCertificates(), this.#token()]);
    const headers = token === undefined ? {} : { 'x-nomad-token': token };
    const content = body && { body: Buffer.from(JSON.stringify(body)) };
    const { status, text } = await this.#http.send(url, { method, headers, signal, ...content }, certificates);
    if (status === 200) return text;
    const words = text.slice(0, ERROR_LENGTH).replaceAll(/\s+/g, ' ').trim();
    throw new EngineError(classifyFailure(status, words), `Nomad answered with ${status}: ${words}`);
  }

  async #token(): Promise<string | undefined> {
    const { options, engine } = this.#context;
    const { tokenSecret } = options;
    return (await (tokenSecret === undefined ? read(engine.tokenFile) : this.#context.secret(tokenSecret)))?.trim();
  }

  async #readCertificates() {
    const { caFile, certFile, keyFile } = this.#context.engine;
    const [ca, cert, key] = await Promise.all([caFile, certFile, keyFile].map(read));
    return { ca, clientCertificate: cert === undefined || key === undefined ? undefined : { cert, key } };
  }
}

/** Classifies a failed request. The text matters too, because Nomad reports many invalid requests with status 500. */
function classifyFailure(status: number, words: string): EngineError['kind'] {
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
