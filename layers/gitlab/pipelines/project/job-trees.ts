import { existsSync, realpathSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join, posix, relative, resolve } from 'node:path';
import { assert } from '../../../../src/base/errors.ts';
import { type Digest, formatName } from '../../../../src/content/cas/digest.ts';
import { buildTree, type TreeEntry } from '../../../../src/content/cas/tree.ts';
import { digester } from '../../../../node/blobs/bytes/index.ts';
import { describeAt, type FolderFile, type FolderTree, hashEntries } from '../../../../node/blobs/trees/index.ts';
import { DigestCache } from '../../../../node/client/digest-cache.ts';
import type { VariableValues } from '../../rules/job/variables.ts';
import {
  type Checkouts,
  type CheckoutVariant,
  type Depths,
  depthsOf,
  type JobVariableLookup,
  selectSubmodules,
  SUBMODULE_STRATEGIES,
  type SubmoduleInfo,
} from '../plan/job-checkout.ts';
import { Checkout } from './checkout.ts';
import { historyOf, type GitFolderRequest } from './history.ts';
import type { SubmoduleProblems } from './mirror.ts';
import type { Project } from './open-project.ts';
import type { StoredPack } from './packs/pack-catalog.ts';
import type { PackedHistory } from './packs/pack-history.ts';
import { type CheckoutContents, temporaryFolder } from './scratch.ts';
import type { Gitlink } from './snapshot.ts';
import { submoduleName } from './submodule-name.ts';

/**
 * The trees that the jobs of a pipeline get. `files` lacks the git packs that the cluster has from earlier pipelines.
 */
export interface CheckoutTrees extends Checkouts, Pick<FolderTree, 'files' | 'directories'> {
  /** The files of the project and of all submodules, without the history. */
  readonly content: readonly TreeEntry[];
  readonly warnings: readonly string[];
  /** The packs that the catalog should list once the trees are stored, by the key of each list. */
  readonly packs: ReadonlyMap<string, readonly StoredPack[]>;
  /**
   * Creates those of the files that do not exist yet.
   * @param files the `source` of each file
   */
  write(files: readonly string[]): Promise<void>;
}

export interface TreesRequest {
  readonly jobs: readonly JobVariableLookup[];
  /** The path of the project in each tree. */
  readonly at: string;
  readonly catalog: GitFolderRequest['catalog'];
  /** Whether the git index may be split (`divideIndex`), because every member writes job scripts that join it again. */
  readonly canJoinIndex: boolean;
  /** Why submodules are missing, if the project is a mirror. */
  readonly submoduleProblems?: SubmoduleProblems | undefined;
}

type Source = Pick<Project, 'checkout' | 'event' | 'privateFiles' | 'env'>;

/** A submodule at any level of nesting. Its paths are relative to the project. */
type Submodule = {
  readonly path: string;
  /** The path of the top-level submodule that contains this one, or its own path if it is not nested. */
  readonly outermost: string;
  /** Whether this submodule or one that contains it has `update = none`, so that a runner leaves its folder empty. */
  readonly isSkipped: boolean;
} & (
  | { readonly checkout: Checkout; readonly gitFolder: string }
  | { readonly checkout: null; readonly problem: string }
);

type Available = Extract<Submodule, { readonly gitFolder: string }>;

/**
 * Builds a tree for each `CheckoutVariant` that the jobs request. The trees share their files.
 * @param cleanup removes the files, which must exist until they are uploaded
 */
export async function buildJobTrees(
  cleanup: AsyncDisposableStack,
  source: Source,
  request: TreesRequest,
): Promise<CheckoutTrees> {
  const found = await findSubmodules(cleanup, source.checkout);
  const available = found.filter((submodule) => submodule.checkout !== null);
  const submodules = found.filter(({ isSkipped }) => !isSkipped).map((one) => toSubmoduleInfo(one, request));
  const { env, checkout } = source;
  const digests = await DigestCache.open({ env, use: 'pipeline', folder: checkout.folder, now: Date.now() });
  const parts = new Parts(cleanup, source, digests, request);
  const requested = requestedVariants(request.jobs, submodules);
  // Git packs the history while this process lists the files. Both must have ended before an error starts the cleanup.
  const listing = parts.filesOfProject();
  const packing = requested[0] && parts.history(requested[0], available);
  await Promise.allSettled([listing, packing]);
  const own = await listing;
  const inner = new Map<string, readonly TreeEntry[]>();
  for (const submodule of available)
    if (!submodule.isSkipped) inner.set(submodule.path, await parts.filesOfSubmodule(submodule));
  await digests.save();
  const digestOf = await digester('sha256');
  const variants: CheckoutVariant[] = [];
  const directories: FolderTree['directories'][] = [];
  for (const { paths, ...depths } of requested) {
    const history = await parts.history(depths, available);
    const tree = buildTree([...own, ...paths.flatMap((path) => inner.get(path) ?? []), ...history], digestOf);
    variants.push({ ...depths, submodules: paths, root: formatName(tree.root) });
    directories.push(tree.directories);
  }
  return {
    submodules,
    variants,
    files: parts.files,
    directories: new Map(directories.flatMap((some) => [...some])),
    content: [own, ...inner.values()].flat(),
    warnings: [...submodules.flatMap(({ problem }) => problem ?? []), ...parts.warnings],
    packs: parts.packs,
    write: (files) => parts.write(files),
  };
}

function toSubmoduleInfo(submodule: Submodule, { submoduleProblems }: TreesRequest): SubmoduleInfo {
  const { path, outermost } = submodule;
  return {
    path,
    outermost,
    problem: submodule.checkout === null ? (submoduleProblems?.get(path) ?? submodule.problem) : null,
  };
}

/**
 * Returns the distinct combinations of depths and submodules that the jobs request. Every submodule strategy is
 * included, because dotenv reports and generated pipelines may set it later.
 */
function requestedVariants(
  jobs: readonly JobVariableLookup[],
  all: readonly SubmoduleInfo[],
): readonly (Depths & { paths: string[] })[] {
  const strategies = SUBMODULE_STRATEGIES.map(
    (strategy): JobVariableLookup =>
      (key) =>
        key === 'GIT_SUBMODULE_STRATEGY' ? strategy : undefined,
  );
  const pathsOf = (job: JobVariableLookup): string[] =>
    selectSubmodules(all, job).flatMap(({ path, problem }) => (problem === null ? path : []));
  const common = strategies.map(pathsOf);
  const requests = jobs.flatMap((job) => [...common, pathsOf(job)].map((paths) => ({ ...depthsOf(job), paths })));
  return [...new Map(requests.map((request) => [JSON.stringify(request), request])).values()];
}

/** Returns the refs that GitLab lets a runner fetch for an event. */
function fetchedRefs(
  { CI_PIPELINE_ID: id, CI_COMMIT_TAG: tag, CI_COMMIT_BRANCH: branch, ...event }: VariableValues,
  depth: number,
): readonly string[] {
  // With all branches, a merge request also gets its source branch. That of a fork must not hide the base.
  const source = event['CI_MERGE_REQUEST_SOURCE_BRANCH_NAME'];
  const isOfFork = event['CI_MERGE_REQUEST_SOURCE_PROJECT_PATH'] !== event['CI_MERGE_REQUEST_PROJECT_PATH'];
  const hidesBase =
    isOfFork && [event['CI_MERGE_REQUEST_TARGET_BRANCH_NAME'], event['CI_DEFAULT_BRANCH']].includes(source);
  const pushed = branch || (depth === 0 && !hidesBase && source);
  return [
    `refs/pipelines/${id}`,
    ...(tag ? [`refs/tags/${tag}`] : []),
    ...(pushed ? [`refs/remotes/origin/${pushed}`] : []),
  ];
}

/** Writes and hashes the parts of which the trees consist, each once. */
class Parts {
  readonly files = new Map<string, FolderFile>();
  readonly warnings = new Set<string>();
  readonly packs = new Map<string, readonly StoredPack[]>();
  readonly #cleanup: AsyncDisposableStack;
  readonly #source: Source;
  readonly #digests: DigestCache;
  readonly #request: TreesRequest;
  readonly #hashed: CheckoutContents[] = [];
  readonly #private: readonly string[];
  readonly #histories = new Map<string, Promise<readonly TreeEntry[]>>();

  constructor(cleanup: AsyncDisposableStack, source: Source, digests: DigestCache, request: TreesRequest) {
    this.#cleanup = cleanup;
    this.#source = source;
    this.#digests = digests;
    this.#request = request;
    const { folder } = source.checkout;
    this.#private = source.privateFiles
      .filter(existsSync)
      .map((file) => posix.join(request.at, relative(folder, realpathSync(file))));
  }

  async filesOfProject(): Promise<readonly TreeEntry[]> {
    const contents = await this.#source.checkout.contents(this.#digests);
    return [{ kind: 'directory', path: this.#request.at }, ...(await this.#hash('', contents))];
  }

  async filesOfSubmodule({ checkout, path, gitFolder }: Available): Promise<readonly TreeEntry[]> {
    const link = join(await temporaryFolder(this.#cleanup), 'link');
    await writeFile(link, `gitdir: ${posix.relative(`/${path}`, `/${gitFolder}`)}\n`);
    const contents = await checkout.contents(this.#digests);
    return this.#hash(path, { ...contents, entries: [...contents.entries, describeAt(link, '.git')] });
  }

  /**
   * Returns the entries of `.git`. They include all submodules, so that `git submodule update` in a script needs no
   * server.
   */
  async history({ depth, submoduleDepth }: Depths, submodules: readonly Available[]): Promise<readonly TreeEntry[]> {
    const { checkout, event } = this.#source;
    const { canJoinIndex } = this.#request;
    const all = [await this.#gitFolder('.git', checkout, { depth, refs: fetchedRefs(event, depth), canJoinIndex })];
    for (const submodule of submodules) {
      const workTree = posix.relative(`/${submodule.gitFolder}`, `/${submodule.path}`);
      all.push(
        await this.#gitFolder(submodule.gitFolder, submodule.checkout, { depth: submoduleDepth, refs: [], workTree }),
      );
    }
    return all.flat();
  }

  async write(files: readonly string[]): Promise<void> {
    for (const contents of this.#hashed) await contents.write?.(files);
  }

  #gitFolder(
    path: string,
    checkout: Checkout,
    request: Omit<GitFolderRequest, 'catalog' | 'key'>,
  ): Promise<readonly TreeEntry[]> {
    const { at, catalog } = this.#request;
    const key = JSON.stringify([this.#source.event['CI_PROJECT_PATH'], path, request.depth]);
    return this.#histories.getOrInsertComputed(key, async () => {
      const history = await historyOf(this.#cleanup, checkout, { ...request, catalog, key });
      const entries = await this.#hash(path, history);
      if (history.packs === null) return entries;
      const folder = posix.join(at, path, 'objects/pack');
      this.packs.set(key, packsToList(history.packs, entries, folder));
      return [...entries, ...history.packs.reused.flatMap((pack) => entriesOfPack(pack, folder))];
    });
  }

  async #hash(folder: string, contents: CheckoutContents): Promise<readonly TreeEntry[]> {
    const { entries, warnings, known } = contents;
    const prefix = posix.join(this.#request.at, folder);
    const placed = entries
      .map((entry) => ({ ...entry, path: `${prefix}/${entry.path}` }))
      .filter(({ path }) => !this.#private.includes(path));
    const hashed = await hashEntries(placed, { known });
    for (const [hash, file] of hashed.files) this.files.set(hash, file);
    for (const warning of warnings) this.warnings.add(warning);
    this.#hashed.push(contents);
    return hashed.entries;
  }
}

/**
 * Returns the packs for the catalog's list, with those that this pipeline uses first.
 * @param folder the path of the written packs among the entries
 */
function packsToList(packs: PackedHistory, entries: readonly TreeEntry[], folder: string): readonly StoredPack[] {
  const digestAt = (path: string): StoredPack['pack'] => {
    const entry = entries.find((candidate) => candidate.path === path);
    assert(entry?.kind === 'file', 'a written pack has both its files');
    return { ...entry.digest, function: 'sha256' };
  };
  const written = packs.written.map(({ name, tips }) => ({
    name,
    tips,
    pack: digestAt(`${folder}/pack-${name}.pack`),
    index: digestAt(`${folder}/pack-${name}.idx`),
  }));
  const others = packs.others.filter((other) => !written.some(({ name }) => name === other.name));
  return [...packs.reused, ...written, ...others];
}

function entriesOfPack({ name, pack, index }: StoredPack, folder: string): readonly TreeEntry[] {
  const file = (path: string, digest: Digest): TreeEntry => ({
    kind: 'file',
    path,
    digest,
    executable: false,
    mode: null,
  });
  return [file(`${folder}/pack-${name}.pack`, pack), file(`${folder}/pack-${name}.idx`, index)];
}

/** Returns all submodules of a project, each before those that it contains. Nothing is fetched from their servers. */
function findSubmodules(cleanup: AsyncDisposableStack, checkout: Checkout): Promise<readonly Submodule[]> {
  return findSubmodulesIn(cleanup, { checkout, path: '', outermost: '', isSkipped: false, gitFolder: '.git' });
}

async function findSubmodulesIn(cleanup: AsyncDisposableStack, parent: Available): Promise<readonly Submodule[]> {
  const snapshot = await parent.checkout.snapshot();
  const links = (await snapshot?.gitlinks()) ?? [];
  if (snapshot === null || links.length === 0) return [];
  const settings = await snapshot.settingsIn('.gitmodules');
  const found: Submodule[] = [];
  for (const link of links) {
    const path = posix.join(parent.path, link.path);
    const name = submoduleName(settings, link.path);
    const isSkipped = parent.isSkipped || settings.get(`submodule.${name}.update`) === 'none';
    const common = { path, outermost: parent.outermost || path, isSkipped };
    const checkout = name === null ? null : cleanup.use(await openSubmodule(parent.checkout, name, link));
    if (checkout === null) {
      const problem =
        name === null
          ? `the submodule ${path} is not in .gitmodules`
          : `the submodule ${path} is not checked out at ${link.commit.slice(0, 8)}; run git submodule update --init --recursive`;
      found.push({ ...common, checkout, problem });
    } else {
      const submodule = { ...common, checkout, gitFolder: `${parent.gitFolder}/modules/${name}` };
      found.push(submodule, ...(await findSubmodulesIn(cleanup, submodule)));
    }
  }
  return found;
}

/**
 * Opens the working copy of a submodule if its parent is a working copy, or else its commit, which git keeps even after
 * `git submodule deinit`. Returns null if neither is available.
 */
async function openSubmodule(parent: Checkout, name: string, { path, commit }: Gitlink): Promise<Checkout | null> {
  const folder = join(parent.folder, path);
  const isCheckedOut = existsSync(join(folder, '.git'));
  if (isCheckedOut && parent.ref === null) return Checkout.open(folder, null);
  // A linked working tree has its own submodules, and can also use those of the main one.
  const gitFolders = (await parent.query('rev-parse', '--git-dir', '--git-common-dir'))?.split('\n') ?? [];
  const kept = gitFolders.map((gitFolder) => resolve(parent.folder, gitFolder, 'modules', name));
  for (const repository of isCheckedOut ? [folder, ...kept] : kept) {
    const checkout = await Checkout.ofCommit(repository, commit);
    if (checkout !== null) return checkout;
  }
  return null;
}
