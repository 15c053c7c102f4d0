import type { PipelineView } from '../api/views/generated-layer-types.ts';
import type { Page } from '../api/views/views.ts';
import { beginsId, endsId, isUuidEnd, type ObjectKind, runnerName } from '../base/object-names.ts';
import { isJobId } from '../base/ids.ts';
import { LIMITS } from '../base/limits.ts';
import { parsePipelineNumber, pipelineName } from '../api/wording/pipeline-number.ts';
import type { QuorateClient } from './client.ts';
import type { CallOptions } from './http/calls.ts';
import { ApiError } from './http/client-error.ts';
import type { JobQuery } from './resources/jobs-client.ts';

/** An object that a name or a part of an id may stand for. */
export interface ObjectMatch {
  readonly id: string;
  readonly state: string;
  readonly name: string | null;
  /** The project of a build, whose id is unique only in that project. */
  readonly project?: string;
  /** A pool's name for the machine of a worker, or the name of a pipeline's group. */
  readonly alias?: string | null | undefined;
}

interface ListQuery {
  readonly limit: number;
  readonly search: string | undefined;
  readonly cursor?: string;
}

/** The number of matches that are shown to the user. A search for jobs ends as soon as it has found more. */
export const CANDIDATES_SHOWN = 5;
const HIGHEST_ID = 'ffffffff-ffff-ffff-ffff-ffffffffffff';
/**
 * The kinds that a prefix of an id can select. Machines and tokens are excluded: `w-12` may be the name of a worker
 * that has left, and also begin the id of another.
 */
const FOUND_BY_PREFIX: ReadonlySet<ObjectKind> = new Set(['job', 'group', 'pipeline', 'test run', 'build']);

/**
 * Returns the objects that have this name, short id or id, and that the caller may see. A match of the whole id
 * excludes all other matches.
 */
export async function findObjects(
  client: QuorateClient,
  kind: ObjectKind,
  text: string,
  call: CallOptions = {},
): Promise<readonly ObjectMatch[]> {
  if (text === '' || text.length > LIMITS.nameLength) return [];
  const matches = ({ id, name, alias }: ObjectMatch): boolean =>
    name === text || alias === text || endsId(id, text) || (FOUND_BY_PREFIX.has(kind) && beginsId(id, text));
  const found = new Map<string, ObjectMatch>();
  const nameless: ObjectMatch[] = [];
  const likely = kind === 'job' ? likelyJobs(client, text, call) : likelyObjects(client, kind, text, call);
  for await (const candidate of likely) {
    if (matches(candidate)) found.set(`${candidate.id} ${candidate.project}`, candidate);
    else if (kind === 'member' && candidate.name === null && candidate.state !== 'alive') nameless.push(candidate);
    if (kind === 'job' && found.size > CANDIDATES_SHOWN) break;
  }
  const all = [...found.values()];
  if (all.some(({ id }) => id === text)) return all.filter(({ id }) => id === text);
  // A dead member without a runner may have had the same name as its replacement, so it is a candidate too.
  return all.some(({ name }) => name === text) ? [...all, ...nameless] : all;
}

/** Returns the pipelines that have a number such as `12` or `shop#12`, and that the caller may see. */
export async function findNumbered(
  { pipelines }: QuorateClient,
  text: string,
  call: CallOptions = {},
): Promise<readonly PipelineView[]> {
  const query = parsePipelineNumber(text);
  if (query === null) return [];
  try {
    return (await pipelines.list(query, call)).items;
  } catch (error) {
    // Nodes of version 0.3 do not number pipelines and refuse the query, so nothing matches.
    return error instanceof ApiError && error.problem.status === 400 ? [] : noneIfUnlisted(error);
  }
}

/**
 * Yields all objects of a kind. Except for machines and tokens, the newest come first.
 * @param limit the size of a page
 * @param search narrows the lists of groups, pipelines, test runs and builds
 */
export async function* listObjects(
  client: QuorateClient,
  kind: ObjectKind,
  call: CallOptions,
  limit: number = LIMITS.listMax,
  search?: string,
): AsyncGenerator<ObjectMatch, void> {
  async function* all<Item>(list: (query: ListQuery) => Promise<Page<Item>>) {
    for (let page = await list({ limit, search }); ; page = await list({ limit, search, cursor: page.nextCursor })) {
      yield* page.items;
      if (page.nextCursor === null) return;
    }
  }
  switch (kind) {
    case 'job':
      return yield* listJobs(client, { limit }, call);
    case 'group':
      for await (const { id, state, name } of all((query) => client.groups.list(query, call)))
        yield { id, state, name };
      return;
    case 'pipeline':
      for await (const pipeline of all((query) => client.pipelines.list(query, call)))
        yield {
          id: pipeline.id,
          state: pipeline.status,
          name: pipelineName(pipeline) ?? pipeline.name,
          alias: pipeline.name,
        };
      return;
    case 'test run':
      for await (const { id, state } of all((query) => client.testRuns.list(query, call)))
        yield { id, state, name: null };
      return;
    case 'build':
      for await (const { id, state, project } of all((query) => client.invocations.list(query, call)))
        yield { id, state, project, name: null };
      return;
    case 'runner':
      for (const runner of await client.runners.list(call))
        yield { id: runner.id, state: runner.state, name: runnerName(runner), alias: runner.worker?.machine };
      return;
    case 'member': {
      const [{ members }, names] = await Promise.all([client.cluster.get(call), readMachineNames(client, call)]);
      return yield* members.map(({ id, health }) => ({ id, state: health, name: names.get(id) ?? null }));
    }
    case 'token':
      for (const { id, name, expiresAt } of await client.tokens.list(call))
        yield { id, name, state: `expires ${expiresAt ?? 'never'}` };
  }
}

/** Returns the names of runners and members by their ids. The map is empty if the caller may not list runners. */
export async function readMachineNames(
  { runners }: QuorateClient,
  read: Parameters<QuorateClient['runners']['list']>[0],
): Promise<ReadonlyMap<string, string | null>> {
  const listed = await runners.list(read).catch(noneIfUnlisted);
  return new Map(listed.map((runner) => [runner.id, runnerName(runner)]));
}

/**
 * Turns the error of an unavailable list into an empty list, and rethrows any other. A token may lack the scope for a
 * list, and nodes of version 0.2 lack some lists.
 */
export function noneIfUnlisted(error: unknown): readonly never[] {
  if (error instanceof ApiError && [403, 404].includes(error.problem.status)) return [];
  throw error;
}

/**
 * Yields a superset of the matching objects. The node filters the list if it can, because a month of history has
 * hundreds of pages.
 */
async function* likelyObjects(
  client: QuorateClient,
  kind: ObjectKind,
  text: string,
  call: CallOptions,
): AsyncGenerator<ObjectMatch, void> {
  try {
    return yield* listObjects(client, kind, call, LIMITS.listMax, text);
  } catch (error) {
    // Nodes before version 0.5 refuse to search these lists, so fall back to listing everything.
    if (!(error instanceof ApiError && error.problem.status === 400)) throw error;
  }
  yield* listObjects(client, kind, call);
}

/** Yields a superset of the matching jobs. The node selects them, because there are too many jobs to list. */
async function* likelyJobs(client: QuorateClient, text: string, call: CallOptions): AsyncGenerator<ObjectMatch, void> {
  const cursor = text + HIGHEST_ID.slice(text.length);
  if (isJobId(cursor) && beginsId(cursor, text)) {
    for await (const job of listJobs(client, { cursor, limit: CANDIDATES_SHOWN + 1 }, call)) {
      if (!beginsId(job.id, text)) break;
      yield job;
    }
  }
  const limit = LIMITS.listMax;
  if (isUuidEnd(text) && !(yield* listIfKnown(client, { shortId: text, limit }, call))) {
    // Nodes before version 0.5 lack the filter `shortId`, so use `search`, which also finds names. Nodes of version 0.2
    // lack `search` too, and are only asked for the name.
    if (yield* listIfKnown(client, { search: text, limit }, call)) return;
  }
  yield* listJobs(client, { name: text, limit }, call);
}

/** Yields the jobs that match a query, and returns false if the node does not know one of its filters. */
async function* listIfKnown(
  client: QuorateClient,
  query: JobQuery,
  call: CallOptions,
): AsyncGenerator<ObjectMatch, boolean> {
  try {
    yield* listJobs(client, query, call);
    return true;
  } catch (error) {
    if (error instanceof ApiError && error.problem.status === 400) return false;
    throw error;
  }
}

async function* listJobs(
  { jobs }: QuorateClient,
  query: JobQuery,
  call: CallOptions,
): AsyncGenerator<ObjectMatch, void> {
  for await (const { id, state, spec } of jobs.all(query, call)) yield { id, state, name: spec.name ?? null };
}
