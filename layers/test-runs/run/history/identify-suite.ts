import { hash } from 'node:crypto';
import { basename, posix, relative, resolve } from 'node:path';
import { askGit, NO_REMOTE, parseRemote } from '../../../../node/client/git.ts';

export interface SuiteIdentity {
  readonly suite: string;
  readonly branch: string;
}

const SUITE_LENGTH = 128;
/**
 * The variables in which each CI system names the branch. CI checks out a commit, so git knows no branch there. The
 * source branch of a merge request comes first.
 */
const BRANCH_VARIABLES = {
  gitlab: ['CI_MERGE_REQUEST_SOURCE_BRANCH_NAME', 'CI_COMMIT_REF_NAME'],
  github: ['GITHUB_HEAD_REF', 'GITHUB_REF_NAME'],
  buildkite: ['BUILDKITE_BRANCH'],
  jenkins: ['CHANGE_BRANCH', 'BRANCH_NAME', 'GIT_BRANCH'],
};

/**
 * Returns the names under which the history of a folder is stored. The defaults are the same in every clone and in CI.
 */
export async function identifySuite(
  folder: string,
  env: NodeJS.ProcessEnv,
  given: { readonly suite?: string | undefined; readonly branch?: string | undefined },
): Promise<SuiteIdentity> {
  const [suite, branch] = await Promise.all([
    given.suite || suiteOf(folder, env),
    given.branch || branchOf(folder, env),
  ]);
  return { suite: shorten(suite), branch };
}

/** Returns the possible names of the default branch, the most likely first. */
export function defaultBranches(env: NodeJS.ProcessEnv): readonly string[] {
  const named = env['CI_DEFAULT_BRANCH'] || env['BUILDKITE_PIPELINE_DEFAULT_BRANCH'];
  return [...(named ? [named] : []), 'main', 'master'];
}

async function suiteOf(folder: string, env: NodeJS.ProcessEnv): Promise<string> {
  const [origin, subfolder] = await Promise.all([
    askGit(folder, ['config', '--get', 'remote.origin.url']),
    askGit(folder, ['rev-parse', '--show-prefix']),
  ]);
  const remote = parseRemote(origin ?? '');
  if (remote !== null) return posix.join(remote.path, subfolder ?? '', '.');
  // The sources of a pipeline's job are in a folder whose name is the same for all repositories.
  const { CI_PROJECT_PATH: project, CI_PROJECT_DIR: checkout, CI_SERVER_URL: server } = env;
  const inner = checkout ? relative(checkout, folder) : '..';
  if (!project || inner.startsWith('..')) return basename(resolve(folder)) || '/';
  const path = posix.join(project, inner, '.');
  // A project without a remote is named after its folder alone, as it is in its working copy.
  return server === NO_REMOTE.web && posix.dirname(project) === NO_REMOTE.group ? posix.basename(path) : path;
}

async function branchOf(folder: string, env: NodeJS.ProcessEnv): Promise<string> {
  return branchInVariables(env) ?? (await askGit(folder, ['branch', '--show-current'])) ?? 'HEAD';
}

/** Returns the branch that a CI system names, if there is one. */
export function branchInVariables(env: NodeJS.ProcessEnv): string | undefined {
  const values = Object.values(BRANCH_VARIABLES).flatMap((names) => names.map((name) => env[name]));
  return values.find(Boolean)?.replace(/^(?:refs\/heads|(?:refs\/remotes\/)?origin)\//, '');
}

/** Shortens a long name. The result ends with a hash, so that names with the same beginning stay different. */
function shorten(suite: string): string {
  if (suite.length <= SUITE_LENGTH) return suite;
  const end = `-${hash('sha256', suite).slice(0, 12)}`;
  return suite.slice(0, SUITE_LENGTH - end.length).toWellFormed() + end;
}
