import { isGeneratedId, type ObjectKind } from '../../../src/base/object-names.ts';
import { isGroupId, isJobId } from '../../../src/base/ids.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import {
  type ObjectMatch,
  CANDIDATES_SHOWN,
  findNumbered,
  findObjects,
  noneIfUnlisted,
} from '../../../src/client/find-objects.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';
import type { TreeNode } from '../../../src/client/job-tree/tree-node.ts';
import { pipelineName } from '../../../src/api/wording/pipeline-number.ts';
import { UsageError } from '../../client/usage-error.ts';
import { plain } from '../terminal/plain-text.ts';

const TOKEN_ID = /^[0-9a-f]{16}$/;

/**
 * Returns the id of the job that has this name or short id, or whose id begins with the text. A whole id is returned
 * unchanged, even if no such job exists.
 * @throws UsageError `ambiguous` if several jobs match
 * @throws ApiError `notFound` if no job matches
 */
export async function resolveJobId(client: QuorateClient, text: string): Promise<string> {
  if (isJobId(text)) return text;
  return atMostOne('job', text, await findObjects(client, 'job', text))?.id ?? throwNoMatch('job', text);
}

/**
 * Resolves a group as `resolveJobId` resolves a job.
 * @throws ApiError `unknownGroup` if no group matches
 */
export async function resolveGroupId(client: QuorateClient, text: string): Promise<string> {
  if (isGroupId(text)) return text;
  const named = await findObjects(client, 'group', text);
  // A pipeline number needs its `#` here, because scripts use build numbers as group names, and digits alone must not
  // select an unrelated pipeline.
  const found = named.length === 0 && text.includes('#') ? await findPipelinesByNumber(client, text) : named;
  return atMostOne('group', text, found)?.id ?? throwNoMatch('group', text);
}

/**
 * Resolves a pipeline by its id, name or number. Ids and names are looked up among the groups, because pipelines of
 * version 0.2 exist only as groups.
 */
export async function resolvePipelineId(client: QuorateClient, text: string): Promise<string> {
  if (isGroupId(text)) return text;
  const all = await Promise.all([findObjects(client, 'group', text), findPipelinesByNumber(client, text)]);
  const found = [...new Map(all.flat().map((one) => [one.id, one])).values()];
  return atMostOne('pipeline', text, found)?.id ?? throwNoMatch('pipeline', text);
}

async function findPipelinesByNumber(client: QuorateClient, text: string): Promise<readonly ObjectMatch[]> {
  return (await findNumbered(client, text)).map((one) => ({ id: one.id, state: one.status, name: pipelineName(one) }));
}

/**
 * Resolves an object of another kind as `resolveJobId` resolves a job. A text without a match is returned unchanged,
 * because it may be the id of an object that the caller can change but not list.
 * @param project the project in which to look for a build
 */
export async function resolveId(
  client: QuorateClient,
  kind: Exclude<ObjectKind, 'job' | 'group' | 'pipeline'>,
  text: string,
  project?: string,
): Promise<string> {
  if (kind === 'token' ? TOKEN_ID.test(text) : isGeneratedId(text)) return text;
  const all = await findObjects(client, kind, text).catch(noneIfUnlisted);
  const found = all
    .filter((one) => project === undefined || one.project === project)
    // A build id that a user has chosen must match exactly, so that `nightly-1` does not select `nightly-12`.
    .filter(({ id }) => kind !== 'build' || id === text || isGeneratedId(id));
  // Builds of several projects may have the same id. They count as one match, because the node chooses among them.
  return atMostOne(kind, text, [...new Map(found.map((one) => [one.id, one])).values()])?.id ?? text;
}

/** Resolves a pipeline, job, group, test run or build to its node in the job tree. Pipelines are found as groups. */
export async function resolveTreeNode(client: QuorateClient, text: string): Promise<TreeNode> {
  const exact = await client.jobTree.find(text);
  if (exact !== null) return exact;
  const found = await Promise.all([
    findObjects(client, 'job', text),
    findObjects(client, 'group', text),
    findObjects(client, 'test run', text).catch(noneIfUnlisted),
    findObjects(client, 'build', text).catch(noneIfUnlisted),
  ]);
  const one =
    atMostOne('object', text, found.flat()) ?? atMostOne('pipeline', text, await findPipelinesByNumber(client, text));
  const node = one && (await client.jobTree.find(one.id, one.project === undefined ? {} : { project: one.project }));
  return node ?? throwNoMatch('pipeline, job, group, test run or build', text);
}

/** Returns the query with the names and short ids in its filters replaced by whole ids. */
export async function withResolvedIds<
  Query extends { readonly [Name in 'job' | 'parent' | 'group' | 'runner']?: string | undefined },
>(client: QuorateClient, query: Query): Promise<Query> {
  const { job, parent, group, runner } = query;
  return {
    ...query,
    ...(job === undefined ? {} : { job: await resolveJobId(client, job) }),
    ...(parent === undefined ? {} : { parent: await resolveJobId(client, parent) }),
    ...(group === undefined ? {} : { group: await resolveGroupId(client, group) }),
    ...(runner === undefined ? {} : { runner: await resolveId(client, 'runner', runner) }),
  };
}

function atMostOne(noun: string, text: string, found: readonly ObjectMatch[]): ObjectMatch | undefined {
  if (found.length <= 1) return found[0];
  const shown = found.slice(0, CANDIDATES_SHOWN).map(describe).join(', ');
  const more = found.length > CANDIDATES_SHOWN ? ', and more' : '';
  throw new UsageError(`several ${noun}s match ${text}: ${shown}${more}`, 'use the ID of one of them', 'ambiguous');
}

/** Throws the error that a node returns for an unknown id, so that `--json` prints the same fields. */
function throwNoMatch(noun: string, text: string): never {
  const code = noun === 'group' || noun === 'pipeline' ? 'unknownGroup' : 'notFound';
  const detail = `no ${noun} has the ID or name ${text}`;
  throw new ApiError({ type: 'about:blank', title: 'Not Found', status: 404, code, detail }, '');
}

function describe({ id, state, name }: ObjectMatch): string {
  return `${id} (${state}${name === null ? '' : `, ${plain(name)}`})`;
}
