import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import { Fault } from '../../../src/base/errors.ts';

/** Reading this much costs less than a new connection. */
const DISCARDED_BYTES = 64 * 1024;

interface ReceivedAnswer {
  readonly statusCode: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Readable & { dump(options: { readonly limit: number }): unknown };
}

/** The answer of another system. Its body must be read or discarded. */
export class HttpAnswer {
  /** Where it is from, after all redirects. */
  readonly url: URL;
  readonly status: number;
  /** By names in lower case. The values of a repeated header are joined by commas. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly #body: ReceivedAnswer['body'];

  constructor(url: URL, { statusCode, headers, body }: ReceivedAnswer) {
    this.url = url;
    this.status = statusCode;
    this.headers = Object.fromEntries(
      Object.entries(headers).map(([name, value]) => [name, [value].flat().join(', ')]),
    );
    // An error between reads is thrown to the next reader.
    this.#body = body.on('error', () => {});
  }

  get isRedirect(): boolean {
    return this.status >= 300 && this.status < 400;
  }

  /** Whether the server reports a condition that may pass, so that the same request can succeed later. */
  get isTemporaryFailure(): boolean {
    return this.status >= 500 || this.status === 408 || this.status === 429;
  }

  /** The pause that `Retry-After` asks for, or 0. A date is compared with the server's own clock if that is known. */
  get retryAfterMs(): number {
    const { 'retry-after': wanted = '', date = '' } = this.headers;
    const ms = /^[\d.]+$/.test(wanted) ? Number(wanted) * 1000 : Date.parse(wanted) - (Date.parse(date) || Date.now());
    return ms > 0 ? ms : 0;
  }

  /** For messages. It has only the host, because the rest of a URL may contain credentials. */
  get summary(): string {
    return `${this.url.host} answered with ${this.status}`;
  }

  /**
   * The bytes as they were sent, whatever their `Content-Encoding`.
   * @throws Fault `peerUnreachable` if they are cut short or more than `maxBytes`
   */
  async *body(maxBytes: number): AsyncGenerator<Uint8Array, void> {
    let size = 0;
    try {
      for await (const bytes of this.#body as AsyncIterable<Buffer>) {
        size += bytes.length;
        if (size > maxBytes) throw new Error(`it sent more than ${maxBytes} bytes`);
        yield bytes;
      }
    } catch (cause) {
      throw unreachableHost(this.url, cause);
    }
  }

  /** @throws as `body` */
  async bytes(maxBytes: number): Promise<Buffer> {
    return Buffer.concat(await Array.fromAsync(this.body(maxBytes)));
  }

  /** Leaves out the body. The connection stays open for the next request, unless the body is long. */
  discard(): void {
    void this.#body.dump({ limit: DISCARDED_BYTES });
  }
}

export function unreachableHost({ host }: URL, cause: unknown, proxy: URL | null = null): Fault {
  const route = proxy === null ? '' : ` through the proxy ${proxy.host}`;
  return new Fault('peerUnreachable', `${host} does not answer${route}${reasonOf(cause)}`, { cause });
}

function reasonOf(cause: unknown): string {
  if (!(cause instanceof Error)) return '';
  const { message, code = '' } = cause as NodeJS.ErrnoException;
  if (/^UND_ERR_.*_TIMEOUT$/.test(code)) return ': nothing arrived in time';
  // The error for a host with several addresses has no message.
  const reason = message || code;
  return reason === '' ? '' : `: ${reason}`;
}
