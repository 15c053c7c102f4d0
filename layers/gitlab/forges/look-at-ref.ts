import { shorten } from '../../../src/base/text.ts';
import type { RefTrust } from '../../../src/jobs/ref-trust.ts';
import { trustOfRef } from '../rules/forges/preparation.ts';
import { isFromOtherRepository, type PullRequest, pullRequestVariables } from '../rules/forges/pull-request.ts';
import { COMMIT_ID, parseRef, type RefPosition, type Repository } from '../rules/forges/repository.ts';
import type { EventWithRef } from '../rules/forges/repository-event.ts';
import type { VariableValues } from '../rules/job/variables.ts';
import type { ForgeClient } from './forge-client.ts';
import { FORGE_TIMES } from './forge-context.ts';

/** A pull request without a branch must not look like one of the repository itself. */
const NO_SOURCE_PROJECT = {
  CI_MERGE_REQUEST_SOURCE_PROJECT_ID: '',
  CI_MERGE_REQUEST_SOURCE_PROJECT_PATH: '',
  CI_MERGE_REQUEST_SOURCE_PROJECT_URL: '',
};

/** What the forge says about a ref now. */
export interface SeenRef {
  readonly position: RefPosition;
  readonly trust: RefTrust;
  /** The predefined variables that describe the ref. */
  readonly variables: VariableValues;
}

/**
 * Asks the forge about the ref of an event. Returns null if it is deleted or closed.
 * @throws OutsideFailure
 */
export async function lookAtRef(
  forge: ForgeClient,
  { settings }: Repository,
  { ref, createdAt }: EventWithRef,
  signal: AbortSignal,
): Promise<SeenRef | null> {
  const parsed = parseRef(ref);
  if (parsed.kind === 'pullRequest') return await lookAtPullRequest(forge, parsed.number, signal);
  const { kind, name } = parsed;
  const { commits, defaultBranch } = await forge.listRefs(['HEAD', ref], signal);
  const commit = commits.get(ref);
  if (commit === undefined) return null;
  const isRecent = Date.now() < createdAt + FORGE_TIMES.recordMs;
  const isProtectedBranch = kind === 'branch' && (await forge.isProtected(name, signal, isRecent));
  return {
    position: { commit },
    trust: trustOfRef(parsed, settings, isProtectedBranch),
    variables: {
      ...(defaultBranch !== null && { CI_DEFAULT_BRANCH: defaultBranch }),
      CI_COMMIT_REF_NAME: name,
      [kind === 'tag' ? 'CI_COMMIT_TAG' : 'CI_COMMIT_BRANCH']: name,
    },
  };
}

async function lookAtPullRequest(forge: ForgeClient, number: number, signal: AbortSignal): Promise<SeenRef | null> {
  const request = await forge.openPullRequest(number, signal);
  const source = `refs/heads/${request?.head.ref}`;
  // The refs are read even for a closed request, because a token that has lost its access gets 404 for every one.
  const { commits, defaultBranch } = await forge.listRefs(['HEAD', ...(request === null ? [] : [source])], signal);
  const position = request && positionOfPullRequest(request, commits);
  if (request === null || position === null) return null;
  const isOfFork = position.branches?.source === null;
  const isProtected = async (branch: string): Promise<string> => String(await forge.isProtected(branch, signal));
  return {
    position,
    trust: isOfFork ? 'fork' : 'unprotected',
    variables: {
      ...(defaultBranch !== null && { CI_DEFAULT_BRANCH: defaultBranch }),
      ...pullRequestVariables(request),
      CI_MERGE_REQUEST_PROJECT_ID: String(request.base.repo?.id ?? ''),
      CI_MERGE_REQUEST_SOURCE_PROJECT_ID: String(request.head.repo?.id ?? ''),
      ...(isOfFork && !isFromOtherRepository(request) && NO_SOURCE_PROJECT),
      CI_MERGE_REQUEST_SOURCE_BRANCH_PROTECTED: isOfFork ? 'false' : await isProtected(request.head.ref),
      CI_MERGE_REQUEST_TARGET_BRANCH_PROTECTED: await isProtected(request.base.ref),
    },
  };
}

/**
 * Returns where a pull request is, or null if it has no commit. It counts as one of the repository only if its branch
 * is there, and then has the commit of that. Gitea lets every reader open one with a push to `refs/for/`.
 * @param commits the commits of the repository's branches
 */
export function positionOfPullRequest(request: PullRequest, commits: ReadonlyMap<string, string>): RefPosition | null {
  const { head, base } = request;
  if (!COMMIT_ID.test(head.sha)) return null;
  const ofBranch = isFromOtherRepository(request) ? undefined : commits.get(`refs/heads/${head.ref}`);
  const source = ofBranch === undefined ? null : shorten(head.ref);
  const branches = { source, target: shorten(base.ref) };
  return { commit: ofBranch ?? head.sha, branches, ...(request.draft && { isDraft: true }) };
}
