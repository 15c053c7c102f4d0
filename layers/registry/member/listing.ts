import { LIMITS } from '../../../src/base/limits.ts';
import { parseName } from '../../../src/content/cas/digest.ts';
import type { ContentName } from '../../../src/content/content-name.ts';
import { INDEX_TYPE, parseManifest } from '../../../src/content/images/manifest.ts';
import type { ImageRepository } from '../../../src/content/images/repository.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import type { RouteAnswer, Headers } from '../../../node/server/index.ts';
import { RegistryError } from './registry-error.ts';
import { type RegistryContext, type RegistryQuery, type RegistryRequest, queryValue } from './registry-request.ts';
import { referrersOf, repositoriesOf, tagsOf } from './repository.ts';

/** Pages are long, because many clients read only the first page of a list. */
const ITEMS_PER_PAGE = 10_000;

const REFERRERS_PER_PAGE = 100;
/** The total size of manifests at which a page of referrers ends. A page contains their annotations. */
const REFERRER_BYTES_PER_PAGE = LIMITS.manifestBytes;

export async function listTags(
  { core }: RegistryContext,
  repository: ImageRepository,
  { query }: RegistryRequest,
): Promise<RouteAnswer> {
  const all = await core.state.read('linearizable', (state) => {
    if (!state.names.images.has(repository.project, repository.path))
      throw new RegistryError('NAME_UNKNOWN', 'there is no such repository');
    return new Set(tagsOf(state, repository));
  });
  const { items: tags, headers } = selectPage(all, query, `/v2/${repository.name}/tags/list`);
  return { kind: 'json', status: 200, body: { name: repository.name, tags }, headers };
}

/**
 * Lists the names of all repositories. This endpoint is not in the specification, but many clients know it from Docker.
 */
export async function listRepositories({ core }: RegistryContext, query: RegistryQuery): Promise<RouteAnswer> {
  const { items: repositories, headers } = selectPage(
    await core.state.read('linearizable', repositoriesOf),
    query,
    '/v2/_catalog',
  );
  return { kind: 'json', status: 200, body: { repositories }, headers };
}

/** Returns at most `n` items after `last`, as the query specifies them, and the header that links to the next page. */
function selectPage(
  all: ReadonlySet<string>,
  query: RegistryQuery,
  path: string,
): { readonly items: readonly string[]; readonly headers: Headers } {
  const limit = Math.min(readPageSize(queryValue(query, 'n')), ITEMS_PER_PAGE);
  const last = queryValue(query, 'last');
  const following = [...all].filter((item) => last === null || item > last).toSorted();
  const items = following.slice(0, limit);
  const next = items.length < following.length ? items.at(-1) : undefined;
  return { items, headers: next === undefined ? {} : nextPage(path, { n: String(limit), last: next }) };
}

function readPageSize(text: string | null): number {
  if (text === null) return ITEMS_PER_PAGE;
  if (/^\d+$/.test(text)) return Number(text);
  throw new RegistryError('UNSUPPORTED', 'n must be a number');
}

function nextPage(path: string, query: Readonly<Record<string, string>>): Headers {
  return { link: `<${path}?${new URLSearchParams(query).toString()}>; rel="next"` };
}

/** Lists the manifests that name the digest as their subject, as an index. */
export async function listReferrers(
  context: RegistryContext,
  repository: ImageRepository,
  digest: string,
  { query }: RegistryRequest,
): Promise<RouteAnswer> {
  const type = queryValue(query, 'artifactType');
  const last = queryValue(query, 'last') ?? '';
  const found = await context.core.state.read('linearizable', (state) =>
    findReferrers(state, repository, digest).filter(
      (referrer) => referrer.digest > last && (type === null || referrer.attributes['artifactType'] === type),
    ),
  );
  const manifests: unknown[] = [];
  let bytes = 0;
  let next: string | null = null;
  for (const [at, referrer] of found.entries()) {
    const read = await readWhole(context, referrer.digest);
    if (read !== null) {
      manifests.push(toDescriptor(referrer, read));
      bytes += read.length;
    }
    if (at + 1 === found.length || (at + 1 < REFERRERS_PER_PAGE && bytes < REFERRER_BYTES_PER_PAGE)) continue;
    next = referrer.digest;
    break;
  }
  const filter: Record<string, string> = type === null ? {} : { artifactType: type };
  const path = `/v2/${repository.name}/referrers/${digest}`;
  const headers = {
    'content-type': INDEX_TYPE,
    ...(type === null ? {} : { 'oci-filters-applied': 'artifactType' }),
    ...(next === null ? {} : nextPage(path, { ...filter, last: next })),
  };
  return { kind: 'json', status: 200, body: { schemaVersion: 2, mediaType: INDEX_TYPE, manifests }, headers };
}

function findReferrers(state: ClusterState, repository: ImageRepository, subject: string): readonly ContentName[] {
  return referrersOf(state, repository, subject).toSorted((a, b) => (a.digest < b.digest ? -1 : 1));
}

function toDescriptor({ digest, attributes }: ContentName, bytes: Uint8Array): unknown {
  const { mediaType = '', artifactType } = attributes;
  const { annotations } = parseManifest(bytes);
  return {
    mediaType,
    digest,
    size: bytes.length,
    ...(artifactType === undefined ? {} : { artifactType }),
    ...(Object.keys(annotations).length === 0 ? {} : { annotations }),
  };
}

/** Reads a blob into memory. Returns null if no member has it any longer. */
async function readWhole({ blobs }: RegistryContext, digest: string): Promise<Uint8Array | null> {
  const name = parseName(digest);
  if ((await blobs.stat(name)) === null) return null;
  const { stream } = await blobs.open(name);
  return Buffer.concat(await Array.fromAsync(stream));
}
