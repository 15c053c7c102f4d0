import { parseName } from '../../../src/content/cas/digest.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import { type RouteAnswer, type Headers, HttpError, serveBlob } from '../../../node/server/index.ts';
import type { RegistryContext, RegistryRequest } from './registry-request.ts';

/**
 * Sends the bytes of a manifest or blob, or a range of them.
 * @returns null when no member has them any longer
 */
export async function contentAnswer(
  { blobs }: { readonly blobs: Pick<RegistryContext['blobs'], 'stat' | 'open'> },
  digest: string,
  own: Headers,
  request: RegistryRequest,
): Promise<RouteAnswer | null> {
  const name = parseName(digest);
  const found = await blobs.stat(name);
  if (found === null) return null;
  const headers = { 'docker-content-digest': digest, ...own };
  if (request.raw.method === 'HEAD') {
    const length = { 'content-length': String(found.size), 'accept-ranges': 'bytes' };
    return { kind: 'empty', status: 200, headers: { ...length, ...headers } };
  }
  checkRange(request.headers.range, found.size);
  const answer = await serveBlob(blobs, { ...name, size: found.size }, request);
  return { ...answer, headers: { ...answer.headers, ...headers } };
}

/**
 * Refuses a range that ends before it begins. Other routes ignore such a range, but tests of registries expect a
 * refusal.
 */
function checkRange(range: string | undefined, size: number): void {
  const [, start, end] = /^bytes=(\d+)-(\d+)$/.exec(range ?? '') ?? [];
  if (start === undefined || Number(end) >= Number(start)) return;
  throw new HttpError('rangeNotSatisfiable', 'the range ends before it begins', { 'content-range': `bytes */${size}` });
}

/**
 * Looks up something by its digest, or returns null. What a digest names never changes, so a hit in this node's own
 * state is enough, even while the cluster has no leader. Only a miss needs a linearizable read, because the content may
 * have been pushed to another node a moment ago.
 */
export async function findByDigest<Found>(
  { core }: Pick<RegistryContext, 'core'>,
  find: (state: ClusterState) => Found | null,
): Promise<Found | null> {
  return (await core.state.read('stale', find)) ?? (await core.state.read('linearizable', find));
}
