// This module translates the event of a workflow of GitHub, Gitea or Forgejo to GitLab's variables. All three describe
// the event in the variables `GITHUB_*` and in a file with the payload of its webhook.
import { resolve } from 'node:path';
import { Readable } from 'node:stream';
import { z } from 'zod';
import { errorMessage } from '../../../../src/base/errors.ts';
import { askGit, parseRemote } from '../../../../node/client/git.ts';
import { readText } from '../../../../node/client/read-input.ts';
import { type PullRequest, pullRequestSchema, pullRequestVariables } from '../../rules/forges/pull-request.ts';
import type { VariableValues } from '../../rules/job/variables.ts';
import { type Checkout, commitOf } from './checkout.ts';

const payload = z.object({
  before: z.string().nullish(),
  repository: z.object({ default_branch: z.string().nullish() }).nullish(),
  pull_request: pullRequestSchema.nullish(),
});

type Payload = z.infer<typeof payload>;

/** GitLab's sources by the names of events. Any other event of a branch or tag counts as a push. */
const SOURCES: ReadonlyMap<string | undefined, string> = new Map([
  ['schedule', 'schedule'],
  ['workflow_dispatch', 'web'],
]);

/**
 * The variables that identify the event. A user who sets one to a value that differs from the workflow's has chosen
 * another event.
 */
const DECIDING_VARIABLES = [
  'CI_PIPELINE_SOURCE',
  'CI_COMMIT_REF_NAME',
  'CI_COMMIT_BRANCH',
  'CI_COMMIT_TAG',
  'CI_MERGE_REQUEST_IID',
  'CI_MERGE_REQUEST_SOURCE_BRANCH_NAME',
  'CI_MERGE_REQUEST_TARGET_BRANCH_NAME',
];

/**
 * How the project relates to the event. `eventCommit` is what a workflow checks out by default, `sameRepository` is any
 * other commit of its repository or of the fork of its pull request.
 */
type Relation = 'eventCommit' | 'sameRepository' | 'unrelated';

/**
 * Returns the variables for the event of the workflow in which the command runs. There are none outside of a workflow,
 * or if the project is unrelated to it.
 * @param given the variables that the user has set
 */
export async function workflowVariables(
  checkout: Checkout,
  env: NodeJS.ProcessEnv,
  given: VariableValues,
  warn: (message: string) => void,
): Promise<VariableValues> {
  const { GITHUB_EVENT_PATH: file, GITHUB_ACTOR: actor } = env;
  if (!file) return {};
  let event: Payload;
  try {
    event = await readPayload(file);
  } catch (error) {
    warn(`the event of the workflow is ignored, because ${file} cannot be read: ${errorMessage(error)}`);
    return {};
  }
  const relation = await relationOf(checkout, env, event);
  if (relation === 'unrelated') return {};

  const request = event.pull_request;
  const hasPullRef = env['GITHUB_REF']?.startsWith('refs/pull/') === true;
  // After a merge, and for `pull_request_target`, the event has the ref and the commit of the target branch.
  const isMergeRequest = request && (relation === 'eventCommit' ? hasPullRef : !request.merged);
  const ofRef = relation === 'eventCommit' ? refVariables(env, event) : {};
  const ofEvent = isMergeRequest ? await mergeRequestVariables(checkout, request) : ofRef;

  // Schedules run on the default branch, and their payload may lack the repository.
  const scheduled = ofRef['CI_PIPELINE_SOURCE'] === 'schedule' ? ofRef['CI_COMMIT_BRANCH'] : undefined;
  const defaultBranch = event.repository?.default_branch || scheduled;
  const common = {
    ...(defaultBranch && { CI_DEFAULT_BRANCH: defaultBranch }),
    ...(actor && { GITLAB_USER_LOGIN: actor }),
  };
  const isOverridden = DECIDING_VARIABLES.some((key) => given[key] && given[key] !== ofEvent[key]);
  if (isOverridden || checkout.ref !== null) return common;
  if (!request || request.merged || isMergeRequest) return { ...common, ...ofEvent };
  warn(`the workflow has checked out the target branch, so the pipeline does not test pull request ${request.number}`);
  return { ...common, ...ofEvent, CI_COMMIT_REF_PROTECTED: 'false' };
}

async function readPayload(file: string): Promise<Payload> {
  // For a schedule, Gitea may write `null`.
  const parsed = payload.safeParse(JSON.parse(await readText(file, Readable.from([]), 'pipelineEventBytes')) ?? {});
  if (parsed.success) return parsed.data;
  throw new Error(`it has an unexpected value at "${parsed.error.issues[0]?.path.join('.')}"`);
}

/**
 * Determines how the project relates to the event. The project may also be a subfolder of the repository, which has no
 * commit of its own.
 */
async function relationOf({ folder, commit }: Checkout, env: NodeJS.ProcessEnv, event: Payload): Promise<Relation> {
  const { GITHUB_SHA: sha = '', GITHUB_WORKSPACE: workspace, GITHUB_REPOSITORY: repository } = env;
  const head = commit ?? (await commitOf(folder, 'HEAD'));
  // On a machine without git, the workflow downloads an archive of the commit.
  if (head === null)
    return workspace && `${folder}/`.startsWith(`${resolve(workspace)}/`) ? 'eventCommit' : 'unrelated';
  // `GITHUB_SHA` may be the id of an annotated tag, so it is resolved to a commit first.
  if (head === (await commitOf(folder, sha))) return 'eventCommit';

  const source = event.pull_request?.head;
  const origin = parseRemote((await askGit(folder, ['config', 'remote.origin.url'])) ?? '');
  // Only the end of the path is compared, because the git server may be hosted under a URL prefix.
  const isOrigin = (name: string | undefined): boolean =>
    name !== undefined && `/${origin?.path}`.toLowerCase().endsWith(`/${name.toLowerCase()}`);
  return head === source?.sha || isOrigin(repository) || isOrigin(source?.repo?.full_name)
    ? 'sameRepository'
    : 'unrelated';
}

/** Returns the variables for the branch or tag of the event, or none if the event is about neither. */
function refVariables(
  { GITHUB_EVENT_NAME: name, GITHUB_REF: ref = '' }: NodeJS.ProcessEnv,
  event: Payload,
): VariableValues {
  // For a schedule, some versions of Gitea give the name of the branch without `refs/heads/`.
  const [, kind, short] = /^(?:refs\/(heads|tags)\/|(?!refs\/))(.+)$/.exec(ref) ?? [];
  if (short === undefined) return {};
  const common = { CI_PIPELINE_SOURCE: SOURCES.get(name) ?? 'push', CI_COMMIT_REF_NAME: short };
  if (kind === 'tags') return { ...common, CI_COMMIT_TAG: short };
  const before = name === 'push' ? event.before : null;
  return { ...common, CI_COMMIT_BRANCH: short, ...(before && { CI_COMMIT_BEFORE_SHA: before }) };
}

async function mergeRequestVariables(checkout: Checkout, request: PullRequest): Promise<VariableValues> {
  return { ...pullRequestVariables(request), ...(await comparedCommits(checkout, request)) };
}

/**
 * Returns the variables with the commits that a merge request compares. By default, GitHub checks out the result of the
 * merge, while Gitea and Forgejo check out the source branch.
 */
async function comparedCommits(checkout: Checkout, { head, base }: PullRequest): Promise<VariableValues> {
  const [target, source] = await parentsOf(checkout);
  if (target === undefined || source !== head.sha)
    return { CI_MERGE_REQUEST_DIFF_BASE_SHA: (await checkout.baseWith(base.sha)) ?? base.sha };
  return {
    CI_MERGE_REQUEST_EVENT_TYPE: 'merged_result',
    CI_MERGE_REQUEST_SOURCE_BRANCH_SHA: source,
    CI_MERGE_REQUEST_TARGET_BRANCH_SHA: target,
    CI_MERGE_REQUEST_DIFF_BASE_SHA: target,
  };
}

/**
 * Returns the parents of the commit. They are read from the commit object, because other git commands hide the parents
 * that a shallow repository lacks.
 */
async function parentsOf(checkout: Checkout): Promise<readonly string[]> {
  const [header = ''] = (await checkout.query('cat-file', 'commit', `${checkout.commit}`))?.split('\n\n') ?? [];
  return header.match(/(?<=^parent )\w+$/gm) ?? [];
}
