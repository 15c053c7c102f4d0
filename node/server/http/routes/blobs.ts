import type { IncomingHttpHeaders } from 'node:http';
import { shareHolder } from '../../../../src/access/auth.ts';
import { allowsIn } from '../../../../src/access/grants.ts';
import {
  findBlob,
  findMissingBlobs,
  putBlob,
  putBlobPart,
  putBlobs,
  readBlob,
  uploadTree,
} from '../../../../src/api/endpoints/blobs.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import {
  type BlobName,
  blobName,
  type Digest,
  formatName,
  parseFileBlobName,
} from '../../../../src/content/cas/digest.ts';
import type { BlobStore } from '../../../blobs/index.ts';
import { readChunks } from '../requests/body.ts';
import { HttpError } from '../requests/problem.ts';
import { type RouteAnswer, handle, type Headers, json, type HttpRoute, type RouteInput } from '../requests/route.ts';

/** What the routes need of the blobs. */
export type ServedBlobs = Pick<
  BlobStore,
  'put' | 'putAll' | 'putArchive' | 'putPart' | 'open' | 'stat' | 'missing' | 'exportAll' | 'keepAsLog'
>;

export type Precondition = 'met' | 'notModified' | 'failed';

export type RequestedRange =
  | { readonly kind: 'whole' }
  /** `end` is the last byte. */
  | { readonly kind: 'part'; readonly start: number; readonly end: number }
  | { readonly kind: 'unsatisfiable' };

const WHOLE: RequestedRange = { kind: 'whole' };

export function blobRoutes(blobs: ServedBlobs): readonly HttpRoute[] {
  return [
    handle(putBlob, async ({ params, headers, raw, identity }) => {
      const announced = headers['content-length'];
      checkAnnounced(Number(announced ?? 0));
      const request = { project: shareHolder(identity), ...(announced !== undefined && { size: Number(announced) }) };
      const { size, existed, copies } = await blobs.put(blobName('sha256', params.hash), readChunks(raw), request);
      return {
        kind: 'json',
        status: existed ? 200 : 201,
        body: { hash: params.hash, size, copies },
        headers: { location: `/v1/blobs/sha256/${params.hash}` },
      };
    }),
    handle(putBlobPart, async ({ params, query: { size, ...position }, raw, identity }) => {
      const digest = { ...blobName('sha256', params.hash), size };
      const project = shareHolder(identity);
      const part = { ...position, digest, owner: `project ${project}`, project, keepUntil: null };
      return json(await blobs.putPart(part, readChunks(raw)));
    }),
    handle(putBlobs, async ({ raw, identity }) =>
      json({ names: await blobs.putAll(readChunks(raw), shareHolder(identity)) }),
    ),
    handle(uploadTree, async ({ query: { project }, raw, identity }) => {
      if (project !== undefined && !allowsIn(identity, 'blobs:write', project)) {
        throw new Rejection('forbidden', `this needs the scope blobs:write in the project ${project}`);
      }
      return json({ rootDigest: await blobs.putArchive(readChunks(raw), project ?? shareHolder(identity)) });
    }),
    handle(findMissingBlobs, async ({ body }) => {
      const missing = await blobs.missing(body.names.map(parseFileBlobName));
      return json({ missing: missing.map(formatName) });
    }),
    handle(readBlob, async ({ params: { hash }, ...request }) =>
      serveBlob(blobs, { ...blobName('sha256', hash), ...(await expectBlob(blobs, hash)) }, request),
    ),
    handle(findBlob, async ({ params: { hash }, headers }) => {
      const { size } = await expectBlob(blobs, hash);
      const own = blobHeaders(blobName('sha256', hash));
      if (isUnmodified(headers, own.etag)) return { kind: 'empty', status: 304, headers: own };
      return { kind: 'empty', status: 200, headers: { ...own, 'content-length': String(size) } };
    }),
  ];
}

/** Refuses an announced size before a byte is read. The store limits the actual bytes. */
function checkAnnounced(bytes: number): void {
  if (bytes <= LIMITS.blobBytes) return;
  throw new Rejection('tooLarge', `a blob may have at most ${LIMITS.blobBytes} bytes`, {
    limit: { name: 'blobBytes', value: LIMITS.blobBytes },
  });
}

/**
 * Answers with the whole blob, the requested range, or 304 for a client that has it.
 * @throws HttpError `preconditionFailed`
 */
export async function serveBlob(
  blobs: Pick<ServedBlobs, 'open'>,
  { size, ...name }: Digest,
  { headers: wanted, raw }: Pick<RouteInput<unknown, unknown, unknown>, 'headers' | 'raw'>,
): Promise<Extract<RouteAnswer, { readonly kind: 'empty' | 'stream' }>> {
  const own = blobHeaders(name);
  if (isUnmodified(wanted, own.etag)) return { kind: 'empty', status: 304, headers: own };
  const range = parseRange(raw.method === 'GET' ? requestedRange(wanted, own.etag) : undefined, size);
  switch (range.kind) {
    case 'whole': {
      const { stream } = await blobs.open(name);
      const headers = { ...own, 'content-length': String(size) };
      return { kind: 'stream', status: 200, headers, pieces: delayLastChunk(stream) };
    }
    case 'part': {
      const { start, end } = range;
      const { stream } = await blobs.open(name, { start, end: end + 1 });
      const headers = {
        ...own,
        'content-length': String(end - start + 1),
        'content-range': `bytes ${start}-${end}/${size}`,
      };
      return { kind: 'stream', status: 206, headers, pieces: stream };
    }
    case 'unsatisfiable':
      throw new HttpError('rangeNotSatisfiable', `the blob has ${size} bytes`, { 'content-range': `bytes */${size}` });
  }
}

/**
 * Returns an error handler for blobs that once existed, which throws Rejection `gone` instead of `notFound`.
 * @param what names the missing content
 * @param advice says how to get it again
 */
export function throwGone(what: string, advice?: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof Rejection) || error.code !== 'notFound') throw error;
    const message = `${what} is gone: it was lost or evicted to free space, or the nodes that have it are unreachable`;
    throw new Rejection('gone', advice === undefined ? message : `${message}; ${advice}`);
  };
}

/**
 * Returns whether the client has this file already.
 * @throws HttpError `preconditionFailed`
 */
function isUnmodified(headers: IncomingHttpHeaders, etag: string): boolean {
  const precondition = checkPreconditions(headers, etag);
  if (precondition === 'failed') {
    throw new HttpError('preconditionFailed', `If-Match does not match; the ETag is ${etag}`, { etag });
  }
  return precondition === 'notModified';
}

/**
 * Evaluates `If-Match` and `If-None-Match` (RFC 9110 §13) for a request that reads a file. Files have a strong entity
 * tag and no date of change, so the conditions with a date are ignored.
 * @param etag the file's tag, with its quotes
 */
export function checkPreconditions(headers: IncomingHttpHeaders, etag: string): Precondition {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  if (match !== undefined && !matchesEtag(match, etag)) return 'failed';
  // If-None-Match uses weak comparison: a compressing proxy marks the tag as weak.
  if (noneMatch !== undefined && matchesEtag(noneMatch.replaceAll('W/"', '"'), etag)) return 'notModified';
  return 'met';
}

/** @param list tags separated by commas, or `*` for any file */
function matchesEtag(list: string, etag: string): boolean {
  return list.trim() === '*' || [...list.matchAll(/(?:W\/)?"[^"]*"/g)].some(([tag]) => tag === etag);
}

/**
 * Sends the last piece only after the store has checked the whole blob, so that a damaged one never arrives complete.
 */
export async function* delayLastChunk(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let last: Uint8Array | null = null;
  for await (const piece of stream) {
    if (last !== null) yield last;
    last = piece;
  }
  if (last !== null) yield last;
}

async function expectBlob(blobs: ServedBlobs, hash: string): Promise<{ readonly size: number }> {
  const found = await blobs.stat(blobName('sha256', hash));
  if (found === null) throw new Rejection('notFound', 'there is no such blob');
  return found;
}

/** Returns the headers of a blob. Its bytes are untrusted, so a browser may only save them. */
function blobHeaders(name: BlobName): Headers & { readonly etag: string } {
  return {
    'content-type': 'application/octet-stream',
    'content-disposition': 'attachment',
    'accept-ranges': 'bytes',
    etag: `"${formatName(name)}"`,
  };
}

/**
 * Returns the Range header, unless `If-Range` shows that it continues a download of another file. The client then gets
 * the whole file instead of a part that does not fit.
 */
function requestedRange({ range, 'if-range': ifRange }: IncomingHttpHeaders, etag: string): string | undefined {
  return ifRange === undefined || ifRange === etag ? range : undefined;
}

/** Parses the Range header of RFC 9110 §14. Several ranges and other units are ignored, as the RFC allows. */
export function parseRange(header: string | undefined, size: number): RequestedRange {
  const match = /^bytes=(\d{0,15})-(\d{0,15})$/.exec(header?.trim() ?? '');
  const [, first = '', last = ''] = match ?? [];
  if (first === '' && last === '') return WHOLE;
  if (first === '') return suffix(Number(last), size);
  const start = Number(first);
  const end = last === '' ? size - 1 : Math.min(Number(last), size - 1);
  if (last !== '' && Number(last) < start) return WHOLE;
  return start >= size ? { kind: 'unsatisfiable' } : { kind: 'part', start, end };
}

function suffix(length: number, size: number): RequestedRange {
  if (length === 0 || size === 0) return { kind: 'unsatisfiable' };
  return { kind: 'part', start: Math.max(0, size - length), end: size - 1 };
}
