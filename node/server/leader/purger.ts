import type { Logger } from 'pino';
import { SYSTEM } from '../../../src/access/auth.ts';
import { Shares, type Surplus } from '../../../src/base/shares.ts';
import { isFinal, isFinalState, keptUntil } from '../../../src/jobs/job.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import type { ChangeEvent } from '../../../src/state/apply.ts';
import { purgedJob } from '../../../src/state/commands/purge.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { Applier } from '../replica/applier.ts';
import type { Replica } from '../replica/replica.ts';
import { throwIfRefused } from '../replica/state-access.ts';
import type { KeptJob } from '../storage/ports.ts';
import type { ClusterClock } from './cluster-clock.ts';
import { LEADER_TIMES } from './limits.ts';

export interface PurgerDependencies {
  readonly replica: Pick<Replica, 'propose' | 'state'> & { readonly applier: Pick<Applier, 'read' | 'applied'> };
  readonly clock: Pick<ClusterClock, 'reached'>;
  readonly logger: Logger;
}

export interface PurgerOptions {
  /** The approximate number of final jobs that are kept. */
  readonly finalJobs: number;
  /** Jobs in one proposal. */
  readonly batch: number;
}

/**
 * The part by which the final jobs may exceed their limit. Finding the surplus may read all of them, so it is done for
 * many at once.
 */
const TOLERANCE = 1 / 20;

/** Jobs that are read together in the search for the surplus. */
const JOBS_PER_READ = 256;

/** The state of one period of leadership. Work that began in an earlier period is ignored. */
interface Tenure {
  /** The number of final jobs in the database, or null if they must be counted. */
  kept: number | null;
  countedAt: number;
  /** Null: no pass is in progress. */
  surplus: SurplusJobs | null;
  state: 'waiting' | 'purging';
  wakeAt: number;
  timer: NodeJS.Timeout | null;
}

/**
 * Proposes to purge final jobs whose retention time is over or that exceed the limit. Final jobs are not in memory, so
 * the leader reads them from its database in batches. It runs when the next retention time ends, and at least once an
 * hour.
 */
export class Purger {
  readonly #dependencies: PurgerDependencies;
  readonly #options: PurgerOptions;
  #tenure: Tenure | null = null;

  constructor(dependencies: PurgerDependencies, options: PurgerOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /** The number of final jobs. Null: this node is not the leader, or has not counted them yet. */
  get kept(): number | null {
    return this.#tenure?.kept ?? null;
  }

  start(): void {
    if (this.#tenure !== null) return;
    this.#tenure = { kept: null, countedAt: 0, surplus: null, state: 'waiting', wakeAt: Infinity, timer: null };
    this.#wakeAt(this.#tenure, this.#dependencies.clock.reached() + LEADER_TIMES.purgePauseMs);
  }

  stop(): void {
    const timer = this.#tenure?.timer ?? null;
    if (timer !== null) clearTimeout(timer);
    this.#tenure = null;
  }

  changed(events: readonly ChangeEvent[]): void {
    const tenure = this.#tenure;
    if (tenure === null) return;
    let wakeAt = Infinity;
    for (const event of events) {
      if (event.kind === 'purged') count(tenure, -1);
      if (event.kind !== 'job') continue;
      if (isFinal(event.job)) {
        count(tenure, 1);
        wakeAt = Math.min(wakeAt, keptUntil(event.job));
      } else if (event.before !== null && isFinalState(event.before)) count(tenure, -1);
    }
    if (wakeAt === Infinity) return;
    if (this.#hasTooMany(tenure)) wakeAt = 0;
    this.#wakeAt(tenure, Math.max(wakeAt, this.#dependencies.clock.reached() + LEADER_TIMES.purgePauseMs));
  }

  /** Sets the timer to `at`, unless it is due earlier already. */
  #wakeAt(tenure: Tenure, at: number): void {
    if (tenure !== this.#tenure || at >= tenure.wakeAt) return;
    tenure.wakeAt = at;
    if (tenure.state === 'purging') return;
    if (tenure.timer !== null) clearTimeout(tenure.timer);
    const wait = Math.min(Math.max(at - this.#dependencies.clock.reached(), 0), LEADER_TIMES.recountMs);
    tenure.timer = setTimeout(() => void this.#wake(tenure), wait);
  }

  async #wake(tenure: Tenure): Promise<void> {
    tenure.timer = null;
    tenure.state = 'purging';
    tenure.wakeAt = Infinity;
    let next: number;
    try {
      next = await this.#purge(tenure);
    } catch (error) {
      tenure.surplus = null;
      if (tenure === this.#tenure)
        this.#dependencies.logger.warn({ err: error }, 'final jobs were not purged; trying again');
      next = this.#dependencies.clock.reached() + LEADER_TIMES.purgePauseMs;
    }
    tenure.state = 'waiting';
    next = Math.min(next, tenure.wakeAt, this.#dependencies.clock.reached() + LEADER_TIMES.recountMs);
    tenure.wakeAt = Infinity;
    this.#wakeAt(tenure, next);
  }

  /** @returns the time at which there is more to do */
  async #purge(tenure: Tenure): Promise<number> {
    const { replica } = this.#dependencies;
    const { batch } = this.#options;
    if (this.#dependencies.clock.reached() - tenure.countedAt >= LEADER_TIMES.recountMs) tenure.kept = null;
    if (tenure.kept === null) {
      tenure.kept = await replica.applier.read((store) => store.countFinal());
      tenure.countedAt = this.#dependencies.clock.reached();
    }
    const first = await replica.applier.read((store) => store.firstToExpire(batch + 1));
    const now = this.#dependencies.clock.reached();
    const expired = first.filter(({ until }) => until <= now).slice(0, batch);
    const surplus = await this.#surplus(tenure, expired.length);
    if (tenure !== this.#tenure) return Infinity;
    const due = [...expired, ...surplus.filter(({ until }) => until > now)];
    if (due.length > 0) throwIfRefused(await replica.propose(SYSTEM, [await this.#purgeCommand(due)]));
    const hasMore = tenure.surplus !== null || (surplus.length > 0 && this.#hasTooMany(tenure));
    const next = hasMore ? 0 : (first[expired.length]?.until ?? Infinity);
    return Math.max(next, this.#dependencies.clock.reached() + LEADER_TIMES.purgePauseMs);
  }

  #hasTooMany({ kept }: Tenure): boolean {
    return kept !== null && kept > this.#options.finalJobs * (1 + TOLERANCE);
  }

  /** The next jobs above the limit. @param expired how many others are purged in the same batch */
  async #surplus(tenure: Tenure, expired: number): Promise<readonly KeptJob[]> {
    const { finalJobs, batch } = this.#options;
    const kept = tenure.kept ?? 0;
    if (expired === batch) return [];
    if (this.#hasTooMany(tenure))
      tenure.surplus ??= await SurplusJobs.count(this.#dependencies.replica, kept, finalJobs);
    const most = Math.min(batch, kept - finalJobs) - expired;
    const jobs = (await tenure.surplus?.next(most)) ?? [];
    if (expired + jobs.length < batch) tenure.surplus = null;
    return jobs;
  }

  /** Final jobs are on disk only, so the command says what they had stored. */
  async #purgeCommand(due: readonly KeptJob[]): Promise<Extract<Command, { kind: 'purge' }>> {
    const { applier, state } = this.#dependencies.replica;
    if (!clusterHas(state, 'storedBytes')) return { kind: 'purge', jobs: due.map((job) => purgedJob(job, null)) };
    const readAt = applier.applied;
    const records = await applier.read((store) => Promise.all(due.map(({ id }) => store.get('job', id))));
    return { kind: 'purge', jobs: due.map((job, at) => purgedJob(job, records[at] ?? null)), readAt };
  }
}

function count(tenure: Tenure, change: 1 | -1): void {
  if (tenure.kept !== null) tenure.kept += change;
}

/**
 * One pass over the final jobs that finds those above the limit: of the projects that have most, the jobs whose retention
 * ends first.
 */
class SurplusJobs {
  readonly #applier: Pick<Applier, 'read'>;
  readonly #surplus: Surplus;
  #after: KeptJob | null = null;

  /** Jobs that end during the count make it a little inexact. @param kept the number of final jobs */
  static async count(
    { state, applier }: PurgerDependencies['replica'],
    kept: number,
    limit: number,
  ): Promise<SurplusJobs> {
    const shares = new Shares();
    for (const [project, jobs] of await applier.read((store) => store.countByProject())) {
      shares.add(project, Math.max(0, jobs - state.holdings.liveJobs.of(project)));
    }
    shares.add(DEFAULT_NAME, Math.max(0, kept - shares.total));
    return new SurplusJobs(applier, shares.surplus(limit));
  }

  private constructor(applier: Pick<Applier, 'read'>, surplus: Surplus) {
    this.#applier = applier;
    this.#surplus = surplus;
  }

  /** @returns fewer than `most` once the pass is over */
  async next(most: number): Promise<readonly KeptJob[]> {
    const found: KeptJob[] = [];
    while (found.length < most && !this.#surplus.isRemoved) {
      const jobs = await this.#applier.read((store) => store.firstToExpire(JOBS_PER_READ, this.#after));
      if (jobs.length === 0) break;
      const records = await this.#applier.read((store) => Promise.all(jobs.map(({ id }) => store.get('job', id))));
      for (const [at, job] of jobs.entries()) {
        if (found.length === most) break;
        this.#after = job;
        const project = records[at]?.plan.project;
        if (project !== undefined && this.#surplus.take(project)) found.push(job);
      }
    }
    return found;
  }
}
