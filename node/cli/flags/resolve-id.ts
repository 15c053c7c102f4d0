import type { QuorateClient } from '../../../src/client/client.ts';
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

/**
 * The id of the job that has this name, or whose id begins with the text. A whole id is returned unchanged, also one that
 * does not exist.
 * @throws UsageError `ambiguous` if several jobs match
 * @throws ApiError `notFound` if none does
 */
export async function jobIdOf({ jobs }: QuorateClient, text: string): Promise<string> {
  if (isJobId(text)) return text;
  async function* candidates(query: Parameters<typeof jobs.all>[0]): AsyncGenerator<Candidate, void> {
    for await (const { id, state, spec } of jobs.all(query)) yield { id, state, name: spec.name ?? null };
  }
  return resolve('job', text, {
    named: (name) => candidates({ name, limit: LIMITS.listMax }),
    below: (cursor) => candidates({ cursor, limit: CANDIDATES_SHOWN + 1 }),
  });
}

/** The same for a group. @throws ApiError `unknownGroup` if no group matches */
export async function groupIdOf({ groups }: QuorateClient, text: string): Promise<string> {
  if (isGroupId(text)) return text;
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
  return resolve('group', text, { named, below });
}

/** The same for the jobs and the group by which a list or events are narrowed. */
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
    ...(job === undefined ? {} : { job: await jobIdOf(client, job) }),
    ...(parent === undefined ? {} : { parent: await jobIdOf(client, parent) }),
    ...(group === undefined ? {} : { group: await groupIdOf(client, group) }),
  };
}

async function resolve(kind: 'job' | 'group', text: string, { named, below }: Search): Promise<string> {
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
  const [first, ...others] = found.values();
  if (first === undefined) throw noneMatches(kind, text);
  if (others.length === 0) return first.id;
  const shown = [first, ...others].slice(0, CANDIDATES_SHOWN).map(describe).join(', ');
  const more = found.size > CANDIDATES_SHOWN ? ', and more' : '';
  const list = kind === 'job' ? `quorate jobs --name NAME` : 'quorate group list';
  throw new UsageError(
    `several ${kind}s match ${text}: ${shown}${more}`,
    `use the full ID; ${list} shows it`,
    'ambiguous',
  );
}

/** The error of a node for an id that does not exist, so that `--json` prints the same fields. */
function noneMatches(kind: 'job' | 'group', text: string): ApiError {
  const code = kind === 'job' ? 'notFound' : 'unknownGroup';
  const detail = `no ${kind} has the ID or name ${text}`;
  return new ApiError({ type: 'about:blank', title: 'Not Found', status: 404, code, detail }, '');
}

function describe({ id, state, name }: Candidate): string {
  return `${id} (${state}${name === null ? '' : `, ${plain(name)}`})`;
}
