import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { askGit, git } from '../../../../node/client/git.ts';
import type { VariableValues } from '../../rules/job/variables.ts';
import { Checkout } from './checkout.ts';
import { submoduleName } from './submodule-name.ts';

/** What a pipeline runs on that the server of its repository does not have. */
export type LocalChanges = 'uncommitted files' | 'unpushed commits' | 'commits that may not be pushed';

/**
 * Returns the kind of local changes that a checkout has, or null if it has none. If no remote branch is known
 * to compare with, a commit counts as pushed only in a server's repository, or if the last fetch has brought it.
 */
export async function findLocalChanges(
  checkout: Checkout,
  event: VariableValues,
  env: NodeJS.ProcessEnv,
): Promise<LocalChanges | null> {
  if (checkout.commit === null) return await findChangesOfSubfolder(checkout, event, env);
  if ((await checkout.hasChanges()) || (await hasChangedSubmodule(checkout))) return 'uncommitted files';
  return await findUnpushedCommits(checkout, event, env);
}

/** A project in a subfolder of a repository runs only the files of that folder. */
async function findChangesOfSubfolder(
  checkout: Checkout,
  event: VariableValues,
  env: NodeJS.ProcessEnv,
): Promise<LocalChanges | null> {
  const snapshot = await checkout.snapshot();
  const committed = await askGit(checkout.folder, ['rev-parse', '--verify', 'HEAD:./']);
  const top = await askGit(checkout.folder, ['rev-parse', '--show-toplevel']);
  if (top === null || snapshot?.tree !== committed || (await hasChangedSubmodule(checkout))) return 'uncommitted files';
  await using repository = await Checkout.open(top, null);
  return await findUnpushedCommits(repository, event, env);
}

async function findUnpushedCommits(
  checkout: Checkout,
  event: VariableValues,
  env: NodeJS.ProcessEnv,
): Promise<LocalChanges | null> {
  const { commit } = checkout;
  // A workflow runs for a commit of its forge, which need not be on a branch.
  if (env['GITHUB_SHA'] === commit) return null;
  const firstRef = (...filters: readonly string[]): Promise<string | null> =>
    checkout.query('for-each-ref', '--count=1', ...filters);
  const branch = await branchOf(checkout, event);
  const places = branch === null ? ['origin', ''] : [`origin/${branch}`, `*/${branch}`];
  for (const refs of places.map((place) => `refs/remotes/${place}`)) {
    if ((await firstRef(refs)) === null) continue;
    return (await firstRef(`--contains=${commit}`, refs)) === null ? 'unpushed commits' : null;
  }
  const isOnServer =
    (await checkout.query('rev-parse', '--is-bare-repository')) === 'true' || (await checkout.query('remote')) === null;
  return isOnServer || (await isFetched(checkout, branch)) ? null : 'commits that may not be pushed';
}

/** Returns the branch of an event. Without one, the event names `HEAD` or the value of `--ref` in its place. */
async function branchOf(checkout: Checkout, { CI_COMMIT_BRANCH: name }: VariableValues): Promise<string | null> {
  if (!name || name === 'HEAD') return null;
  if (name !== checkout.ref) return name;
  const full = await checkout.query('rev-parse', '--verify', '--symbolic-full-name', '--end-of-options', name);
  return full === null ? null : name;
}

/** Returns whether the last fetch has brought the commit of the checkout, and for a branch, as that branch. */
async function isFetched(checkout: Checkout, branch: string | null): Promise<boolean> {
  if (branch === null)
    return (await checkout.query('rev-parse', '--verify', 'FETCH_HEAD^{commit}')) === checkout.commit;
  const file = resolve(checkout.folder, (await checkout.query('rev-parse', '--git-path', 'FETCH_HEAD')) ?? '');
  // The file is missing until the first fetch.
  const fetched = await readFile(file, 'utf8').catch(() => '');
  return fetched.split('\n').some((line) => {
    const [commit, , source = ''] = line.split('\t');
    return commit === checkout.commit && source.startsWith(`branch '${branch}' of `);
  });
}

/** Jobs get the working copies of submodules, whose changes the tree of the project does not show. */
async function hasChangedSubmodule(checkout: Checkout): Promise<boolean> {
  const snapshot = checkout.ref === null ? await checkout.snapshot() : null;
  const links = (await snapshot?.gitlinks()) ?? [];
  if (!snapshot || links.length === 0) return false;
  const settings = await snapshot.settingsIn('.gitmodules');
  for (const { path } of links) {
    const folder = join(checkout.folder, path);
    // Jobs do not get a nested repository that is no submodule.
    if (submoduleName(settings, path) === null || !existsSync(join(folder, '.git'))) continue;
    const status = ['status', '--porcelain', '--untracked-files=normal', '--ignore-submodules=none'];
    // A submodule that git cannot read is not known to be unchanged.
    const printed = await git(folder, status).catch(() => null);
    if (printed === null || printed.length > 0) return true;
  }
  return false;
}
