import type { IncomingHttpHeaders } from 'node:http';
import { holderOf } from '../../../../src/access/auth.ts';
import {
  findBlob,
  findMissingBlobs,
  putBlob,
  putBlobPart,
  putBlobs,
  readBlob,
} from '../../../../src/api/endpoints/blobs.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type BlobName, blobName, type Digest, formatName, parseFileName } from '../../../../src/content/cas/digest.ts';
import type { BlobStore } from '../../../blobs/api/blob-store.ts';
import { readChunks } from '../requests/body.ts';
import { HttpError } from '../requests/problem.ts';
import { type Answer, handle, type Headers, json, type Route, type RouteInput } from '../requests/route.ts';
import { checkPreconditions, parseRange, rangeOf } from './preconditions.ts';

/** What the routes need of the blobs. */
export type ServedBlobs = Pick<BlobStore, 'put' | 'putAll' | 'putPart' | 'open' | 'stat' | 'missing' | 'exportAll'>;

export function blobRoutes(blobs: ServedBlobs): readonly Route[] {
  return [
    handle(putBlob, async ({ params, headers, raw, identity }) => {
      const announced = headers['content-length'];
      checkAnnounced(Number(announced ?? 0));
      const request = { project: holderOf(identity), ...(announced !== undefined && { size: Number(announced) }) };
      const { size, existed, copies } = await blobs.put(blobName('sha256', params.hash), readChunks(raw), request);
      return {
        kind: 'json',
        status: existed ? 200 : 201,
        body: { hash: params.hash, size, copies },
        headers: { location: `/v1/blobs/sha256/${params.hash}` },
      };
    }),
    handle(putBlobPart, async ({ params, query: { size, ...position }, raw, identity }) => {
      const [digest, project] = [{ ...blobName('sha256', params.hash), size }, holderOf(identity)];
      const part = { ...position, digest, owner: `project ${project}`, project, keepUntil: null };
      return json(await blobs.putPart(part, readChunks(raw)));
    }),
    handle(putBlobs, async ({ raw }) => json({ names: await blobs.putAll(readChunks(raw)) })),
    handle(findMissingBlobs, async ({ body }) => {
      const missing = await blobs.missing(body.names.map(parseFileName));
      return json({ missing: missing.map(formatName) });
    }),
    handle(readBlob, async ({ params: { hash }, ...request }) =>
      bytesOf(blobs, { ...blobName('sha256', hash), ...(await expectBlob(blobs, hash)) }, request),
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

/** The whole blob, the requested range, or 304 for a client that has it. @throws HttpError `preconditionFailed` */
export async function bytesOf(
  blobs: Pick<ServedBlobs, 'open'>,
  { size, ...name }: Digest,
  { headers: wanted, raw }: Pick<RouteInput<unknown, unknown, unknown>, 'headers' | 'raw'>,
): Promise<Extract<Answer, { readonly kind: 'empty' | 'stream' }>> {
  const own = blobHeaders(name);
  if (isUnmodified(wanted, own.etag)) return { kind: 'empty', status: 304, headers: own };
  const range = parseRange(raw.method === 'GET' ? rangeOf(wanted, own.etag) : undefined, size);
  switch (range.kind) {
    case 'whole': {
      const { stream } = await blobs.open(name);
      const headers = { ...own, 'content-length': String(size) };
      return { kind: 'stream', status: 200, headers, pieces: holdBackLastChunk(stream) };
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

/** Whether the client has this file already. @throws HttpError `preconditionFailed` */
function isUnmodified(headers: IncomingHttpHeaders, etag: string): boolean {
  const precondition = checkPreconditions(headers, etag);
  if (precondition === 'failed') {
    throw new HttpError('preconditionFailed', `If-Match does not match; the ETag is ${etag}`, { etag });
  }
  return precondition === 'notModified';
}

/**
 * Sends the last piece only after the store has checked the whole blob, so that a damaged one never arrives complete.
 */
async function* holdBackLastChunk(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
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

/** The bytes are untrusted, so a browser may only save them. */
function blobHeaders(name: BlobName): Headers & { readonly etag: string } {
  return {
    'content-type': 'application/octet-stream',
    'content-disposition': 'attachment',
    'accept-ranges': 'bytes',
    etag: `"${formatName(name)}"`,
  };
}
