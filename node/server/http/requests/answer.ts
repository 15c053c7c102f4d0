import type { IncomingMessage, ServerResponse } from 'node:http';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { unreachable } from '../../../../src/base/errors.ts';
import type { RouteAnswer, Headers } from './route.ts';

/** Answers are only for the caller, so they are not cached, and a browser must never run anything in them. */
const COMMON_HEADERS = {
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
  'cross-origin-resource-policy': 'same-origin',
} as const;

const JSON_TYPE = { 'content-type': 'application/json; charset=utf-8' } as const;

const COMPRESSED_FROM_LENGTH = 2048;
const compress = promisify(gzip);

export interface AnswerContext {
  /** The applied index, for the header `Quorate-Index`. */
  readonly index: number;
  /** Called with an error that occurs after the status was sent. */
  readonly onLateError: (error: unknown) => void;
}

/** Resolves when the answer is written or the client is gone. */
export async function sendAnswer(response: ServerResponse, answer: RouteAnswer, context: AnswerContext): Promise<void> {
  switch (answer.kind) {
    case 'json':
      if (isReadByBrowser(response.req)) return await sendCompressed(response, answer, context.index);
      return sendJsonText(response, answer.status, { ...JSON_TYPE, ...answer.headers }, context.index, answer.body);
    case 'text':
      writeHead(response, answer.status, context.index, {
        'content-type': answer.mediaType,
        'content-length': String(Buffer.byteLength(answer.text)),
      });
      response.end(answer.text);
      return;
    case 'bytes':
      writeHead(response, answer.status, context.index, {
        'content-type': 'application/octet-stream',
        'content-length': String(answer.bytes.length),
      });
      response.end(answer.bytes);
      return;
    case 'empty':
      writeHead(response, answer.status, context.index, { ...emptyBodyHeaders(answer.status), ...answer.headers });
      response.end();
      return;
    case 'webSocket':
      return;
    case 'stream':
      writeHead(response, answer.status, context.index, answer.headers);
      if (response.req.method === 'HEAD') {
        response.end();
        return await discardAnswer(answer);
      }
      response.flushHeaders();
      return await sendPieces(response, answer, context);
    default:
      return unreachable(answer);
  }
}

/**
 * Returns whether a request is a browser's GET that accepts gzip. Other clients accept gzip too, but are usually close
 * to the cluster, where it costs more than it saves. Answers to changes are not compressed, because they may contain a
 * new token, which their compressed length could reveal.
 */
function isReadByBrowser({ method, headers }: IncomingMessage): boolean {
  if (method !== 'GET' || (headers.cookie ?? headers['sec-fetch-site']) === undefined) return false;
  return /(^|,)\s*gzip\s*(,|$)/.test(headers['accept-encoding'] ?? '');
}

async function sendCompressed(
  response: ServerResponse,
  { status, headers, body }: Extract<RouteAnswer, { kind: 'json' }>,
  index: number,
): Promise<void> {
  const text = JSON.stringify(body);
  const isLarge = text.length >= COMPRESSED_FROM_LENGTH;
  const bytes = isLarge ? await compress(text, { level: 3 }) : Buffer.from(text);
  const encoding = { ...(isLarge && { 'content-encoding': 'gzip' }), 'content-length': String(bytes.length) };
  writeHead(response, status, index, { ...JSON_TYPE, ...headers, ...encoding });
  response.end(bytes);
}

/**
 * Returns the length header for an empty 201 or 202. Other statuses never have a body, or answer HEAD with the length
 * of the GET response.
 */
function emptyBodyHeaders(status: number): Headers {
  return status === 201 || status === 202 ? { 'content-length': '0' } : {};
}

/** Sends a value, such as a problem, as uncompressed JSON. */
export function sendJsonText(
  response: ServerResponse,
  status: number,
  headers: Headers,
  index: number,
  body: unknown,
): void {
  const text = JSON.stringify(body);
  writeHead(response, status, index, { ...headers, 'content-length': String(Buffer.byteLength(text)) });
  response.end(text);
}

function writeHead(response: ServerResponse, status: number, index: number, headers: Headers): void {
  response.writeHead(status, { ...COMMON_HEADERS, 'quorate-index': index, ...headers });
}

async function sendPieces(
  response: ServerResponse,
  answer: Extract<RouteAnswer, { kind: 'stream' }>,
  context: AnswerContext,
): Promise<void> {
  try {
    for await (const piece of answer.pieces) {
      if (response.destroyed) return;
      if (!response.write(piece, (error) => error ?? answer.onWritten?.(piece))) await drained(response);
    }
    if (!response.destroyed) response.end();
  } catch (error) {
    if (response.destroyed) return;
    context.onLateError(error);
    // A broken connection shows the client that the answer is incomplete.
    if (answer.onError === undefined) response.destroy();
    else response.end(answer.onError(error));
  }
}

/**
 * Drops the body of an answer. The iteration is started and then closed, because a generator that never started would
 * not release its resources.
 */
export async function discardAnswer(answer: RouteAnswer): Promise<void> {
  if (answer.kind !== 'stream') return;
  try {
    for await (const _ of answer.pieces) break;
  } catch {
    // Pieces that follow a log or events end with an error once the response has closed.
  }
}

/** Waits while the client reads more slowly than the answer is produced. Resolves too when the client is gone. */
function drained(response: ServerResponse): Promise<void> {
  if (response.destroyed || !response.writableNeedDrain) return Promise.resolve();
  return new Promise((resolve) => {
    function done(): void {
      response.off('drain', done).off('close', done);
      resolve();
    }
    response.on('drain', done).on('close', done);
  });
}
