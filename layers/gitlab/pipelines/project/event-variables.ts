import { basename, posix } from 'node:path';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type CiVariable, slugOf, type VariableValues } from '../../rules/job/variables.ts';
import { nextPipelineIid } from '../../rules/pipelines/pipeline-iid.ts';
import { askGit, NO_REMOTE, type GitRemote } from '../../../../node/client/git.ts';
import { baseVariables, NO_COMMIT } from './changes.ts';
import { type Checkout, isBareRepository } from './checkout.ts';

// This module derives from git, or from what the user has given, what GitLab would know about a push or merge request.

/** Matches the variables that describe the event. If the user sets one, the others are derived from it. */
export const EVENT_VARIABLE =
  /^CI_(?:COMMIT_|MERGE_REQUEST_|PIPELINE_|PROJECT_|SERVER_|DEFAULT_BRANCH$|OPEN_MERGE_REQUESTS$)/;

/**
 * Returns GitLab's predefined variables of a pipeline.
 * @param given the variables that the user has set
 */
export async function eventVariables(
  checkout: Checkout,
  remote: GitRemote | null,
  given: VariableValues,
): Promise<VariableValues> {
  const now = Date.now();
  const [ref, commit, user] = await Promise.all([
    refVariables(checkout, given),
    commitVariables(checkout, given),
    userVariables(checkout),
  ]);
  const project = projectVariables(remote ?? (await localRemote(checkout)), given);
  const known = { ...project, ...ref, ...commit, ...given };
  return {
    CI: 'true',
    GITLAB_CI: 'true',
    CI_SERVER: 'yes',
    CI_SERVER_NAME: 'Quorate',
    CI_TEMPLATE_REGISTRY_HOST: 'registry.gitlab.com',
    CI_PIPELINE_ID: String(now),
    CI_PIPELINE_IID: String(nextPipelineIid(now)),
    CI_PIPELINE_CREATED_AT: new Date(now).toISOString().replace(/\.\d+/, ''),
    ...project,
    ...ref,
    ...commit,
    ...user,
    ...(await baseVariables(checkout, known)),
    ...('CI_MERGE_REQUEST_IID' in ref && mergeRequestDetails(known)),
    ...given,
  };
}

/**
 * Returns a stand-in remote for a project without a server, named after its folder. By convention, the folder of a bare
 * repository ends in `.git`, which is dropped.
 */
async function localRemote({ folder }: Checkout): Promise<Pick<GitRemote, 'web' | 'path'>> {
  const name = (await isBareRepository(folder)) ? basename(folder, '.git') : basename(folder);
  return { web: NO_REMOTE.web, path: `${NO_REMOTE.group}/${name}` };
}

async function refVariables(checkout: Checkout, given: VariableValues): Promise<VariableValues> {
  const [full, defaultBranch] = await Promise.all([
    findFullRef(checkout),
    given['CI_DEFAULT_BRANCH'] ?? findDefaultBranch(checkout),
  ]);
  const found = full?.replace(/^refs\/(?:heads|tags|remotes\/[^/]+)\//, '') ?? checkout.ref ?? defaultBranch;
  const { CI_COMMIT_TAG: tag, CI_COMMIT_BRANCH: branch, CI_MERGE_REQUEST_SOURCE_BRANCH_NAME: source } = given;
  const name = given['CI_COMMIT_REF_NAME'] || tag || branch || source || found;
  const common = {
    CI_PIPELINE_SOURCE: 'push',
    CI_DEFAULT_BRANCH: defaultBranch,
    CI_DEFAULT_BRANCH_SLUG: slugOf(defaultBranch),
    CI_COMMIT_REF_NAME: name,
    CI_COMMIT_REF_SLUG: slugOf(name),
    CI_COMMIT_REF_PROTECTED: 'false',
  };
  if (given['CI_PIPELINE_SOURCE'] === 'merge_request_event' || given['CI_MERGE_REQUEST_IID']) {
    return {
      ...common,
      CI_PIPELINE_SOURCE: 'merge_request_event',
      CI_MERGE_REQUEST_ID: '1',
      CI_MERGE_REQUEST_IID: '1',
      CI_MERGE_REQUEST_SOURCE_BRANCH_NAME: name,
      CI_MERGE_REQUEST_TARGET_BRANCH_NAME: defaultBranch,
    };
  }
  if (tag || (!branch && full?.startsWith('refs/tags/')))
    return { ...common, CI_COMMIT_TAG: name, CI_COMMIT_TAG_MESSAGE: await tagMessage(checkout, name) };
  return { ...common, CI_COMMIT_BRANCH: name, CI_COMMIT_REF_PROTECTED: String(name === defaultBranch) };
}

/** Returns the message of an annotated tag without its signature, or an empty text for any other tag. */
async function tagMessage(checkout: Checkout, tag: string): Promise<string> {
  const object = await checkout.query('cat-file', 'tag', `refs/tags/${tag}`);
  const [, ...paragraphs] = object?.split('\n\n') ?? [];
  const message = paragraphs.join('\n\n').replace(/^-----BEGIN [A-Z ]+-----$.*/ms, '');
  return message.trim().slice(0, LIMITS.pipelineTagMessageLength).toWellFormed();
}

/**
 * Returns the full name of the ref, such as `refs/heads/main`. Checking out a tag detaches HEAD, so a detached HEAD
 * resolves to a tag that points to it, if there is one.
 */
async function findFullRef(checkout: Checkout): Promise<string | null> {
  // A subfolder or a new branch has no commit. Still ask git for the branch, because the caller would otherwise assume
  // the default branch, which is protected.
  if (checkout.commit === null) return await askGit(checkout.folder, ['symbolic-ref', 'HEAD']);
  const ref = checkout.ref ?? 'HEAD';
  const full = await checkout.query('rev-parse', '--verify', '--symbolic-full-name', '--end-of-options', ref);
  if (full !== 'HEAD') return full;
  return (
    (await checkout.query('for-each-ref', '--count=1', '--points-at=HEAD', '--format=%(refname)', 'refs/tags')) ?? full
  );
}

/**
 * Determines the default branch. In a repository without refs it is the current branch, because the first branch that
 * is pushed to an empty project becomes its default branch.
 */
async function findDefaultBranch({ folder }: Checkout): Promise<string> {
  const remote = await askGit(folder, ['symbolic-ref', '--short', 'refs/remotes/origin/HEAD']);
  if (remote !== null) return remote.replace('origin/', '');
  // In a bare repository, HEAD names the default branch. After `git init`, that may be one that nobody has pushed.
  const head = (await isBareRepository(folder))
    ? await askGit(folder, ['rev-parse', '--symbolic-full-name', '--verify', 'HEAD'])
    : null;
  if (head?.startsWith('refs/heads/')) return head.replace('refs/heads/', '');
  const firstOf = (...refs: readonly string[]): Promise<string | null> =>
    askGit(folder, ['for-each-ref', '--count=1', '--format=%(refname:lstrip=2)', ...refs]);
  if ((await firstOf()) === null) return (await askGit(folder, ['symbolic-ref', '--short', 'HEAD'])) ?? 'main';
  return (await firstOf('refs/heads/main', 'refs/heads/master')) ?? 'main';
}

async function commitVariables(checkout: Checkout, given: VariableValues): Promise<VariableValues> {
  const commit = checkout.commit ?? NO_COMMIT;
  const shown = await checkout.query(
    'log',
    '-1',
    '--no-show-signature',
    '--encoding=UTF-8',
    '--format=%an <%ae>%x00%cI%x00%B',
    commit,
  );
  const [author = '', time = '', written = ''] = shown?.split('\0') ?? [];
  const kept = Buffer.from(written).subarray(0, LIMITS.pipelineCommitMessageBytes).toString();
  const { CI_COMMIT_SHA: sha = commit, CI_COMMIT_MESSAGE: message = kept } = given;
  const [title = '', ...description] = message.split('\n');
  return {
    CI_COMMIT_SHA: sha,
    CI_COMMIT_SHORT_SHA: sha.slice(0, 8),
    CI_COMMIT_AUTHOR: author,
    CI_COMMIT_TIMESTAMP: time,
    CI_COMMIT_MESSAGE: message,
    CI_COMMIT_MESSAGE_IS_TRUNCATED: String(message === kept && kept !== written),
    CI_COMMIT_TITLE: title,
    CI_COMMIT_DESCRIPTION: description.join('\n').trim(),
  };
}

async function userVariables(checkout: Checkout): Promise<VariableValues> {
  const [name, email] = await Promise.all([
    checkout.query('config', 'user.name'),
    checkout.query('config', 'user.email'),
  ]);
  return { ...(name !== null && { GITLAB_USER_NAME: name }), ...(email !== null && { GITLAB_USER_EMAIL: email }) };
}

function projectVariables(remote: Pick<GitRemote, 'web' | 'path'>, given: VariableValues): VariableValues {
  const known = given['CI_PROJECT_PATH'] ?? remote.path;
  const { CI_PROJECT_NAME: name = posix.basename(known), CI_PROJECT_NAMESPACE: namespace = posix.dirname(known) } =
    given;
  const path = given['CI_PROJECT_PATH'] ?? posix.join(namespace, name);
  const givenServer = URL.parse(given['CI_SERVER_URL'] ?? '');
  const server = givenServer?.origin ?? remote.web;
  const { host, hostname, port, protocol } = givenServer ?? new URL(remote.web);
  const root = namespace.replace(/\/.*/, '');
  return {
    CI_PROJECT_PATH: path,
    CI_PROJECT_PATH_SLUG: slugOf(path),
    CI_PROJECT_NAME: name,
    CI_PROJECT_TITLE: name,
    CI_PROJECT_NAMESPACE: namespace,
    CI_PROJECT_NAMESPACE_SLUG: slugOf(namespace),
    CI_PROJECT_ROOT_NAMESPACE: root,
    CI_PROJECT_ROOT_NAMESPACE_SLUG: slugOf(root),
    CI_PROJECT_URL: `${server}/${path}`,
    CI_REPOSITORY_URL: `${server}/${path}.git`,
    CI_SERVER_URL: server,
    CI_SERVER_FQDN: host,
    CI_SERVER_HOST: hostname,
    CI_SERVER_PORT: port || (protocol === 'http:' ? '80' : '443'),
    CI_SERVER_PROTOCOL: protocol.slice(0, -1),
    CI_API_V4_URL: `${server}/api/v4`,
    CI_API_GRAPHQL_URL: `${server}/api/graphql`,
  };
}

function mergeRequestDetails(known: VariableValues): VariableValues {
  const { CI_PROJECT_PATH: path = '', CI_PROJECT_URL: url = '', CI_COMMIT_TITLE: title = '' } = known;
  const isDefaultBranch = (key: string): string => String(known[key] === known['CI_DEFAULT_BRANCH']);
  return {
    CI_MERGE_REQUEST_EVENT_TYPE: 'detached',
    CI_MERGE_REQUEST_TITLE: title,
    CI_MERGE_REQUEST_DESCRIPTION: '',
    CI_MERGE_REQUEST_DESCRIPTION_IS_TRUNCATED: 'false',
    CI_MERGE_REQUEST_DRAFT: 'false',
    CI_MERGE_REQUEST_REF_PATH: `refs/merge-requests/${known['CI_MERGE_REQUEST_IID']}/head`,
    CI_MERGE_REQUEST_PROJECT_PATH: path,
    CI_MERGE_REQUEST_PROJECT_URL: url,
    CI_MERGE_REQUEST_SOURCE_PROJECT_PATH: path,
    CI_MERGE_REQUEST_SOURCE_PROJECT_URL: url,
    CI_MERGE_REQUEST_SOURCE_BRANCH_PROTECTED: isDefaultBranch('CI_MERGE_REQUEST_SOURCE_BRANCH_NAME'),
    CI_MERGE_REQUEST_TARGET_BRANCH_PROTECTED: isDefaultBranch('CI_MERGE_REQUEST_TARGET_BRANCH_NAME'),
    // GitLab fills these only if the pipeline runs on the result of the merge.
    CI_MERGE_REQUEST_SOURCE_BRANCH_SHA: '',
    CI_MERGE_REQUEST_TARGET_BRANCH_SHA: '',
  };
}

/**
 * Returns whether the commit message asks for no pipeline. Schedules, triggers and pipelines that a user starts ignore
 * the message.
 */
export function asksToSkip({ CI_PIPELINE_SOURCE: source, CI_COMMIT_MESSAGE: message = '' }: VariableValues): boolean {
  return (source === 'push' || source === 'merge_request_event') && /\[(?:ci[ _-]skip|skip[ _-]ci)\]/i.test(message);
}

export function describesEvent(variable: CiVariable): boolean {
  return EVENT_VARIABLE.test(variable.key) && !variable.private && variable.scope === undefined;
}
