import { addAbortListener } from 'node:events';
import http, { type ClientRequest, type IncomingMessage } from 'node:http';
import https from 'node:https';
import { VERSION } from '../version.ts';
import { type ConnectionAgentOptions, createConnectionAgent, ProxyError, proxyLogin } from './connection-agent.ts';
import { HttpAnswer, stallError } from './http-answer.ts';

export interface HttpTransportOptions extends ConnectionAgentOptions {
  /** A request fails when it waits this long for the host to send or receive anything. */
  readonly stallMs: number;
}

export interface HttpRequest {
  /** Default: GET. */
  readonly method?: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** The headers, with their names in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | AsyncIterable<Uint8Array>;
  /** Aborts the request, and also the reading of its answer. */
  readonly signal: AbortSignal;
}

export interface RequestHead {
  readonly method?: string | undefined;
  readonly headers: http.OutgoingHttpHeaders;
}

/**
 * The maximum size of one write. Each write counts as progress, so a large body on a slow connection is not mistaken
 * for a stall.
 */
const WRITE_BYTES_MAX = 64 * 1024;

/** Sends requests over connections of one kind. It chooses no proxy, follows no redirect and repeats nothing. */
export class HttpTransport {
  readonly agent: http.Agent;
  readonly #options: HttpTransportOptions;

  constructor(options: HttpTransportOptions) {
    this.agent = createConnectionAgent(options);
    this.#options = options;
  }

  /** Begins a request, without a limit on its time. The path replaces that of the URL, and is sent as it is. */
  open(url: URL, path: string, { method, headers }: RequestHead): ClientRequest {
    const { protocol, proxy } = this.#options;
    const head =
      proxy?.mode === 'forward'
        ? { path: url.origin + path, headers: { ...headers, ...proxyLogin(proxy.url) } }
        : { path, headers };
    return (protocol === 'https:' ? https : http).request(url, { ...head, method, agent: this.agent });
  }

  /**
   * Returns the answer whatever its status, also if it arrives before the whole body was sent.
   * @throws ProxyError, a system error, an error of the request body's source, or the reason of the signal
   */
  async send(url: URL, { method = 'GET', headers, body, signal }: HttpRequest): Promise<HttpAnswer> {
    const { proxy, stallMs } = this.#options;
    signal.throwIfAborted();
    const head = { method, headers: { 'user-agent': `quorate/${VERSION}`, ...headers } };
    const request = this.open(url, url.pathname + url.search, head);
    const answer = new HttpAnswer(url, await exchange(request, body, signal, stallMs), stallMs);
    if (proxy?.mode !== 'forward' || answer.status !== 407) return answer;
    answer.discard();
    throw new ProxyError(proxy.url, answer.status);
  }
}

function exchange(
  request: ClientRequest,
  body: HttpRequest['body'],
  signal: AbortSignal,
  stallMs: number,
): Promise<IncomingMessage> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  let response: IncomingMessage | undefined;
  // Node may end the response of a destroyed request as if it were complete, so the response is destroyed first.
  const fail = (cause: unknown): void => {
    reject(cause);
    response?.destroy(cause as Error);
    request.destroy();
  };
  const abort = addAbortListener(signal, () => fail(signal.reason));
  // The socket's timeout is not enough: each byte of endless response headers would restart it.
  let headTimer: NodeJS.Timeout | undefined;
  request.once('finish', () => {
    if (response === undefined && !request.destroyed) headTimer = setTimeout(() => fail(stallError()), stallMs);
  });
  request.once('close', () => {
    clearTimeout(headTimer);
    abort[Symbol.dispose]();
    if (response === undefined) reject(new Error('the connection was closed'));
  });
  // Node would mistake a reset for the end of a body without a length, although its last bytes may be lost.
  request.on('error', (error) => response?.complete || fail(error));
  request.once('socket', (socket) => {
    const onSilence = (): void => {
      const waitsForHost = request.writableEnded || request.writableLength > 0;
      if (response === undefined && waitsForHost) fail(stallError());
      // An answer that is never read must not keep its connection.
      else if (response?.complete) socket.destroy();
    };
    socket.setTimeout(stallMs).on('timeout', onSilence);
    request.once('close', () => socket.off('timeout', onSilence));
  });
  request.once('response', (message) => {
    clearTimeout(headTimer);
    response = message;
    // A host that has answered needs no more of the body.
    message.once('close', () => request.writableFinished || request.destroy());
    resolve(message);
  });
  writeBody(request, body).catch(fail);
  return promise;
}

async function writeBody(request: ClientRequest, body: HttpRequest['body']): Promise<void> {
  if (body instanceof Uint8Array) request.setHeader('content-length', body.length);
  else if (body === undefined && request.hasHeader('content-length')) request.setHeader('content-length', 0);
  // With a wrong length, the host would accept a part of the body, or misread the next request on this connection.
  const length = request.hasHeader('content-length') ? Number(request.getHeader('content-length')) : null;
  let size = 0;
  let resume = (): void => {};
  request.on('drain', () => resume()).once('close', () => resume());
  for await (const chunk of body instanceof Uint8Array ? [body] : (body ?? [])) {
    size += chunk.length;
    if (length !== null && size > length) throw new Error('the body is longer than its content-length');
    // Chunked encoding is set explicitly, because Node does not default to it for GET and DELETE.
    if (length === null && !request.headersSent) request.setHeader('transfer-encoding', 'chunked');
    for (let at = 0; at < chunk.length; at += WRITE_BYTES_MAX) {
      if (request.writableNeedDrain) await new Promise<void>((resolve) => (resume = resolve));
      if (request.destroyed) return;
      request.write(chunk.subarray(at, at + WRITE_BYTES_MAX));
    }
  }
  if (length !== null && size !== length) throw new Error('the body is shorter than its content-length');
  request.end();
}
