import { Rejection } from '../../../../src/base/errors.ts';
import { isJobId, type JobId } from '../../../../src/base/ids.ts';
import { blobName, type Digest, FILE_FUNCTIONS } from '../../../../src/content/cas/digest.ts';

export const COMPRESSORS = ['identity', 'zstd'] as const;
export type Compression = (typeof COMPRESSORS)[number];

/** A blob of an instance, and its compression during the transfer, as named in the ByteStream service. */
export interface BlobResource {
  readonly instance: string;
  readonly digest: Digest;
  readonly compression: Compression;
}

export interface UploadResource extends BlobResource {
  /** Identifies the upload, so that it can be resumed. */
  readonly upload: string;
}

/** Identifies the stdout or stderr of one attempt of an action. */
export interface LogStreamName {
  readonly job: JobId;
  readonly attempt: number;
  readonly stream: 'stdout' | 'stderr';
}

/** The segments that end the instance name. */
const KINDS = new Set(['blobs', 'compressed-blobs', 'uploads']);

const LOG_STREAM_NAME = /^operations\/([^/]+)\/logstreams\/(stdout|stderr)-([1-9]\d{0,8})$/;

/**
 * Parses `[INSTANCE/]blobs/[FUNCTION/]HASH/SIZE` or `[INSTANCE/]compressed-blobs/zstd/[FUNCTION/]HASH/SIZE`. The
 * function is omitted for SHA-256.
 * @throws Rejection `invalidRequest`
 */
export function parseBlobResource(name: string): BlobResource {
  const { instance, parts } = splitName(name);
  const { resource, rest } = readBlob(instance, parts, name);
  if (rest.length > 0) throw unreadable(name);
  return resource;
}

/**
 * Parses `[INSTANCE/]uploads/UUID/` followed by a name as in `parseBlobResource`. Additional segments at the end are
 * ignored, as the API requires.
 * @throws Rejection `invalidRequest`
 */
export function parseUploadResource(name: string): UploadResource {
  const { instance, parts } = splitName(name);
  const [kind, upload = '', ...blob] = parts;
  if (kind !== 'uploads' || upload === '') throw unreadable(name);
  return { ...readBlob(instance, blob, name).resource, upload };
}

/**
 * Returns the instance in the resource name of a blob or an upload.
 * @throws Rejection `invalidRequest`
 */
export function readInstanceName(name: string): string {
  return splitName(name).instance;
}

function splitName(name: string): { readonly instance: string; readonly parts: readonly string[] } {
  const segments = name.split('/');
  const at = segments.findIndex((segment) => KINDS.has(segment));
  if (at === -1) throw unreadable(name);
  return { instance: segments.slice(0, at).join('/'), parts: segments.slice(at) };
}

function readBlob(
  instance: string,
  [kind, ...following]: readonly string[],
  name: string,
): { readonly resource: BlobResource; readonly rest: readonly string[] } {
  const compression = kind === 'compressed-blobs' ? readCompression(following[0]) : 'identity';
  if (kind !== 'blobs' && kind !== 'compressed-blobs') throw unreadable(name);
  const blob = kind === 'blobs' ? following : following.slice(1);
  const named = FILE_FUNCTIONS.find((name) => name === blob[0]);
  const [hash = '', size = '', ...rest] = named === undefined ? blob : blob.slice(1);
  if (!/^\d{1,15}$/.test(size)) throw unreadable(name);
  const digest = { ...blobName(named ?? 'sha256', hash), size: Number(size) };
  return { resource: { instance, digest, compression }, rest };
}

function readCompression(text: string | undefined): Compression {
  const found = COMPRESSORS.find((known) => known === text);
  if (found !== undefined) return found;
  throw new Rejection('notSupported', `the compression ${JSON.stringify(text?.slice(0, 40))} is not supported`);
}

function unreadable(name: string): Rejection {
  return new Rejection(
    'invalidRequest',
    `${JSON.stringify(name.slice(0, 300))} is not a valid resource name for a blob`,
  );
}

/**
 * Returns the name of a log stream, such as `operations/JOB/logstreams/stdout-1`. The API places streams below the
 * resource that they belong to.
 */
export function formatLogStream({ job, attempt, stream }: LogStreamName): string {
  return `operations/${job}/logstreams/${stream}-${attempt}`;
}

/** Parses the name of a log stream. Returns null for any other name. */
export function parseLogStream(name: string): LogStreamName | null {
  const [, job = '', stream, attempt] = LOG_STREAM_NAME.exec(name) ?? [];
  if (!isJobId(job) || (stream !== 'stdout' && stream !== 'stderr')) return null;
  return { job, attempt: Number(attempt), stream };
}
