import { appendFile, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import { askGit, git, plainGit } from '../../../../node/client/git.ts';
import type { Checkout } from './checkout.ts';
import { divideIndex } from './divide-index.ts';
import type { PackCatalog } from './packs/pack-catalog.ts';
import { type PackedHistory, packHistory } from './packs/pack-history.ts';
import { borrowObjects, type CheckoutContents, emptyRepository, scanWritten } from './scratch.ts';

export interface GitFolderRequest {
  /** The number of commits. 0 means the full history, with all branches and tags. */
  readonly depth: number;
  /** The refs that point to the commit, such as `refs/remotes/origin/main`. */
  readonly refs: readonly string[];
  /** The path from the git folder of a submodule to its files. The project itself has none. */
  readonly workTree?: string;
  readonly catalog: Pick<PackCatalog, 'list' | 'readIndex'>;
  /** The key of the packs in the catalog. It is equal for all clones of a repository that are fetched to this depth. */
  readonly key: string;
  /** Whether the scripts of jobs can join a git index that `divideIndex` has split. Default: false. */
  readonly canJoinIndex?: boolean;
}

/** The contents of a `.git` folder for jobs. */
export interface GitFolderContents extends CheckoutContents {
  /**
   * The packs to reuse and to record in the catalog. Null after a plain fetch: the entries then contain all objects,
   * in a pack that no later pipeline reuses.
   */
  readonly packs: PackedHistory | null;
}

interface Fetched extends Pick<GitFolderContents, 'packs' | 'warnings'> {
  /** The working tree of a new repository. */
  readonly copy: string;
}

/** Up to this size, a repository is uploaded as one pack for each commit. */
const SMALL_REPOSITORY_BYTES = 512 * 1024;

/**
 * The git settings of a runner, which does not fetch submodules with their parent, and initializes all of them before
 * it updates some.
 */
const SETTINGS = '[fetch]\n\trecurseSubmodules = false\n[submodule]\n\tactive = .\n';
const FETCH = [
  ...[
    'maintenance.auto=false',
    'gc.auto=0',
    'core.logAllRefUpdates=false',
    'core.hooksPath=/dev/null',
    'core.fsync=none',
    'protocol.file.allow=always',
    // Earlier versions of the protocol fetch only commits that a ref points to.
    'protocol.version=2',
  ].flatMap((setting) => ['-c', setting]),
  'fetch',
  '--quiet',
  '--keep',
  '--no-write-fetch-head',
  '--no-recurse-submodules',
  // With one thread, the same commits give the same pack, which the cluster then already has.
  '--upload-pack=git -c pack.threads=1 -c uploadpack.allowFilter=true upload-pack',
];
/**
 * The ref that holds the commit during the fetch. Git fetches the tags of a commit only if it stores the commit in a
 * ref.
 */
const TEMPORARY_REF = 'refs/quorate/head';

/**
 * Builds the contents that `.git` has after a runner has fetched the commit. They have none of the user's settings,
 * which may contain credentials. The entries lack the packs that are reused.
 */
export async function historyOf(
  cleanup: AsyncDisposableStack,
  checkout: Checkout,
  request: GitFolderRequest,
): Promise<GitFolderContents> {
  const { commit } = checkout;
  if (commit === null) return { entries: [], warnings: [], packs: null };
  const { copy, warnings, packs } = await fetchAvailable(cleanup, checkout, commit, request);
  const updates = [`update HEAD ${commit}`, `delete ${TEMPORARY_REF}`, 'delete refs/remotes/origin/HEAD'];
  await plainGit(copy, ['update-ref', '--no-deref', '--stdin'], `${updates.join('\n')}\n`);
  for (const ref of request.refs) await pointAt(copy, ref, commit);
  await plainGit(copy, ['read-tree', commit]);
  // Write the working copy's submodule commits to the index, which is where `git submodule update` reads them.
  const links = (await (await checkout.snapshot())?.gitlinks()) ?? [];
  const lines = links.map((link) => `160000 ${link.commit}\t${link.path}\0`);
  if (lines.length > 0) await plainGit(copy, ['update-index', '-z', '--index-info'], lines.join(''));
  const remote = await checkout.remote();
  if (remote !== null) await plainGit(copy, ['remote', 'add', 'origin', '--', `${remote.web}/${remote.path}.git`]);
  await appendFile(join(copy, '.git/config'), SETTINGS);
  if (request.workTree !== undefined) await plainGit(copy, ['config', 'core.worktree', request.workTree]);
  await rm(join(copy, '.git/objects/info/alternates'), { force: true });
  if (request.canJoinIndex === true) await divideIndex(join(copy, '.git/index'));
  return { entries: await scanWritten(join(copy, '.git')), warnings, packs };
}

async function fetchAvailable(
  cleanup: AsyncDisposableStack,
  checkout: Checkout,
  commit: string,
  { depth, catalog, key }: GitFolderRequest,
): Promise<Fetched> {
  const source = checkout.folder;
  const isLarge = await hasManyObjects(checkout);
  const fetch = async (fetchedDepth: number): Promise<Omit<Fetched, 'warnings'>> => {
    const range =
      fetchedDepth > 0
        ? [`--depth=${fetchedDepth}`]
        : ['--update-shallow', '+refs/tags/*:refs/tags/*', await branchesOf(checkout)];
    const wanted = [`${commit}:${TEMPORARY_REF}`, ...range];
    if (isLarge) {
      try {
        const copy = await emptyRepository(cleanup, commit);
        await fetchRefs(copy, source, wanted);
        return { copy, packs: await packHistory({ source, copy, commit, depth: fetchedDepth, catalog, key }) };
      } catch (error) {
        // Fall back to a plain fetch, which works even if the object list is too long or git's settings forbid filters.
        if (!(error instanceof Rejection)) throw error;
      }
    }
    const copy = await emptyRepository(cleanup, commit);
    await git(copy, [...FETCH, source, ...wanted]);
    return { copy, packs: null };
  };
  try {
    const fetched = await fetch(depth);
    const lacksCommits = depth === 0 && (await checkout.isShallow());
    const warning = `jobs lack older commits, because ${source} is shallow; run git fetch --unshallow`;
    return { ...fetched, warnings: lacksCommits ? [warning] : [] };
  } catch (error) {
    if (!(error instanceof Rejection) || !(await checkout.isPartial())) throw error;
    const warning = `jobs get only one commit, because the partial clone ${source} lacks files of the others`;
    return { ...(await fetch(1)), warnings: [warning] };
  }
}

/**
 * Returns whether a repository is large. One that borrows objects from another counts as large, because git does not
 * count those.
 */
async function hasManyObjects(checkout: Checkout): Promise<boolean> {
  const counted = (await checkout.query('count-objects', '-v')) ?? '';
  const kibibytes = counted.matchAll(/^size(?:-pack)?: (\d+)/gm).reduce((sum, [, size]) => sum + Number(size), 0);
  return kibibytes * 1024 > SMALL_REPOSITORY_BYTES || /^alternate:/m.test(counted);
}

/**
 * Gives the copy the refs, tags and shallow commits that a fetch would, but lets it borrow the objects. Git chooses
 * them as in a plain fetch, while a filter keeps it from transferring trees and files.
 */
async function fetchRefs(copy: string, source: string, wanted: readonly string[]): Promise<void> {
  const config = join(copy, '.git/config');
  const packs = join(copy, '.git/objects/pack');
  const settings = await readFile(config);
  // A filter needs a named remote. Git must not fetch missing objects from it on demand, because with a shallow source
  // each such fetch starts another one without end. Only those fetches use the remote's `uploadpack` program, so
  // `false` disables them.
  const remote = ['-c', `remote.source.url=${source}`, '-c', 'remote.source.uploadpack=false'];
  const [objects] = await Promise.all([
    git(source, ['rev-parse', '--git-path', 'objects']),
    git(copy, [...remote, ...FETCH, '--filter=tree:0', 'source', ...wanted]),
  ]);
  // The filter has made the copy a partial clone, which restoring the settings and removing the packs undoes.
  await writeFile(config, settings);
  await rm(packs, { recursive: true });
  await mkdir(packs);
  await borrowObjects(join(copy, '.git/objects'), resolve(source, objects.toString().replace(/\n$/, '')));
}

/** Returns the refspec for the branches of the server. Without a server, the local branches are used. */
async function branchesOf(checkout: Checkout): Promise<string> {
  const hasOrigin = (await checkout.query('for-each-ref', '--count=1', 'refs/remotes/origin')) !== null;
  return `+refs/${hasOrigin ? 'remotes/origin' : 'heads'}/*:refs/remotes/origin/*`;
}

/** Points a ref at the commit. An annotated tag of the commit stays as it is. */
async function pointAt(copy: string, ref: string, commit: string): Promise<void> {
  const isTag = ref.startsWith('refs/tags/');
  if (isTag && (await askGit(copy, ['rev-parse', '--verify', `${ref}^{commit}`])) === commit) return;
  // A variable may name a ref that git refuses. Such a ref is left out.
  await plainGit(copy, ['update-ref', ref, commit]).catch(() => undefined);
}
