import type { JobId } from '../../../src/base/ids.ts';
import type { Job } from '../../../src/jobs/job.ts';
import { decodeRecord } from '../../../src/state/member.ts';
import { type IdSet, type WalkedId, walkIds } from './id-walk.ts';
import { candidatesOf, ofProperty, type SearchContext } from './job-search.ts';
import type { SearchCandidate, JobsAmong, StoredJobSearch } from './ports.ts';
import { readRows, type DatabaseRow, type DatabaseSnapshot, type StateDatabase } from './state-database.ts';
import { FINAL_JOB_PREFIX, TABLE_PREFIXES } from './state-keys.ts';

/** The number of rows in the first read. It is small because most lists are short pages of the newest jobs. */
const FIRST_STEP = 32;
const LAST_STEP = 256;

/** The UTF-8 of the only other characters whose lower case contains an ASCII letter: the kelvin sign, and İ. */
const LOWER_TO_ASCII = ['\u212A', '\u0130'].map((character) => Buffer.from(character).toString('latin1'));

/** Decides how the job of an id is obtained. */
interface Loading extends Pick<StoredJobSearch, 'live'> {
  readonly isWorthDecoding: (stored: Uint8Array) => boolean;
}

const AS_STORED: Loading = { live: new Map(), isWorthDecoding: () => true };

/** Yields the live and final jobs as they are now whose ids are below `before`, newest id first. */
export async function* mergedJobs(database: StateDatabase, before: string | null): AsyncGenerator<Job> {
  const snapshot = database.snapshot();
  const live = readRows(database, { ...newestFirst(TABLE_PREFIXES.job, before), snapshot });
  const final = readRows(database, { ...newestFirst(FINAL_JOB_PREFIX, before), snapshot });
  try {
    yield* merge(live, final);
  } finally {
    await Promise.all([live.return(null), final.return(null)]);
    await snapshot.close();
  }
}

/**
 * Yields the live and final jobs that share a property and whose ids are below `before`, newest id first. They are
 * found through the index.
 */
export async function* jobsAmong(
  database: StateDatabase,
  among: JobsAmong,
  before: string | null,
): AsyncGenerator<Job> {
  for await (const { job } of readCandidates(database, ofProperty(among), before, AS_STORED)) {
    if (job !== null) yield job;
  }
}

/** Implements `StateStore.candidates`. */
export function searchJobs(
  database: StateDatabase,
  search: StoredJobSearch,
  context: SearchContext,
  before: string | null,
): AsyncGenerator<SearchCandidate> {
  const loading = { live: search.live, isWorthDecoding: wordCheck(search.filter.search) };
  return readCandidates(database, candidatesOf(search, context), before, loading);
}

/**
 * Returns a quick test of whether a stored job may contain the search words, for which there is no index. A record
 * holds its texts in UTF-8, so its bytes show whether it may contain an ASCII word. That takes a fraction of the time
 * of decoding it.
 */
function wordCheck(search = ''): Loading['isWorthDecoding'] {
  const words = search.toLowerCase().split(/\s+/);
  const [longest] = words.filter((word) => /^[!-~]+$/.test(word)).toSorted((a, b) => b.length - a.length);
  if (longest === undefined) return () => true;
  const pattern = new RegExp([RegExp.escape(longest), ...LOWER_TO_ASCII].join('|'), 'i');
  return ({ buffer, byteOffset, length }) => pattern.test(Buffer.from(buffer, byteOffset, length).toString('latin1'));
}

async function* readCandidates(
  database: StateDatabase,
  set: IdSet,
  before: string | null,
  loading: Loading,
): AsyncGenerator<SearchCandidate> {
  const snapshot = database.snapshot();
  try {
    let step = FIRST_STEP;
    let walked: WalkedId[] = [];
    for await (const one of walkIds({ database, snapshot }, set, before)) {
      if (walked.push(one) < step) continue;
      yield* load(database, snapshot, walked, loading);
      walked = [];
      step = Math.min(step * 2, LAST_STEP);
    }
    yield* load(database, snapshot, walked, loading);
  } finally {
    await snapshot.close();
  }
}

async function* load(
  database: StateDatabase,
  snapshot: DatabaseSnapshot,
  walked: readonly WalkedId[],
  { live, isWorthDecoding }: Loading,
): AsyncGenerator<SearchCandidate> {
  const inMemory = new Map(walked.filter(({ isInSet }) => isInSet).map(({ id }) => [id, live.get(id)]));
  const stored = new Map<JobId, Uint8Array>();
  for (const prefix of [FINAL_JOB_PREFIX, TABLE_PREFIXES.job]) {
    const missing = [...inMemory.keys()].filter((id) => inMemory.get(id) === undefined && !stored.has(id));
    if (missing.length === 0) break;
    const keys = missing.map((id) => prefix + id);
    const values = await database.getMany(keys, { snapshot, fillCache: false });
    for (const [at, id] of missing.entries()) if (values[at] !== undefined) stored.set(id, values[at]);
  }
  for (const { id } of walked) {
    const bytes = stored.get(id);
    const isDecoded = bytes !== undefined && isWorthDecoding(bytes);
    yield { id, job: isDecoded ? decodeRecord('job', bytes) : (inMemory.get(id) ?? null) };
  }
}

function newestFirst(letter: string, before: string | null) {
  const nextLetter = String.fromCharCode(letter.charCodeAt(0) + 1);
  return { gte: letter, lt: before === null ? nextLetter : letter + before, reverse: true, step: FIRST_STEP } as const;
}

async function* merge(left: AsyncGenerator<DatabaseRow>, right: AsyncGenerator<DatabaseRow>): AsyncGenerator<Job> {
  let a = await left.next();
  let b = await right.next();
  while (a.done !== true || b.done !== true) {
    if (b.done === true || (a.done !== true && idOf(a.value) > idOf(b.value))) {
      yield jobOf(a.value);
      a = await left.next();
    } else {
      yield jobOf(b.value);
      b = await right.next();
    }
  }
}

function idOf([key]: DatabaseRow): string {
  return key.slice(1);
}

function jobOf([, value]: DatabaseRow): Job {
  return decodeRecord('job', value);
}
