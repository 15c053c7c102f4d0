import { shareHolder } from '../../../src/access/auth.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { formatName, parseName } from '../../../src/content/cas/digest.ts';
import { type MirroredRepository, repositoryAt } from '../../../src/content/images/image-name.ts';
import type { RouteAnswer } from '../../../node/server/index.ts';
import { contentAnswer } from './content.ts';
import { RegistryError } from './registry-error.ts';
import type { RegistryPath } from './registry-path.ts';
import type { RegistryContext, RegistryRequest } from './registry-request.ts';

/**
 * Serves the images of other registries, such as `docker.io/library/debian`, if this node mirrors them. They are
 * read-only.
 */
export async function serveMirrored(
  context: RegistryContext,
  method: string,
  path: RegistryPath,
  request: RegistryRequest,
): Promise<RouteAnswer> {
  const { project: registry, path: name } = path.repository;
  if (method !== 'GET') {
    const text = `images of ${registry} cannot be changed here: push to ${registry}, or under a name without a host`;
    throw new RegistryError('UNSUPPORTED', text, { status: 405, headers: { allow: 'GET, HEAD' } });
  }
  if (!context.mirror.has(registry)) {
    const text = `this node does not mirror ${registry}: see --mirror`;
    throw new RegistryError('NAME_UNKNOWN', text);
  }
  const repository = repositoryAt(registry, name);
  const holder = shareHolder(request.identity);
  if (path.kind === 'manifest') {
    const found = await orUnknown('MANIFEST_UNKNOWN', () =>
      context.mirror.manifest(repository, path.reference, holder),
    );
    // The distribution specification defines this form of warnings, which clients show.
    const warning = `299 - "${registry} is unreachable; this is the last known image of the tag"`;
    const headers = { 'content-type': found.mediaType, ...(found.mayBeStale && { warning }) };
    const answer = await contentAnswer(context, formatName(found.name), headers, request);
    if (answer !== null) return answer;
    throw new RegistryError('MANIFEST_UNKNOWN', 'the manifest has just been removed');
  }
  if (path.kind === 'blob') {
    const answer = await orUnknown('BLOB_UNKNOWN', () => blobAnswer(context, repository, path.digest, request));
    if (answer !== null) return answer;
    throw new RegistryError('BLOB_UNKNOWN', 'the blob has just been removed');
  }
  throw new RegistryError('UNSUPPORTED', `only manifests and blobs of ${registry} are served`, { status: 404 });
}

/**
 * Returns the answer for a mirrored blob, or null if it has just been removed. A layer whose download takes long is
 * passed on while it arrives, because clients wait only briefly for an answer to begin.
 */
async function blobAnswer(
  context: RegistryContext,
  repository: MirroredRepository,
  digest: string,
  request: RegistryRequest,
): Promise<RouteAnswer | null> {
  const { mirror } = context;
  const name = parseName(digest);
  const holder = shareHolder(request.identity);
  const arrival = await mirror.beginFetch(repository, name, holder);
  if (arrival === null) return await contentAnswer(context, digest, {}, request);
  const { size } = arrival;
  if (size !== null) {
    const open: RegistryContext['blobs']['open'] = async (_, range) => ({
      size,
      stream: await mirror.openArrival(arrival, range),
    });
    return await contentAnswer({ blobs: { stat: async () => ({ size }), open } }, digest, {}, request);
  }
  // Without the size, only the whole layer can be passed on.
  if (request.raw.method === 'HEAD' || !/^(?:bytes=0-)?$/.test(request.headers.range ?? '')) {
    await mirror.provide(repository, 'blob', name, holder);
    return await contentAnswer(context, digest, {}, request);
  }
  const headers = { 'content-type': 'application/octet-stream', 'docker-content-digest': digest };
  return { kind: 'stream', status: 200, headers, pieces: await mirror.openArrival(arrival) };
}

/** Converts the rejection `notFound` to the given code of the specification, because clients act on these codes. */
async function orUnknown<Result>(
  code: 'MANIFEST_UNKNOWN' | 'BLOB_UNKNOWN',
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof Rejection && error.code === 'notFound' ? new RegistryError(code, error.message) : error;
  }
}
