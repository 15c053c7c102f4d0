import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import { Fault } from '../../../src/base/errors.ts';

/**
 * The number of unwanted bytes that are read to keep a connection. Reading this much costs less than a new connection.
 */
const DISCARDED_BYTES = 64 * 1024;

/** An HTTP response from an external server. Its body must be read or discarded. */
export class HttpAnswer {
  /** The URL that has answered, after all redirects. */
  readonly url: URL;
  readonly status: number;
  /** The headers, with their names in lower case. The values of a repeated header are joined by commas. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly #message: IncomingMessage;
  readonly #stallMs: number;

  /** @param stallMs how long a reader may wait for the next bytes */
  constructor(url: URL, message: IncomingMessage, stallMs: number) {
    this.url = url;
    this.status = message.statusCode ?? 0;
    this.headers = Object.fromEntries(
      Object.entries(message.headersDistinct).map(([name, values]) => [name, values?.join(', ')]),
    );
    // An error between reads is thrown to the next reader.
    this.#message = message.on('error', () => {});
    this.#stallMs = stallMs;
  }

  /** The certificate of the host, in PEM. It is known only before the body is read. */
  get certificate(): string | undefined {
    const { socket } = this.#message;
    return socket instanceof TLSSocket ? socket.getPeerX509Certificate()?.toString() : undefined;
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

  /** The host and the status, for messages. The rest of the URL is left out because it may contain credentials. */
  get summary(): string {
    return `${this.url.host} answered with ${this.status}`;
  }

  /**
   * Yields the bytes of the body as they were sent, whatever their `Content-Encoding`.
   * @throws Fault `peerUnreachable` if they are cut short or more than `maxBytes`
   */
  async *body(maxBytes: number, stallMs = this.#stallMs): AsyncGenerator<Uint8Array, void> {
    const startTimer = () => setTimeout(() => this.#message.destroy(stallError()), stallMs);
    let timer = startTimer();
    let size = 0;
    try {
      for await (const bytes of this.#message as AsyncIterable<Buffer>) {
        // The time that a slow reader takes does not count as a stall.
        clearTimeout(timer);
        size += bytes.length;
        if (size > maxBytes) throw new Error(`it sent more than ${maxBytes} bytes`);
        yield bytes;
        timer = startTimer();
      }
    } catch (cause) {
      throw unreachableHost(this.url, cause);
    } finally {
      clearTimeout(timer);
    }
  }

  /**
   * Reads the whole body into memory.
   * @throws the errors of `body`
   */
  async bytes(maxBytes: number): Promise<Buffer> {
    return Buffer.concat(await Array.fromAsync(this.body(maxBytes)));
  }

  /**
   * Drops the body. The connection stays open for the next request, unless the body exceeds `DISCARDED_BYTES`.
   */
  discard(): void {
    // Errors are ignored, because a body that is too long or cut short merely closes the connection.
    this.bytes(DISCARDED_BYTES).catch(() => {});
  }
}

export function stallError(): Error {
  return new Error('nothing arrived in time');
}

export function unreachableHost({ host }: URL, cause: unknown, proxy: URL | null = null): Fault {
  const route = proxy === null ? '' : ` through the proxy ${proxy.host}`;
  return new Fault('peerUnreachable', `${host} does not answer${route}${describeCause(cause)}`, { cause });
}

function describeCause(cause: unknown): string {
  if (!(cause instanceof Error)) return '';
  const { message, code = '' } = cause as NodeJS.ErrnoException;
  // Node's message for a body that was cut is only "aborted".
  if (cause.message === 'aborted') return ': the connection was closed';
  // The error for a host with several addresses has no message.
  const reason = message || code;
  return reason === '' ? '' : `: ${reason}`;
}
