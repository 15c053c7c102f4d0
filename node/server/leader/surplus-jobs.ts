import { holderOf, Shares, type Surplus } from '../../../src/base/shares.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Job } from '../../../src/jobs/job.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import type { Applier } from '../replica/applier.ts';
import type { Replica } from '../replica/replica.ts';
import type { KeptJob } from '../storage/ports.ts';

export type ReadReplica = Pick<Replica, 'state'> & { readonly applier: Pick<Applier, 'read'> };

/** Jobs with at most this retention are brief, such as the actions of builds and the workers of test runs. */
const BRIEF_MS = 24 * 60 * 60 * 1000;
/** The fraction of the limit that brief jobs keep. Otherwise they could be purged before their results are read. */
const BRIEF_PART = 1 / 5;
/** About this many records are read to estimate how many brief jobs each project has. */
const SAMPLES = 20_000;
const ROWS_PER_READ = 4096;
const JOBS_PER_READ = 256;

/** One pass over the final jobs, in the order in which their retention ends. */
interface Pass {
  readonly among: 'brief' | 'all';
  readonly surplus: Surplus;
  /** Jobs that expire after this time are not part of the pass. */
  readonly until: Timestamp;
  after: KeptJob | null;
}

/**
 * Finds the final jobs to purge when there are more than the limit. Brief jobs (see `BRIEF_MS`) go first, so that a
 * flood of them does not displace the history of any project. Jobs are taken from the projects that have the most, in
 * the order in which their retention ends.
 */
export class SurplusJobs {
  readonly #replica: ReadReplica;
  readonly #limit: number;
  #pass: Pass | null = null;
  /** The last purged job of each project. The next pass begins there, so that earlier jobs are not read again. */
  readonly #lastLost = { brief: new Map<string, KeptJob>(), all: new Map<string, KeptJob>() };

  constructor(replica: ReadReplica, limit: number) {
    this.#replica = replica;
    this.#limit = limit;
  }

  get isInPass(): boolean {
    return this.#pass !== null;
  }

  /**
   * Counts the jobs of each project, and begins a pass. Jobs that end during the count make it a little inexact.
   * @param kept the number of final jobs
   */
  async beginPass(kept: number, now: Timestamp): Promise<void> {
    const brief = await this.#estimateBrief(now + BRIEF_MS);
    const briefLeft = brief.total - (kept - this.#limit);
    const pass =
      briefLeft >= this.#limit * BRIEF_PART
        ? ({ among: 'brief', surplus: brief.surplus(briefLeft), until: now + BRIEF_MS } as const)
        : ({ among: 'all', surplus: (await this.#countAll(kept)).surplus(this.#limit), until: Infinity } as const);
    const places = pass.surplus.holders().map((holder) => this.#lastLost[pass.among].get(holder));
    const known = places.filter((place) => place !== undefined).sort(byExpiry);
    this.#pass = { ...pass, after: known.length === places.length ? (known[0] ?? null) : null };
  }

  /** Returns the next surplus jobs, which are fewer than `most` once the pass is over. */
  async next(most: number): Promise<readonly KeptJob[]> {
    const pass = this.#pass;
    const found: KeptJob[] = [];
    while (pass !== null && found.length < most && !pass.surplus.isRemoved) {
      const rows = await this.#readRows(JOBS_PER_READ, pass);
      if (rows.length === 0) {
        // The remaining surplus jobs may have ended since an earlier pass, and lie before the start of this pass. So
        // let the next pass start from the beginning.
        this.#lastLost[pass.among].clear();
        break;
      }
      const jobs = await this.#readJobs(rows);
      for (const [at, row] of rows.entries()) {
        if (found.length === most) break;
        pass.after = row;
        if (this.#selectIfSurplus(pass, row, jobs[at] ?? null)) found.push(row);
      }
    }
    return found;
  }

  endPass(): void {
    this.#pass = null;
  }

  /** Returns whether a job is surplus in this pass, and if so counts it against its project. */
  #selectIfSurplus({ among, surplus }: Pass, row: KeptJob, job: Job | null): boolean {
    if (job === null || (among === 'brief' && !isBrief(job)) || !surplus.take(job.plan.project)) return false;
    this.#lastLost[among].set(holderOf(job.plan.project), row);
    return true;
  }

  /**
   * Estimates the number of brief jobs in each project from a sample. The index has no projects, and reading all
   * records would take minutes.
   */
  async #estimateBrief(until: Timestamp): Promise<Shares> {
    const step = Math.min(Math.ceil(this.#limit / SAMPLES), ROWS_PER_READ);
    const limit = ROWS_PER_READ - (ROWS_PER_READ % step);
    const shares = new Shares();
    let rows = await this.#readRows(limit, { after: null, until });
    while (rows.length > 0) {
      const sample = await this.#readJobs(rows.filter((_, at) => at % step === 0));
      for (const job of sample) if (job !== null && isBrief(job)) shares.add(job.plan.project, step);
      rows = await this.#readRows(limit, { after: rows.at(-1) ?? null, until });
    }
    return shares;
  }

  async #countAll(kept: number): Promise<Shares> {
    const { applier, state } = this.#replica;
    const shares = new Shares();
    for (const [project, jobs] of await applier.read((store) => store.countByProject())) {
      shares.add(project, Math.max(0, jobs - state.holdings.liveJobs.of(project)));
    }
    shares.add(DEFAULT_NAME, Math.max(0, kept - shares.total));
    return shares;
  }

  async #readRows(limit: number, { after, until }: Pick<Pass, 'after' | 'until'>): Promise<readonly KeptJob[]> {
    const rows = await this.#replica.applier.read((store) => store.firstToExpire(limit, after));
    return rows.filter((row) => row.until <= until);
  }

  #readJobs(rows: readonly KeptJob[]): Promise<readonly (Job | null)[]> {
    return this.#replica.applier.read((store) => Promise.all(rows.map(({ id }) => store.get('job', id))));
  }
}

function isBrief({ plan }: Job): boolean {
  return plan.retentionMs <= BRIEF_MS;
}

function byExpiry(a: KeptJob, b: KeptJob): number {
  return a.until - b.until || (a.id < b.id ? -1 : 1);
}
