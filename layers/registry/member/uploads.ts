import { shareHolder } from '../../../src/access/auth.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { parseName } from '../../../src/content/cas/digest.ts';
import type { ImageRepository } from '../../../src/content/images/repository.ts';
import type { PutRequest } from '../../../node/blobs/index.ts';
import { type RouteAnswer, hasBody, type Headers, readChunks } from '../../../node/server/index.ts';
import { nameBlob } from './blobs.ts';
import { RegistryError } from './registry-error.ts';
import { parseFunction, parseOwnDigest } from './registry-path.ts';
import { type RegistryContext, type RegistryRequest, queryValue } from './registry-request.ts';

/** Mounts a blob from another repository, stores the blob in this request, or begins an upload, as the query asks. */
export async function beginUpload(
  context: RegistryContext,
  repository: ImageRepository,
  request: RegistryRequest,
): Promise<RouteAnswer> {
  const { blobs } = context;
  const mounted = queryValue(request.query, 'mount');
  if (mounted !== null) {
    const digest = parseOwnDigest(mounted);
    const name = parseName(digest);
    // `missing` also keeps the blob until it is named. Anyone who may push may use any blob of the cluster, so `from`
    // is ignored.
    const isMissing = (await blobs.missing([name])).length > 0;
    const found = isMissing ? null : await blobs.stat(name);
    if (found !== null) return await nameBlob(context, repository, { digest, bytes: found.size }, request);
  }
  const given = queryValue(request.query, 'digest');
  if (given !== null && mounted === null) {
    const digest = parseOwnDigest(given);
    const { size } = await blobs.put(parseName(digest), readChunks(request.raw), putRequest(request));
    return await nameBlob(context, repository, { digest, bytes: size }, request);
  }
  parseFunction(queryValue(request.query, 'digest-algorithm') ?? 'sha256');
  const id = await blobs.uploads.begin(shareHolder(request.identity));
  return { kind: 'empty', status: 202, headers: progressHeaders(repository, id, 0) };
}

function putRequest({ headers, identity }: RegistryRequest): PutRequest {
  const length = headers['content-length'];
  return { project: shareHolder(identity), ...(length !== undefined && { size: Number(length) }) };
}

export async function uploadStatus(
  { blobs }: RegistryContext,
  repository: ImageRepository,
  id: string,
): Promise<RouteAnswer> {
  const size = await withUploadErrors(() => blobs.uploads.size(id));
  return { kind: 'empty', status: 204, headers: progressHeaders(repository, id, size) };
}

export async function appendToUpload(
  context: RegistryContext,
  repository: ImageRepository,
  id: string,
  request: RegistryRequest,
): Promise<RouteAnswer> {
  const size = await append(context, repository, id, request);
  return { kind: 'empty', status: 202, headers: progressHeaders(repository, id, size) };
}

/** Appends what the request contains, if anything, and makes the upload a blob of the repository. */
export async function finishUpload(
  context: RegistryContext,
  repository: ImageRepository,
  id: string,
  request: RegistryRequest,
): Promise<RouteAnswer> {
  const digest = parseOwnDigest(queryValue(request.query, 'digest') ?? '');
  if (hasBody(request.raw)) await append(context, repository, id, request);
  const { size } = await withUploadErrors(() => context.blobs.uploads.finish(id, parseName(digest)));
  return await nameBlob(context, repository, { digest, bytes: size }, request);
}

export async function cancelUpload({ blobs }: RegistryContext, id: string): Promise<RouteAnswer> {
  await withUploadErrors(() => blobs.uploads.drop(id));
  return { kind: 'empty', status: 204 };
}

async function append(
  { blobs: { uploads } }: RegistryContext,
  repository: ImageRepository,
  id: string,
  { headers, raw }: RegistryRequest,
): Promise<number> {
  const range = chunkOf(headers['content-range'], headers['content-length']);
  if (range === null) return await withUploadErrors(() => uploads.append(id, null, readChunks(raw)));
  const size = await withUploadErrors(() => uploads.size(id));
  if (range.start !== size) {
    const message = `the upload has ${size} bytes, so the next chunk must begin at that offset`;
    throw new RegistryError('BLOB_UPLOAD_INVALID', message, {
      status: 416,
      headers: progressHeaders(repository, id, size),
    });
  }
  return await withUploadErrors(() => uploads.append(id, size, readChunks(raw)));
}

/** Returns the offset of a chunk from its Content-Range, or null if the client sent none and just appends. */
function chunkOf(range: string | undefined, length: string | undefined): { readonly start: number } | null {
  if (range === undefined) return null;
  const [, first, last] = /^(?:bytes[ =])?(\d{1,15})-(\d{1,15})(?:\/.*)?$/.exec(range) ?? [];
  if (first === undefined) {
    throw new RegistryError('BLOB_UPLOAD_INVALID', 'the Content-Range is malformed: it must be FIRST-LAST, in bytes');
  }
  if (length !== undefined && Number(last) - Number(first) + 1 !== Number(length)) {
    throw new RegistryError('SIZE_INVALID', 'the Content-Range and the Content-Length do not match');
  }
  return { start: Number(first) };
}

/** Turns the errors of uploads into those of the specification. */
async function withUploadErrors<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    if (error.code === 'notFound') throw new RegistryError('BLOB_UPLOAD_UNKNOWN', error.message);
    if (error.code === 'conflict') throw new RegistryError('BLOB_UPLOAD_INVALID', error.message, { status: 416 });
    throw error;
  }
}

/**
 * Returns the headers that report the state of an upload. As in other registries, an empty upload has the range `0-0`.
 */
function progressHeaders({ name }: ImageRepository, id: string, size: number): Headers {
  return {
    location: `/v2/${name}/blobs/uploads/${id}`,
    range: `0-${Math.max(0, size - 1)}`,
    'docker-upload-uuid': id,
  };
}
