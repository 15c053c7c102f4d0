import type { ClientRequest, IncomingMessage } from 'node:http';
import { errorCode } from '../../src/base/errors.ts';
import type { BodyReader, FetchedResponse } from '../../src/client/http/read-body.ts';
import type { Fetch } from '../../src/client/http/transport.ts';

/** The module `node:http`. An `import` of it would also load the client behind `fetch`. */
const http = process.getBuiltinModule('node:http');

/**
 * The maximum size of a body that counts as small. A node may refuse a larger request before its body is completely
 * sent. Only the built-in `fetch` can still read that refusal, so larger requests use it.
 */
const BODY_BYTES_MAX = 16 * 1024;
/**
 * Matches the idempotent requests that use `node:http` even with a large body. If the node closes the connection early,
 * they are sent again with the built-in `fetch`.
 */
const REPEATABLE = /\/v1\/blobs(?:\/missing)?$/;
const CUT_OFF: ReadonlySet<unknown> = new Set(['EPIPE', 'ECONNRESET']);
const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
/** The same timeouts as those of `fetch`. */
const TIMEOUTS: Timeouts = { connectMs: 10_000, stallMs: 300_000 };

export interface Timeouts {
  readonly connectMs: number;
  /** How long a reader may wait for the next bytes of a body. */
  readonly stallMs: number;
}

/**
 * Returns a `fetch` that sends most requests with `node:http`. The built-in `fetch` is slow to load: with it, `quorate
 * run -- true` takes 1.8 times as long.
 *
 * Small requests and batches of blobs use `node:http`, unless they need TLS or a proxy. They fail with the same codes
 * as `fetch`, and refuse redirects.
 */
export function createLightFetch(env: Readonly<Record<string, string | undefined>>, timeouts = TIMEOUTS): Fetch {
  const hasProxy = Boolean(env['http_proxy']) || Boolean(env['HTTP_PROXY']);
  return async (url, init) => {
    const { method, headers, signal, body = '' } = init;
    const isBuffered = typeof body === 'string' || body instanceof Uint8Array;
    if (hasProxy || !isBuffered || !url.startsWith('http:')) return await fetch(url, init);
    const isSmall = Buffer.byteLength(body) <= BODY_BYTES_MAX;
    if (!isSmall && !REPEATABLE.test(url)) return await fetch(url, init);
    signal.throwIfAborted();
    const length = body === '' ? {} : { 'content-length': Buffer.byteLength(body) };
    const request = http.request(url, { method, headers: { ...headers, ...length } });
    limitConnecting(request, timeouts.connectMs);
    const message = await send(request, body, signal).catch((error: unknown) => {
      if (isSmall || signal.aborted || !CUT_OFF.has(errorCode(error))) throw error;
      return null;
    });
    if (message === null) return await fetch(url, init);
    return responseOf(url, message, readerOf(message, signal, timeouts.stallMs));
  };
}

function limitConnecting(request: ClientRequest, connectMs: number): void {
  request.once('socket', (socket) => {
    if (!socket.connecting) return;
    const timer = setTimeout(() => request.destroy(timeoutError('UND_ERR_CONNECT_TIMEOUT')), connectMs);
    socket.once('connect', () => clearTimeout(timer)).once('close', () => clearTimeout(timer));
  });
}

function send(request: ClientRequest, body: string | Uint8Array, signal: AbortSignal): Promise<IncomingMessage> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  const fail = (reason: unknown): void => {
    reject(reason);
    request.destroy();
  };
  const abort = (): void => fail(signal.reason);
  signal.addEventListener('abort', abort);
  request.on('error', reject);
  request.once('close', () => {
    signal.removeEventListener('abort', abort);
    reject(new Error('the connection was closed'));
  });
  request.once('response', (message) => {
    if (REDIRECTS.has(message.statusCode ?? 0)) return fail(new Error('unexpected redirect'));
    // Nobody reads the response to HEAD, so it is drained here. The connection could not be reused otherwise.
    if (request.method === 'HEAD') message.resume();
    resolve(message);
  });
  request.end(body);
  return promise;
}

/**
 * Returns a reader for the body. It reads only on demand, so that a slow reader does not count as a stalled response.
 */
function readerOf(message: IncomingMessage, signal: AbortSignal, stallMs: number): BodyReader {
  const chunks: AsyncIterator<Buffer, undefined> = message[Symbol.asyncIterator]();
  let isCancelled = false;
  const read: BodyReader['read'] = async () => {
    const timer = setTimeout(() => message.destroy(timeoutError('UND_ERR_BODY_TIMEOUT')), stallMs);
    try {
      const { done, value } = await chunks.next();
      signal.throwIfAborted();
      return done ? { done } : { done: false, value: new Uint8Array(value) };
    } catch (error) {
      if (isCancelled) return { done: true };
      throw signal.aborted ? signal.reason : error;
    } finally {
      clearTimeout(timer);
    }
  };
  const cancel = async (): Promise<void> => {
    isCancelled = true;
    // If everything has arrived, the connection can serve the next request.
    if (message.complete) while (!(await read()).done);
    else message.destroy();
  };
  return { read, cancel };
}

function responseOf(url: string, message: IncomingMessage, reader: BodyReader): FetchedResponse {
  const { statusCode: status = 0, statusMessage: statusText = '' } = message;
  const bytes = async (): Promise<Uint8Array<ArrayBuffer>> => {
    const chunks: Uint8Array[] = [];
    for (let next = await reader.read(); !next.done; next = await reader.read()) chunks.push(next.value);
    return new Uint8Array(Buffer.concat(chunks));
  };
  return {
    url,
    status,
    statusText,
    ok: status >= 200 && status < 300,
    headers: { get: (name) => message.headersDistinct[name.toLowerCase()]?.join(', ') ?? null },
    body: { getReader: () => reader },
    arrayBuffer: async () => (await bytes()).buffer,
    text: async () => new TextDecoder().decode(await bytes()),
  };
}

function timeoutError(code: string): Error {
  return Object.assign(new Error('timed out'), { code });
}
