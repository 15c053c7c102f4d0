import { errorMessage } from '../../src/base/errors.ts';
import { HttpClient, type HttpClientOptions } from '../platform/http/http-client.ts';
import type { HttpRequest } from '../platform/http/http-transport.ts';
import { EngineError } from './driver.ts';

interface EngineLimits {
  readonly stallMs: number;
  readonly answerBytes: number;
}

type Connection = Pick<HttpClientOptions, 'ca' | 'clientCertificate' | 'env'>;

/** Sends requests to the API of an engine, whose address an administrator has chosen. It follows no redirects. */
export class EngineHttp {
  readonly #limits: EngineLimits;
  /** The HTTP client, which is replaced when the certificates are renewed. */
  #current: { readonly key: string; readonly client: HttpClient } | null = null;

  constructor(limits: EngineLimits) {
    this.#limits = limits;
  }

  /**
   * Sends a request, and returns the whole answer whatever its status.
   * @throws EngineError `unreachable`
   */
  async send(url: URL, request: HttpRequest, connection: Connection = {}): Promise<{ status: number; text: string }> {
    const { stallMs, answerBytes } = this.#limits;
    const key = JSON.stringify(connection);
    if (this.#current?.key !== key) {
      this.#current = { key, client: new HttpClient({ ...connection, trusts: () => true, stallMs }) };
    }
    try {
      const answer = await this.#current.client.send(url, request);
      return { status: answer.status, text: (await answer.bytes(answerBytes)).toString() };
    } catch (cause) {
      throw new EngineError('unreachable', errorMessage(cause), { cause });
    }
  }
}
