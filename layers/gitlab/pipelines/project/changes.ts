// This module finds what a push or a merge request has changed, and the commits that it is compared with.
import { Rejection } from '../../../../src/base/errors.ts';
import { COMMIT_ID } from '../../rules/forges/repository.ts';
import type { VariableValues } from '../../rules/job/variables.ts';
import { type Checkout, commitOf, SHALLOW_ADVICE } from './checkout.ts';

/** GitLab's value for a commit that does not exist, such as the one before a new branch. */
export const NO_COMMIT = '0'.repeat(40);

export interface ChangesRequest {
  /** All predefined variables of the pipeline. */
  readonly event: VariableValues;
  /** The variables that the user or a workflow has set. A base commit among them replaces the one from git. */
  readonly described: VariableValues;
  /** The paths that the user has specified, which replace those from git. */
  readonly paths: readonly string[] | undefined;
  readonly warn: (message: string) => void;
}

/** Returns the variables that name the event's base commits, such as `CI_COMMIT_BEFORE_SHA`. */
export async function baseVariables(checkout: Checkout, event: VariableValues): Promise<VariableValues> {
  const target = targetOf(event);
  const base = target === null ? null : await checkout.baseWith(target);
  const pushed = await pushedCommit(checkout, event);
  const before = pushed !== null && pushed === checkout.commit ? await parentOf(checkout) : pushed;
  const { CI_COMMIT_BRANCH: branch, CI_DEFAULT_BRANCH: defaultBranch = '' } = event;
  const defaultBase = branch && branch !== defaultBranch ? await checkout.baseWith(defaultBranch) : null;
  return {
    CI_COMMIT_BEFORE_SHA: before ?? NO_COMMIT,
    ...(base !== null && { CI_MERGE_REQUEST_DIFF_BASE_SHA: base }),
    ...(defaultBase !== null && { CI_COMMIT_DEFAULT_BRANCH_BASE_SHA: defaultBase }),
  };
}

/**
 * Returns the paths that `rules:changes` sees. For a branch, these are the paths that a push would change, or else
 * those of its last commit.
 * @returns null if every pattern matches: for tags, new branches, events other than pushes, and a missing base
 */
export async function changesOf(checkout: Checkout, request: ChangesRequest): Promise<readonly string[] | null> {
  const { event, described, paths, warn } = request;
  const target = targetOf(event);
  if (target === null && branchOf(event) === null) return null;
  if (paths !== undefined || checkout.commit === null) return paths ?? null;

  const base = described[target === null ? 'CI_COMMIT_BEFORE_SHA' : 'CI_MERGE_REQUEST_DIFF_BASE_SHA'];
  if (base) return await differenceToBase(checkout, base, warn);

  if (target !== null) return checkout.changesSince(target);
  const pushed = await pushedCommit(checkout, event);
  if (pushed === null) return null;
  const changes = await checkout.changesSince(pushed);
  if (changes.length > 0) return changes;
  const parent = await parentOf(checkout);
  if (parent !== null) return checkout.changesSince(parent);
  if (await checkout.isShallow()) warn(await missingBase(checkout, 'the previous commit'));
  return null;
}

/**
 * Returns the commit that a `compare_to` names in the mirror of a forge, or the text itself if it names no branch or tag.
 * Any writer may be able to push a branch with the name of a tag, or the other way round, so neither replaces the other.
 * @throws Rejection
 */
export async function resolveAtForge(checkout: Checkout, written: string, event: VariableValues): Promise<string> {
  const ref = written === 'HEAD' ? `refs/heads/${event['CI_DEFAULT_BRANCH']}` : written;
  const [, space, name = ref] = /^refs\/(heads|tags)\/(.+)$/.exec(ref) ?? [];
  const find = async (full: string): Promise<string | null> =>
    (await checkout.query('show-ref', '--verify', '--', full)) && (await commitOf(checkout.folder, full));
  const branch = space === 'tags' || COMMIT_ID.test(ref) ? null : await find(`refs/remotes/origin/${name}`);
  const tag = space === 'heads' || COMMIT_ID.test(ref) ? null : await find(`refs/tags/${name}`);
  if (branch !== null && tag !== null && branch !== tag)
    throw new Rejection('invalidRequest', `${ref} can mean refs/tags/${ref} or refs/heads/${ref}: write one of these`);
  const found = branch ?? tag;
  if (found === null && space !== undefined) throw new Rejection('notFound', `the ref ${ref} does not exist`);
  return found ?? ref;
}

async function differenceToBase(
  checkout: Checkout,
  base: string,
  warn: ChangesRequest['warn'],
): Promise<readonly string[] | null> {
  // `NO_COMMIT` is not enough here, because a repository with SHA-256 has longer ids.
  if (/^0+$/.test(base)) return null;
  const changes = await checkout.differenceTo(base);
  if (changes === null) warn(await missingBase(checkout, `the commit ${base}`));
  return changes;
}

async function missingBase(checkout: Checkout, commit: string): Promise<string> {
  const problem = `every rules:changes matches, because the repository lacks ${commit}`;
  return (await checkout.isShallow()) ? `${problem}: ${SHALLOW_ADVICE}` : problem;
}

/** Returns the target branch of a merge request, or null for any other event. */
function targetOf({
  CI_PIPELINE_SOURCE: source,
  CI_MERGE_REQUEST_TARGET_BRANCH_NAME: target = '',
}: VariableValues): string | null {
  return source === 'merge_request_event' ? target : null;
}

/** Returns the branch of a push, or null for any other event. */
function branchOf({ CI_PIPELINE_SOURCE: source, CI_COMMIT_BRANCH: branch }: VariableValues): string | null {
  return source === 'push' && branch ? branch : null;
}

/** Returns the commit of the pushed branch on `origin`, or null for a new branch and for other events. */
async function pushedCommit(checkout: Checkout, event: VariableValues): Promise<string | null> {
  const branch = branchOf(event);
  return branch && checkout.query('rev-parse', '--quiet', '--verify', `refs/remotes/origin/${branch}`);
}

function parentOf(checkout: Checkout): Promise<string | null> {
  return checkout.query('rev-parse', '--quiet', '--verify', `${checkout.commit}^`);
}
