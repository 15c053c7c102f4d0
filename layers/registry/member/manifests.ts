import { hash } from 'node:crypto';
import { Readable } from 'node:stream';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { formatName, parseName } from '../../../src/content/cas/digest.ts';
import { type ContentName, nameKey, type NameReference } from '../../../src/content/content-name.ts';
import { INDEX_ATTRIBUTE } from '../../../src/content/images/manifest-links.ts';
import { isDigest, nameOfImage, type ImageRepository } from '../../../src/content/images/repository.ts';
import { type ClusterState, type NewName, sizesOfName } from '../../../src/state/index.ts';
import { NO_RETENTION } from '../../../node/blobs/index.ts';
import { singleChunk } from '../../../node/platform/streams/single-chunk.ts';
import { type RouteAnswer, type Headers, mediaType, readBytes } from '../../../node/server/index.ts';
import { contentAnswer, findByDigest } from './content.ts';
import { findLostBlobs } from './lost-blobs.ts';
import { type ManifestSummary, summarizeManifest } from './manifest.ts';
import { RegistryError } from './registry-error.ts';
import { parseTag } from './registry-path.ts';
import { type RegistryContext, type RegistryRequest, queryValues } from './registry-request.ts';
import { findManifest, hasBlob, type ManifestAttributes, uploadName } from './repository.ts';

/** The maximum size of a manifest. Clients rely on 4 MiB being accepted, and do not read larger manifests. */
const MANIFEST_BYTES = { name: 'manifestBytes', value: LIMITS.manifestBytes } as const;
/** The number of tags that one request may set. The state has a copy of the list of blobs for each tag. */
const TAGS_AT_ONCE = 20;
/** The number of blobs whose sizes are queried concurrently. */
const CONCURRENT_STATS = 16;

export async function getManifest(
  context: RegistryContext,
  repository: ImageRepository,
  reference: string,
  request: RegistryRequest,
): Promise<RouteAnswer> {
  const find = (state: ClusterState): ContentName | null => {
    const image = findManifest(state, repository, reference);
    // HEAD also counts as a use, because a client that already has the image asks only for the digest of its tag.
    if (image !== null) context.uses.recordImage(state, image);
    return image;
  };
  const found = isDigest(reference)
    ? await findByDigest(context, find)
    : await context.core.state.read('linearizable', find);
  if (found === null) throw unknownManifest();
  const { mediaType: type = '' } = found.attributes;
  const answer = await contentAnswer(context, found.digest, { 'content-type': type }, request);
  if (answer === null) throw unknownManifest();
  return answer;
}

/** Stores the manifest as a blob, and records it in the repository under its digest and under each of its tags. */
export async function putManifest(
  context: RegistryContext,
  repository: ImageRepository,
  reference: string,
  request: RegistryRequest,
): Promise<RouteAnswer> {
  const { core, blobs } = context;
  const bytes = await readBytes(request.raw, MANIFEST_BYTES);
  const name = isDigest(reference) ? parseName(reference).function : 'sha256';
  const digest = formatName({ function: name, hash: hash(name, bytes) });
  if (isDigest(reference) && reference !== digest) {
    throw new RegistryError('DIGEST_INVALID', `the manifest has the digest ${digest}`);
  }
  const given = queryValues(request.query, 'tag');
  const tags = (isDigest(reference) ? given : [reference, ...given]).map(parseTag);
  if (tags.length > TAGS_AT_ONCE) {
    throw new RegistryError('UNSUPPORTED', `one request may set at most ${TAGS_AT_ONCE} tags`, { status: 414 });
  }
  const manifest = summarizeManifest(bytes, mediaType(request.raw));
  const content = await core.state.read('linearizable', (state) => contentOf(state, repository, manifest));
  await expectBlobs(context, content.parts);
  refuseMissing(await findLostBlobs(blobs, [...content.files, ...content.childParts]));
  const size = bytes.length;
  const files = await measureBlobs(context, content.files);
  await blobs.put(parseName(digest), singleChunk(bytes), {
    size,
    keepUntil: NO_RETENTION,
    project: repository.project,
  });
  const { parts, attributes } = content;
  const sizes = [size, ...parts.map((part) => files.get(part) ?? 0)];
  const named = {
    digest,
    content: 'blob',
    parts,
    bytes: sizes.reduce((sum, one) => sum + one, content.childBytes),
    ...(await core.state.read('stale', (state) => sizesOfName(state, sizes))),
    attributes,
    ttlMs: null,
  } as const;
  const set = [digest, ...new Set(tags)].map((tagOrDigest): NewName => ({
    ...nameOfImage(repository, tagOrDigest),
    ...named,
  }));
  // The manifest keeps its blobs from now on, so their temporary upload names are deleted.
  const deleted = content.uploads;
  const needed = manifest.manifests.map((child) => nameOfImage(repository, child));
  await core.state.propose(request.identity, { kind: 'changeNames', set, deleted, needed, owner: null }, () => null);
  const headers: Headers = {
    location: `/v2/${repository.name}/manifests/${digest}`,
    'docker-content-digest': digest,
    ...(manifest.subject === null ? {} : { 'oci-subject': manifest.subject }),
    ...(given.length === 0 ? {} : { 'oci-tag': tags.join(', ') }),
  };
  return { kind: 'empty', status: 201, headers };
}

interface ManifestContent extends Pick<NewName, 'parts' | 'attributes'> {
  /** The parts that are not manifests. */
  readonly files: readonly string[];
  /** The total size of the manifests that an index lists, including their blobs. */
  readonly childBytes: number;
  /** The blobs of the manifests that an index lists, directly or through other indexes. */
  readonly childParts: readonly string[];
  /** The upload names of those of the manifest's blobs that no manifest listed before. */
  readonly uploads: readonly NameReference[];
}

/** @throws RegistryError if the repository lacks something that the manifest lists */
function contentOf(state: ClusterState, repository: ImageRepository, manifest: ManifestSummary): ManifestContent {
  const children = manifest.manifests.map((digest) => findManifest(state, repository, digest));
  refuseMissing([
    ...manifest.blobs.filter((digest) => !hasBlob(state, repository, digest)),
    ...manifest.manifests.filter((_, at) => children[at] === null),
  ]);
  const foreign = manifest.foreign.filter((digest) => hasBlob(state, repository, digest));
  const files = [...new Set([...manifest.blobs, ...foreign])];
  const parts = [...new Set([...files, ...manifest.manifests])];
  if (parts.length > LIMITS.contentParts) {
    const text = `the manifest lists more than ${LIMITS.contentParts} blobs (contentParts)`;
    throw new RegistryError('MANIFEST_INVALID', text);
  }
  const { subject, artifactType } = manifest;
  const attributes: ManifestAttributes = {
    mediaType: manifest.mediaType,
    ...(manifest.manifests.length === 0 ? {} : INDEX_ATTRIBUTE),
    ...(subject === null ? {} : { subject }),
    ...(artifactType === null ? {} : { artifactType }),
  };
  const childBytes = children.reduce((sum, child) => sum + (child?.bytes ?? 0), 0);
  const uploads = parts.map((part) => uploadName(repository, part)).filter((name) => state.names.has(nameKey(name)));
  const childParts = new Set(children.flatMap((child) => child?.parts ?? []));
  // The loop also visits the parts that it adds.
  for (const digest of childParts)
    for (const part of findManifest(state, repository, digest)?.parts ?? []) childParts.add(part);
  return { parts, files, childBytes, childParts: [...childParts], attributes: { ...attributes }, uploads };
}

/** Throws unless all blobs exist. The check also keeps them at least until the manifest is named. */
async function expectBlobs({ blobs }: RegistryContext, digests: readonly string[]): Promise<void> {
  const missing = digests.length === 0 ? [] : await blobs.missing(digests.map(parseName));
  // `stat` throws if an unreachable member may have the blob, which is then not reported as missing.
  if (missing[0] !== undefined) await blobs.stat(missing[0]);
  refuseMissing(missing.map(formatName));
}

/** Returns the stored size of each blob. The sizes in a manifest are only what its client declares. */
async function measureBlobs(
  { blobs }: RegistryContext,
  digests: readonly string[],
): Promise<ReadonlyMap<string, number>> {
  const measure = async (digest: string): Promise<readonly [string, number]> => {
    const found = await blobs.stat(parseName(digest));
    if (found === null) refuseMissing([digest]);
    return [digest, found?.size ?? 0];
  };
  return new Map(await Readable.from(digests).map(measure, { concurrency: CONCURRENT_STATS }).toArray());
}

function refuseMissing(digests: readonly string[]): void {
  const [first] = digests;
  if (first === undefined) return;
  const others = digests.length === 1 ? '' : ` and ${digests.length - 1} more`;
  throw new RegistryError('MANIFEST_BLOB_UNKNOWN', `the repository does not have ${first}${others}`, {
    detail: digests.map((digest) => ({ digest })),
  });
}

/** Deletes a tag, or a manifest with its tags and all that only it needs. */
export async function deleteManifest(
  { core }: RegistryContext,
  repository: ImageRepository,
  reference: string,
  { identity }: RegistryRequest,
): Promise<RouteAnswer> {
  if (!isDigest(reference)) {
    await core.state.read('linearizable', (state) => {
      if (findManifest(state, repository, reference) === null) throw unknownManifest();
    });
    const deleted = [nameOfImage(repository, reference)];
    await core.state.propose(identity, { kind: 'changeNames', set: [], deleted, owner: null }, () => null);
    return { kind: 'empty', status: 202 };
  }
  const { project, path } = repository;
  try {
    await core.state.propose(identity, { kind: 'deleteManifest', project, path, digest: reference }, () => null);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    if (error.code === 'notFound') throw unknownManifest();
    if (error.code === 'conflict') throw new RegistryError('UNSUPPORTED', error.message, { status: 405 });
    throw error;
  }
  return { kind: 'empty', status: 202 };
}

function unknownManifest(): RegistryError {
  return new RegistryError('MANIFEST_UNKNOWN', 'the repository does not have this manifest');
}
