import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Rejection } from '../../../src/base/errors.ts';
import { askGit, git } from '../../client/git.ts';
import type { Checkout } from './checkout.ts';
import { type Contents, emptyRepository, plainGit, scanWritten } from './scratch.ts';

export interface HistoryRequest {
  /** The number of commits. 0: all commits, with all branches and tags. */
  readonly depth: number;
  /** The refs that point to the commit, such as `refs/remotes/origin/main`. */
  readonly refs: readonly string[];
  /** For a submodule: the path from its git folder to its files. */
  readonly workTree?: string;
}

/** A runner does not fetch submodules with their parent. It initializes all of them before it updates some. */
const SETTINGS = '[fetch]\n\trecurseSubmodules = false\n[submodule]\n\tactive = .\n';
/** With one thread, the same commits give the same pack, which the cluster then already has. */
const FETCH = [
  ...[
    'maintenance.auto=false',
    'gc.auto=0',
    'core.logAllRefUpdates=false',
    'core.hooksPath=/dev/null',
    'core.fsync=none',
    'protocol.file.allow=always',
    // Earlier versions fetch only commits that a ref points to.
    'protocol.version=2',
  ].flatMap((setting) => ['-c', setting]),
  'fetch',
  '--quiet',
  '--keep',
  '--no-write-fetch-head',
  '--no-recurse-submodules',
  '--upload-pack=git -c pack.threads=1 upload-pack',
];
/** Git fetches the tags of a commit only if it stores the commit in a ref. */
const TEMPORARY_REF = 'refs/quorate/head';

/**
 * The contents of `.git` after a runner has fetched the commit. They have none of the user's settings, which may
 * contain credentials.
 */
export async function historyOf(
  cleanup: AsyncDisposableStack,
  checkout: Checkout,
  request: HistoryRequest,
): Promise<Contents> {
  const { commit } = checkout;
  if (commit === null) return { entries: [], warnings: [] };
  const { copy, warnings } = await fetchAvailable(cleanup, checkout, commit, request.depth);
  const updates = [`update HEAD ${commit}`, `delete ${TEMPORARY_REF}`, 'delete refs/remotes/origin/HEAD'];
  await plainGit(copy, ['update-ref', '--no-deref', '--stdin'], `${updates.join('\n')}\n`);
  for (const ref of request.refs) await pointAt(copy, ref, commit);
  await plainGit(copy, ['read-tree', commit]);
  // `git submodule update` takes the commits from the index, and the working copy may have newer ones.
  const links = (await (await checkout.snapshot())?.gitlinks()) ?? [];
  const lines = links.map((link) => `160000 ${link.commit}\t${link.path}\0`);
  if (lines.length > 0) await plainGit(copy, ['update-index', '-z', '--index-info'], lines.join(''));
  const remote = await checkout.remote();
  if (remote !== null) await plainGit(copy, ['remote', 'add', 'origin', '--', `${remote.web}/${remote.path}.git`]);
  await appendFile(join(copy, '.git/config'), SETTINGS);
  if (request.workTree !== undefined) await plainGit(copy, ['config', 'core.worktree', request.workTree]);
  return { entries: await scanWritten(join(copy, '.git')), warnings };
}

async function fetchAvailable(
  cleanup: AsyncDisposableStack,
  checkout: Checkout,
  commit: string,
  depth: number,
): Promise<{ readonly copy: string; readonly warnings: readonly string[] }> {
  const fetch = async (...args: readonly string[]): Promise<string> => {
    const copy = await emptyRepository(cleanup, commit);
    await git(copy, [...FETCH, checkout.folder, `${commit}:${TEMPORARY_REF}`, ...args]);
    return copy;
  };
  try {
    if (depth > 0) return { copy: await fetch(`--depth=${depth}`), warnings: [] };
    const copy = await fetch('--update-shallow', '+refs/tags/*:refs/tags/*', await branchesOf(checkout));
    const isShallow = (await checkout.query('rev-parse', '--is-shallow-repository')) === 'true';
    const warning = `jobs lack older commits, because ${checkout.folder} is shallow; run git fetch --unshallow`;
    return { copy, warnings: isShallow ? [warning] : [] };
  } catch (error) {
    if (!(error instanceof Rejection) || !(await checkout.isPartial())) throw error;
    const warning = `jobs get only one commit, because the partial clone ${checkout.folder} lacks files of the others`;
    return { copy: await fetch('--depth=1'), warnings: [warning] };
  }
}

/** The refspec for the branches of the server. Without a server, the local ones stand for them. */
async function branchesOf(checkout: Checkout): Promise<string> {
  const hasOrigin = (await checkout.query('for-each-ref', '--count=1', 'refs/remotes/origin')) !== null;
  return `+refs/${hasOrigin ? 'remotes/origin' : 'heads'}/*:refs/remotes/origin/*`;
}

/** An annotated tag of the commit stays as it is. A variable may name a ref that git refuses, which is left out. */
async function pointAt(copy: string, ref: string, commit: string): Promise<void> {
  const isTag = ref.startsWith('refs/tags/');
  if (isTag && (await askGit(copy, ['rev-parse', '--verify', `${ref}^{commit}`])) === commit) return;
  await plainGit(copy, ['update-ref', ref, commit]).catch(() => undefined);
}
