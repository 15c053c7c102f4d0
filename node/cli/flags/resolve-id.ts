import type { QuorateClient } from '../../../src/client/client.ts';
import type { TreeNode } from '../../../src/client/job-tree/tree-node.ts';
import type { Page } from '../../../src/api/views/views.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';
import { isGroupId, isJobId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { plain } from '../terminal/plain-text.ts';
import { UsageError } from '../../client/usage-error.ts';

/** What a name or the beginning of an id may stand for. */
interface Candidate {
  readonly id: string;
  readonly state: string;
  readonly name: string | null;
  /** The id of a build is unique only in its project. */
  readonly project?: string;
}

interface Search {
  /** All whose name is the text. */
  readonly named: (text: string) => AsyncIterable<Candidate>;
  /** Those whose ids are lower than the cursor, in descending order. */
  readonly below: (cursor: string) => AsyncIterable<Candidate>;
}

/** Shorter texts are too easily typed by mistake. */
const PREFIX_MIN = 4;
const HIGHEST_ID = 'ffffffff-ffff-ffff-ffff-ffffffffffff';
const CANDIDATES_SHOWN = 5;

const KINDS = {
  job: { one: 'job', several: 'jobs', code: 'notFound', advice: 'use the full ID; quorate jobs --name NAME shows it' },
  group: {
    one: 'group',
    several: 'groups',
    code: 'unknownGroup',
    advice: 'use the full ID; quorate group list shows it',
  },
  tree: {
    one: 'pipeline, job, group, test run or build',
    several: 'objects',
    code: 'notFound',
    advice: 'use the full ID',
  },
} as const;
type Kind = keyof typeof KINDS;

/**
 * The id of the job that has this name, or whose id begins with the text. A whole id is returned unchanged, also one that
 * does not exist.
 * @throws UsageError `ambiguous` if several jobs match
 * @throws ApiError `notFound` if none does
 */
export async function resolveJobId(client: QuorateClient, text: string): Promise<string> {
  return isJobId(text) ? text : choose('job', text, await search(text, jobSearch(client))).id;
}

/** The same for a group. @throws ApiError `unknownGroup` if no group matches */
export async function resolveGroupId(client: QuorateClient, text: string): Promise<string> {
  return isGroupId(text) ? text : choose('group', text, await search(text, groupSearch(client))).id;
}

/** The same for a pipeline, job, group, test run or build. Pipelines are found as groups. */
export async function resolveTreeNode(client: QuorateClient, text: string): Promise<TreeNode> {
  const { jobTree, testRuns, invocations } = client;
  const exact = await jobTree.find(text);
  if (exact !== null) return exact;
  const limit = LIMITS.listMax;
  const found = await Promise.all([
    search(text, jobSearch(client)),
    search(text, groupSearch(client)),
    withPrefix(text, (cursor) => testRuns.list({ limit, cursor })),
    withPrefix(text, (cursor) => invocations.list({ limit, cursor })),
  ]);
  const { id, project } = choose('tree', text, found.flat());
  const node = await jobTree.find(id, project === undefined ? {} : { project });
  if (node === null) throw noneMatches('tree', text);
  return node;
}

/** Reads a whole list. Nodes of version 0.2 have none of test runs. */
async function withPrefix(
  text: string,
  list: (cursor: string | undefined) => Promise<Page<Omit<Candidate, 'name'>>>,
): Promise<readonly Candidate[]> {
  if (text.length < PREFIX_MIN) return [];
  const found: Candidate[] = [];
  let cursor: string | undefined;
  do {
    const page = await list(cursor).catch((error: unknown) => {
      if (error instanceof ApiError && error.problem.status === 404) return { items: [], nextCursor: null };
      throw error;
    });
    for (const item of page.items) if (item.id.startsWith(text)) found.push({ ...item, name: null });
    cursor = page.nextCursor ?? undefined;
  } while (cursor !== undefined);
  return found;
}

function jobSearch({ jobs }: QuorateClient): Search {
  async function* candidates(query: Parameters<typeof jobs.all>[0]): AsyncGenerator<Candidate, void> {
    for await (const { id, state, spec } of jobs.all(query)) yield { id, state, name: spec.name ?? null };
  }
  return {
    named: (name) => candidates({ name, limit: LIMITS.listMax }),
    below: (cursor) => candidates({ cursor, limit: CANDIDATES_SHOWN + 1 }),
  };
}

function groupSearch({ groups }: QuorateClient): Search {
  async function* below(first: string | null): AsyncGenerator<Candidate, void> {
    let cursor = first;
    do {
      const page = await groups.list({ limit: LIMITS.listMax, ...(cursor === null ? {} : { cursor }) });
      yield* page.items;
      cursor = page.nextCursor;
    } while (cursor !== null);
  }
  async function* named(text: string): AsyncGenerator<Candidate, void> {
    for await (const group of below(null)) if (group.name === text) yield group;
  }
  return { named, below };
}

/** Resolves the jobs and the group by which a list or events are narrowed. */
export async function withIds<
  Query extends {
    readonly job?: string | undefined;
    readonly parent?: string | undefined;
    readonly group?: string | undefined;
  },
>(client: QuorateClient, query: Query): Promise<Query> {
  const { job, parent, group } = query;
  return {
    ...query,
    ...(job === undefined ? {} : { job: await resolveJobId(client, job) }),
    ...(parent === undefined ? {} : { parent: await resolveJobId(client, parent) }),
    ...(group === undefined ? {} : { group: await resolveGroupId(client, group) }),
  };
}

async function search(text: string, { named, below }: Search): Promise<readonly Candidate[]> {
  const found = new Map<string, Candidate>();
  const cursor = text + HIGHEST_ID.slice(text.length);
  if (text.length >= PREFIX_MIN && isJobId(cursor)) {
    for await (const candidate of below(cursor)) {
      if (!candidate.id.startsWith(text) || found.size > CANDIDATES_SHOWN) break;
      found.set(candidate.id, candidate);
    }
  }
  if (text !== '' && text.length <= LIMITS.nameLength && found.size <= CANDIDATES_SHOWN) {
    for await (const candidate of named(text)) {
      found.set(candidate.id, candidate);
      if (found.size > CANDIDATES_SHOWN) break;
    }
  }
  return [...found.values()];
}

function choose(kind: Kind, text: string, found: readonly Candidate[]): Candidate {
  const [first] = found;
  if (first === undefined) throw noneMatches(kind, text);
  if (found.length === 1) return first;
  const shown = found.slice(0, CANDIDATES_SHOWN).map(describe).join(', ');
  const more = found.length > CANDIDATES_SHOWN ? ', and more' : '';
  const { several, advice } = KINDS[kind];
  throw new UsageError(`several ${several} match ${text}: ${shown}${more}`, advice, 'ambiguous');
}

/** The error of a node for an id that does not exist, so that `--json` prints the same fields. */
function noneMatches(kind: Kind, text: string): ApiError {
  const { one, code } = KINDS[kind];
  const detail = `no ${one} has the ID or name ${text}`;
  return new ApiError({ type: 'about:blank', title: 'Not Found', status: 404, code, detail }, '');
}

function describe({ id, state, name }: Candidate): string {
  return `${id} (${state}${name === null ? '' : `, ${plain(name)}`})`;
}
