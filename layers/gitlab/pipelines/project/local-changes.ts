import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { git } from '../../../../node/client/git.ts';
import type { VariableValues } from '../../rules/job/variables.ts';
import type { Checkout } from './checkout.ts';
import { submoduleName } from './submodule-name.ts';

/** What a pipeline runs on that the server of its repository does not have. */
export type LocalChanges = 'uncommitted files' | 'unpushed commits' | 'commits that may not be pushed';

/**
 * Returns the kind of local changes that a checkout has, or null if it has none. If no remote branch is known
 * to compare with, a commit counts as pushed only in a server's repository, or if the last fetch has brought it.
 */
export async function findLocalChanges(
  checkout: Checkout,
  { CI_COMMIT_BRANCH: branch }: VariableValues,
  env: NodeJS.ProcessEnv,
): Promise<LocalChanges | null> {
  const { commit } = checkout;
  if (commit === null || (await checkout.hasChanges()) || (await hasChangedSubmodule(checkout)))
    return 'uncommitted files';
  // A workflow runs for a commit of its forge, which need not be on a branch.
  if (env['GITHUB_SHA'] === commit) return null;
  const firstRef = (...filters: readonly string[]): Promise<string | null> =>
    checkout.query('for-each-ref', '--count=1', ...filters);
  const places = branch ? [`origin/${branch}`, `*/${branch}`] : ['origin', ''];
  for (const refs of places.map((place) => `refs/remotes/${place}`)) {
    if ((await firstRef(refs)) === null) continue;
    return (await firstRef(`--contains=${commit}`, refs)) === null ? 'unpushed commits' : null;
  }
  const isOnServer =
    (await checkout.query('rev-parse', '--is-bare-repository')) === 'true' || (await checkout.query('remote')) === null;
  if (!branch || isOnServer) return null;
  const isFetched = (await checkout.query('rev-parse', '--verify', '--quiet', 'FETCH_HEAD')) === commit;
  return isFetched ? null : 'commits that may not be pushed';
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
