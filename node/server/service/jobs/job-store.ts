import TinyQueue from 'tinyqueue';
import { matchesAnyName } from '../../../../src/access/grants.ts';
import type { JobListFilter } from '../../../../src/api/endpoints/jobs.ts';
import { endsId } from '../../../../src/base/object-names.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { GroupId, JobId } from '../../../../src/base/ids.ts';
import type { Job } from '../../../../src/jobs/job.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { copiedLogKey, logKey, type LogLocationRecord } from '../../../../src/state/member.ts';
import { type ClusterState, isLive } from '../../../../src/state/index.ts';
import type { Replica } from '../../replica/replica.ts';
import type { SearchCandidate } from '../../storage/ports.ts';

export interface ListQuery {
  readonly filter: JobListFilter;
  /** The projects that the caller may see, written as in a grant. If this is absent, it may see all. */
  readonly projects?: readonly string[];
  readonly limit: number;
  /** The opaque cursor from the previous page, or null for the first page. */
  readonly cursor: string | null;
}

/** Finds jobs in memory, where all live ones are, or in the database. */
export class JobStore {
  readonly #replica: Replica;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  async find(id: JobId): Promise<Job | null> {
    const { state, applier } = this.#replica;
    const live = state.jobs.get(id);
    if (live !== undefined) return live;
    const stored = await applier.read((store) => store.get('job', id));
    // Check memory again, because the job may have been retried while the database was read.
    return this.#replica.state.jobs.get(id) ?? stored;
  }

  /** @throws Rejection `notFound` */
  async get(id: JobId): Promise<Job> {
    const job = await this.find(id);
    if (job === null) throw new Rejection('notFound', `no job has the id ${id}`);
    return job;
  }

  /** Returns the jobs of a group without their children, of which there may be many more. */
  async allOfGroup(id: GroupId): Promise<readonly Job[]> {
    return await this.#replica.applier.read(async (store) => {
      const found: Job[] = [];
      for await (const job of store.jobsAmong({ by: 'group', value: id }, null))
        if (job.plan.parent === null) found.push(job);
      return found;
    });
  }

  /**
   * Returns where the complete log is archived, or else the partial copy that was saved when its machine was lost, or
   * null.
   */
  async findLog(id: JobId, attempt: number): Promise<LogLocationRecord | null> {
    const whole = await this.findWholeLog(id, attempt);
    return whole ?? (await this.#replica.applier.read((store) => store.get('log', copiedLogKey(id, attempt))));
  }

  /** Returns the record of an attempt's log only if the attempt's own machine archived it. */
  async findWholeLog(id: JobId, attempt: number): Promise<LogLocationRecord | null> {
    return await this.#replica.applier.read((store) => store.get('log', logKey(id, attempt)));
  }

  /** Returns a page of jobs, newest first, and the cursor for the next page. It reads a bounded number of jobs. */
  async list(query: ListQuery): Promise<JobPage> {
    const { filter, cursor } = query;
    if (filter.state?.every((state) => state === 'assigned' || state === 'running') === true) {
      return readPage(jobsAtRunners(this.#replica.state, cursor), query);
    }
    return await this.#replica.applier.read((store) =>
      readPage(store.candidates({ ...query, live: this.#replica.state.jobs }, cursor), query),
    );
  }
}

interface JobPage {
  readonly jobs: readonly Job[];
  readonly nextCursor: string | null;
}

/**
 * Yields the assigned and running jobs, newest first. We use a heap instead of sorting, because a page needs only the
 * first few of what may be very many jobs.
 */
function* jobsAtRunners({ allocations, jobs }: ClusterState, before: string | null): Generator<SearchCandidate, void> {
  const ids: JobId[] = [];
  for (const allocation of allocations.values()) {
    for (const id of allocation.jobs) if (before === null || id < before) ids.push(id);
  }
  const newestFirst = new TinyQueue(ids, (a, b) => (a < b ? 1 : -1));
  for (let id = newestFirst.pop(); id !== undefined; id = newestFirst.pop()) {
    yield { id, job: jobs.get(id) ?? null };
  }
}

async function readPage(
  candidates: AsyncIterable<SearchCandidate> | Iterable<SearchCandidate>,
  query: ListQuery,
): Promise<JobPage> {
  const jobs: Job[] = [];
  let scanned = 0;
  let characters = 0;
  let searched = 0;
  const words = query.filter.search?.toLowerCase().split(/\s+/);
  const hasWords = ({ id, spec }: Job): boolean => {
    if (words === undefined) return true;
    const text = `${id} ${spec.name ?? ''} ${spec.command.join(' ')}`.toLowerCase();
    return words.every((word) => {
      searched += text.length;
      return text.includes(word);
    });
  };
  for await (const { id, job } of candidates) {
    scanned += 1;
    if (job !== null && matches(job, query) && hasWords(job)) {
      jobs.push(job);
      characters += sizeOf(job);
    }
    const isFull = jobs.length >= query.limit || Math.max(characters, searched) >= LIMITS.listCharacters;
    if (isFull || scanned >= LIMITS.listScanMax) return { jobs, nextCursor: id };
  }
  return { jobs, nextCursor: null };
}

/**
 * Returns the size of the large parts of a job, in characters of JSON. The size of a page is limited, because encoding
 * it blocks the event loop.
 */
function sizeOf({ spec, past }: Job): number {
  return JSON.stringify(spec).length + JSON.stringify(past).length;
}

function matches(job: Job, { filter, projects }: ListQuery): boolean {
  return (
    (projects === undefined || matchesAnyName(projects, job.plan.project)) &&
    (filter.shortId === undefined || endsId(job.id, filter.shortId)) &&
    (filter.state === undefined || filter.state.includes(job.state)) &&
    (filter.since === undefined || job.submittedAt >= filter.since) &&
    (filter.until === undefined || job.submittedAt < filter.until) &&
    (filter.queue === undefined || job.plan.queue === filter.queue) &&
    (filter.project === undefined || job.plan.project === filter.project) &&
    (filter.group === undefined || job.plan.group === filter.group) &&
    (filter.parent === undefined || job.plan.parent === filter.parent) &&
    (filter.awaitedBy === undefined || job.plan.awaitedBy === filter.awaitedBy) &&
    (filter.schedule === undefined || job.schedule?.name === filter.schedule) &&
    (filter.runner === undefined ||
      endsId((isLive(job) ? job.current : job.past.at(-1))?.runner ?? '', filter.runner)) &&
    (filter.name === undefined || job.spec.name === filter.name) &&
    Object.entries(filter.label ?? {}).every(([name, value]) => job.spec.labels?.[name] === value)
  );
}
