import { Fault } from '../../../src/base/errors.ts';
import type { ImageRepository } from '../../../src/content/images/repository.ts';
import { type ClusterState, type NewName, sizesOfName } from '../../../src/state/index.ts';
import type { RouteAnswer } from '../../../node/server/index.ts';
import { contentAnswer, findByDigest } from './content.ts';
import { RegistryError } from './registry-error.ts';
import type { RegistryContext, RegistryRequest } from './registry-request.ts';
import { findManifestUsing, hasBlob, uploadName } from './repository.ts';

/** How long an uploaded blob is kept while no manifest lists it. */
const UPLOADED_TTL_MS = 24 * 60 * 60 * 1000;

/** Serves a blob, which is possible only through a repository that has it. */
export async function getBlob(
  context: RegistryContext,
  repository: ImageRepository,
  digest: string,
  request: RegistryRequest,
): Promise<RouteAnswer> {
  const isThere = (state: ClusterState) => hasBlob(state, repository, digest) || null;
  if ((await findByDigest(context, isThere)) === null) throw unknownBlob();
  try {
    const answer = await contentAnswer(context, digest, {}, request);
    if (answer !== null) return answer;
  } catch (error) {
    // Clients ask with HEAD before they push. If all members that have the blob are unreachable, HEAD reports it as
    // unknown, so that the client uploads it again.
    const isUnavailable = error instanceof Fault && error.code === 'blobUnavailable';
    if (!isUnavailable || request.raw.method !== 'HEAD') throw error;
  }
  throw unknownBlob();
}

/** Adds a blob that was just stored to the repository. */
export async function nameBlob(
  { core }: RegistryContext,
  repository: ImageRepository,
  { digest, bytes }: Pick<NewName, 'digest' | 'bytes'>,
  { identity }: RegistryRequest,
): Promise<RouteAnswer> {
  const content = { digest, content: 'blob', parts: [], bytes, attributes: {}, ttlMs: UPLOADED_TTL_MS } as const;
  const sizes = await core.state.read('stale', (state) => sizesOfName(state, [bytes]));
  const set = [{ ...uploadName(repository, digest), ...content, ...sizes }];
  await core.state.propose(identity, { kind: 'changeNames', set, deleted: [], owner: null }, () => null);
  const location = `/v2/${repository.name}/blobs/${digest}`;
  const headers = { location, 'docker-content-digest': digest };
  return { kind: 'empty', status: 201, headers };
}

/** Removes a blob from the repository, unless a manifest needs it. */
export async function deleteBlob(
  { core }: RegistryContext,
  repository: ImageRepository,
  digest: string,
  { identity }: RegistryRequest,
): Promise<RouteAnswer> {
  const manifest = await core.state.read('linearizable', (state) => {
    if (!hasBlob(state, repository, digest)) throw unknownBlob();
    return findManifestUsing(state, repository, digest)?.digest;
  });
  if (manifest !== undefined) {
    throw new RegistryError('UNSUPPORTED', `delete the manifest ${manifest} first, which references this blob`, {
      status: 405,
    });
  }
  const deleted = [uploadName(repository, digest)];
  await core.state.propose(identity, { kind: 'changeNames', set: [], deleted, owner: null }, () => null);
  return { kind: 'empty', status: 202 };
}

function unknownBlob(): RegistryError {
  return new RegistryError('BLOB_UNKNOWN', 'the repository does not have this blob');
}
