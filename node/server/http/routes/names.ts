import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Identity } from '../../../../src/access/auth.ts';
import { allowsIn, type Scope } from '../../../../src/access/grants.ts';
import {
  deleteName,
  expectSpaceOpen,
  findName as findNameEndpoint,
  setName,
} from '../../../../src/api/endpoints/names.ts';
import { toContentNameView } from '../../../../src/api/views/content-name-view.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type Digest, formatName, parseName, type WantedBlob } from '../../../../src/content/cas/digest.ts';
import { TreeFolders, walkTree } from '../../../../src/content/cas/tree.ts';
import {
  findName,
  isProtectedCache,
  type NamedContent,
  nameKey,
  type NameReference,
  permitNames,
} from '../../../../src/content/content-name.ts';
import { kindOfName } from '../../../../src/space/kinds.ts';
import { type ClusterState, sizesOfName } from '../../../../src/state/index.ts';
import { readDirectory } from '../../../blobs/trees/index.ts';
import { NameUses } from '../../replica/name-uses.ts';
import type { CoreServices } from '../../service/core.ts';
import { handle, json, type HttpRoute } from '../requests/route.ts';
import type { HttpLogger } from '../requests/serve.ts';
import type { ServedBlobs } from './blobs.ts';

type ReadBlobs = Pick<ServedBlobs, 'open' | 'missing' | 'stat'>;

export interface NameDependencies {
  readonly core: Pick<CoreServices, 'state'>;
  readonly blobs: ReadBlobs & Pick<ServedBlobs, 'keepAsLog'>;
  readonly logger: HttpLogger;
}

/** The number of files and folders that are read before other work of this thread, such as consensus, continues. */
const ENTRIES_PER_TURN = 1000;
/** The number of blobs whose sizes are queried concurrently. */
const CONCURRENT_STATS = 16;
/** Several batches of a tree's files are checked at once, so that the walk does not wait for the other members. */
const CONCURRENT_BATCHES = 4;

/** Returns the routes of content names. Listing needs no handler, because its endpoint defines the answer. */
export function nameRoutes({ core, blobs, logger }: NameDependencies): readonly HttpRoute[] {
  const uses = new NameUses(core.state, logger);
  return [
    handle(findNameEndpoint, async ({ query, identity }) => {
      const { space, project, name, fallback: fallbacks = [], consistency } = query;
      expectPermission(identity, 'blobs:read', query);
      const found = await core.state.read(consistency, ({ names }) =>
        findName(names.in(space, project), { name, fallbacks }),
      );
      if (found === null || (identity.isUnprotectedJob && isProtectedCache(found))) throw unknownName(query, fallbacks);
      uses.record(identity, found);
      return json(toContentNameView(found));
    }),
    handle(setName, async ({ body: { ttl, ...named }, identity }) => {
      // The permission is checked first, because reading a large tree takes a while.
      expectPermission(identity, 'blobs:write', named);
      const { bytes, sizes } = await expectContent(blobs, named);
      const ofLevel = await core.state.read('stale', (state) => sizesOfName(state, sizes));
      const name = { ...named, bytes, ...ofLevel, ttlMs: ttl ?? null };
      // A pipeline is displayed with its plans, so keep them as long as the pipeline, even if their name is evicted.
      if (kindOfName(name) === 'sources' && named.content === 'blob')
        await blobs.keepAsLog(parseName(named.digest), named.project, Date.now() + LIMITS.pipelineTtlMs);
      return await core.state.propose(
        identity,
        { kind: 'changeNames', set: [name], deleted: [], owner: null },
        (state, { result }) => ({
          kind: 'json',
          status: result.existed === true ? 200 : 201,
          body: toContentNameView(expectName(state, named)),
        }),
      );
    }),
    handle(deleteName, async ({ query, identity }) => {
      expectPermission(identity, 'blobs:write', query);
      await core.state.read('linearizable', (state) => expectName(state, query));
      const command = { kind: 'changeNames', set: [], deleted: [query], owner: null } as const;
      await core.state.propose(identity, command, () => undefined);
      return { kind: 'empty', status: 204 };
    }),
  ];
}

/** @throws Rejection `forbidden` */
function expectPermission(identity: Identity, scope: Scope, name: NameReference): void {
  expectSpaceOpen(identity, name.space);
  if (!allowsIn(identity, scope, name.project)) {
    throw new Rejection('forbidden', `this needs the scope ${scope} in the project ${name.project}`);
  }
  const refusal = scope === 'blobs:read' ? null : permitNames(identity, [name]);
  if (refusal !== null) throw new Rejection(refusal.code, refusal.message);
}

function expectName({ names }: ClusterState, name: NameReference) {
  const found = names.get(nameKey(name));
  if (found === undefined) throw unknownName(name);
  return found;
}

function unknownName({ space, project, name }: NameReference, fallbacks: readonly string[] = []): Rejection {
  const others = fallbacks.length === 0 ? '' : ', and none that begins with a fallback';
  return new Rejection('notFound', `the project ${project} has no ${space} with the name ${name}${others}`);
}

/**
 * Checks that all blobs of the content exist, and measures them. The check also protects them from eviction until the
 * name is set.
 * @throws Rejection `notFound` with the name of a blob that is missing; `invalidTree`, `tooLarge`
 */
export async function expectContent(
  blobs: ReadBlobs,
  { digest, content, parts }: Pick<NamedContent, 'digest' | 'content' | 'parts'>,
): Promise<Required<Pick<NamedContent, 'bytes' | 'sizes'>>> {
  const root = parseName(digest);
  const others = parts.map(parseName);
  const named = content === 'tree' ? others : [root, ...others];
  await expectAll(blobs, named);
  const stats = Readable.from(named).map(async (name: WantedBlob) => (await blobs.stat(name))?.size ?? 0, {
    concurrency: CONCURRENT_STATS,
  });
  const ofBlobs: readonly number[] = await stats.toArray();
  const sizes = content === 'tree' ? [await expectTree(blobs, root), ...ofBlobs] : ofBlobs;
  return { bytes: sizes.reduce((sum, size) => sum + size, 0), sizes };
}

async function expectTree(blobs: ReadBlobs, root: WantedBlob): Promise<number> {
  let bytes = 0;
  const check = async (files: readonly Digest[]): Promise<void> => {
    for (const { size } of files) bytes += size;
    await expectAll(blobs, files);
  };
  await Readable.from(batchesOfFiles(blobs, root)).forEach(check, { concurrency: CONCURRENT_BATCHES });
  return bytes;
}

async function* batchesOfFiles(blobs: ReadBlobs, root: WantedBlob): AsyncGenerator<readonly Digest[], void> {
  let files: Digest[] = [];
  let entries = 0;
  for await (const entry of walkTree(root, new TreeFolders((name) => readDirectory(blobs, name)))) {
    if (entry.kind === 'file') files.push(entry.digest);
    entries += 1;
    if (entries % ENTRIES_PER_TURN > 0) continue;
    yield files;
    files = [];
    await nextTurn();
  }
  yield files;
}

async function expectAll(blobs: ReadBlobs, names: readonly WantedBlob[]): Promise<void> {
  const [first, ...more] = names.length === 0 ? [] : await blobs.missing(names);
  if (first === undefined) return;
  // Call `stat` first, because it throws a different error if an unreachable member may have the blob.
  await blobs.stat(first);
  const others = more.length === 0 ? '' : ` and ${more.length} others`;
  throw new Rejection('notFound', `the cluster lacks the blob ${formatName(first)}${others}: upload the content first`);
}
