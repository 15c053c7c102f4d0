import type { IncomingMessage } from 'node:http';
import type { BodyRule } from '../../../../src/api/endpoints/endpoint.ts';
import { decodeText } from '../../../../src/base/decode-text.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { HttpError } from './problem.ts';

/** A request is ended when nothing of its body arrives for this long. */
const BODY_IDLE_MS = 60_000;
/** A body that is read as a whole must be complete within this time. */
const BODY_TOTAL_MS = 60_000;

/** The type that curl sends with `-d` by default. */
const CURL_DEFAULT = 'application/x-www-form-urlencoded';

/** Returns the media type in lower case and without its parameters, or null if the client named none. */
export function mediaType(raw: IncomingMessage): string | null {
  const header = raw.headers['content-type'];
  if (header === undefined) return null;
  const end = header.indexOf(';');
  return (end === -1 ? header : header.slice(0, end)).trim().toLowerCase();
}

export function hasBody(raw: IncomingMessage): boolean {
  const length = raw.headers['content-length'];
  return raw.headers['transfer-encoding'] !== undefined || (length !== undefined && length !== '0');
}

/** @throws HttpError `unsupportedMediaType` */
export function checkMediaType(rule: BodyRule, raw: IncomingMessage): void {
  const isEncoded = (raw.headers['content-encoding'] ?? 'identity') !== 'identity';
  if (isEncoded && !('encoding' in rule)) {
    throw new HttpError('unsupportedMediaType', 'the body must be sent without a content encoding');
  }
  const type = mediaType(raw);
  const accepted = acceptedTypes(rule);
  if (accepted === null || (type === null && accepted.untyped)) return;
  if (type !== null && accepted.types.includes(type)) return;
  throw new HttpError('unsupportedMediaType', `the Content-Type must be ${accepted.types[0] ?? 'omitted'}`);
}

function acceptedTypes(rule: BodyRule): { readonly types: readonly string[]; readonly untyped: boolean } | null {
  switch (rule.kind) {
    case 'json':
      return rule.types === 'json'
        ? { types: ['application/json'], untyped: false }
        : { types: ['application/json', CURL_DEFAULT], untyped: true };
    case 'stream':
      return rule.types === null ? null : { types: [...rule.types, CURL_DEFAULT], untyped: true };
  }
}

/**
 * Reads the whole body as text.
 * @throws Rejection `tooLarge`, `invalidRequest` if it is not text; Fault `timedOut` if it does not arrive
 */
export async function readText(
  raw: IncomingMessage,
  limit: { readonly name: string; readonly value: number },
): Promise<string> {
  return decodeText(await readBytes(raw, limit), 'the body');
}

/**
 * Reads the whole body.
 * @throws Rejection `tooLarge`; Fault `timedOut` if it does not arrive
 */
export async function readBytes(
  raw: IncomingMessage,
  limit: { readonly name: string; readonly value: number },
): Promise<Buffer> {
  if (Number(raw.headers['content-length'] ?? 0) > limit.value) throw tooLarge(limit);
  return await new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    const timer = setTimeout(() => finish(new Fault('timedOut', 'timed out reading the request body')), BODY_TOTAL_MS);
    function finish(error: Error | null): void {
      clearTimeout(timer);
      raw.off('data', onData).off('end', onEnd).off('error', onLost).off('close', onLost);
      if (error !== null) reject(error);
      else resolve(chunks.length === 1 && chunks[0] !== undefined ? chunks[0] : Buffer.concat(chunks, length));
    }
    function onData(chunk: Buffer): void {
      length += chunk.length;
      if (length > limit.value) finish(tooLarge(limit));
      else chunks.push(chunk);
    }
    const onEnd = (): void => finish(null);
    const onLost = (): void =>
      finish(new Rejection('invalidRequest', 'the connection closed before the body was complete'));
    raw.on('data', onData).on('end', onEnd).on('error', onLost).on('close', onLost);
  });
}

function tooLarge(limit: { readonly name: string; readonly value: number }): Rejection {
  return new Rejection('tooLarge', `the body is larger than ${limit.value} bytes`, { limit });
}

/**
 * Yields the body as it arrives. When the loop is left early, the rest is discarded, because many clients read the
 * answer only after they have sent everything.
 * @throws Fault `timedOut` if nothing arrives for a while; the request's own error if the client is gone
 */
export async function* readChunks(raw: IncomingMessage, idleMs: number = BODY_IDLE_MS): AsyncGenerator<Buffer, void> {
  const iterator = raw.iterator({ destroyOnReturn: false }) as AsyncIterator<Buffer>;
  let timer: NodeJS.Timeout | null = null;
  try {
    for (;;) {
      timer = setTimeout(() => raw.destroy(new Fault('timedOut', 'the request body stalled')), idleMs);
      const next = await iterator.next();
      clearTimeout(timer);
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    if (timer !== null) clearTimeout(timer);
    await iterator.return?.();
    raw.resume();
  }
}
