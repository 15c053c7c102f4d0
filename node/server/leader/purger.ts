import { SYSTEM } from '../../../src/access/auth.ts';
import { isFinal, isFinalState, keptUntil } from '../../../src/jobs/job.ts';
import type { ChangeEvent, Command } from '../../../src/state/index.ts';
import { purgedJob } from '../../../src/state/member.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { Member } from '../member/member.ts';
import { throwIfRefused } from '../replica/state-access.ts';
import type { KeptJob } from '../storage/ports.ts';
import { LEADER_TIMES } from './limits.ts';
import { SurplusJobs } from './surplus-jobs.ts';

export interface PurgerOptions {
  /** The approximate number of final jobs that are kept. */
  readonly finalJobs: number;
  /** The number of jobs in one proposal. */
  readonly batch: number;
}

/**
 * The fraction by which the number of final jobs may exceed its limit. Finding the excess jobs reads the index of all
 * final jobs, so they are purged in bulk.
 */
const TOLERANCE = 1 / 20;

/** The number of jobs that a round reads before it knows whether a whole batch has expired. */
const FIRST_READ = 32;

/** The state of one period of leadership. Work that began in an earlier period is ignored. */
interface Tenure {
  /** The number of final jobs in the database, or null if they must be counted. */
  kept: number | null;
  countedAt: number;
  /**
   * The search for jobs above the limit. A count or a failure replaces it, so that the jobs that its passes have
   * skipped are read again.
   */
  surplus: SurplusJobs;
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
  readonly #member: Member;
  readonly #options: PurgerOptions;
  #tenure: Tenure | null = null;

  constructor(member: Member, options: PurgerOptions) {
    this.#member = member;
    this.#options = options;
  }

  /** The number of final jobs, or null if this node is not the leader or has not counted them yet. */
  get kept(): number | null {
    return this.#tenure?.kept ?? null;
  }

  start(): void {
    if (this.#tenure !== null) return;
    this.#tenure = {
      kept: null,
      countedAt: 0,
      surplus: this.#newSurplus(),
      state: 'waiting',
      wakeAt: Infinity,
      timer: null,
    };
    this.#wakeAt(this.#tenure, this.#member.clock.reached() + LEADER_TIMES.purgePauseMs);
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
    this.#wakeAt(tenure, Math.max(wakeAt, this.#member.clock.reached() + LEADER_TIMES.purgePauseMs));
  }

  /** Sets the timer to `at`, unless it is due earlier already. */
  #wakeAt(tenure: Tenure, at: number): void {
    if (tenure !== this.#tenure || at >= tenure.wakeAt) return;
    tenure.wakeAt = at;
    if (tenure.state === 'purging') return;
    if (tenure.timer !== null) clearTimeout(tenure.timer);
    const wait = Math.min(Math.max(at - this.#member.clock.reached(), 0), LEADER_TIMES.recountMs);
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
      tenure.surplus = this.#newSurplus();
      if (tenure === this.#tenure) this.#member.logger.warn({ err: error }, 'final jobs were not purged; trying again');
      next = this.#member.clock.reached() + LEADER_TIMES.purgePauseMs;
    }
    tenure.state = 'waiting';
    next = Math.min(next, tenure.wakeAt, this.#member.clock.reached() + LEADER_TIMES.recountMs);
    tenure.wakeAt = Infinity;
    this.#wakeAt(tenure, next);
  }

  /** Purges one batch, and returns the time at which there is more to do. */
  async #purge(tenure: Tenure): Promise<number> {
    const { replica } = this.#member;
    const { batch } = this.#options;
    if (this.#member.clock.reached() - tenure.countedAt >= LEADER_TIMES.recountMs) tenure.kept = null;
    if (tenure.kept === null) {
      tenure.kept = await replica.applier.read((store) => store.countFinal());
      tenure.countedAt = this.#member.clock.reached();
      if (!tenure.surplus.isInPass) tenure.surplus = this.#newSurplus();
    }
    const now = this.#member.clock.reached();
    const first = await this.#firstToExpire(now);
    const expired = first.filter(({ until }) => until <= now).slice(0, batch);
    const surplus = await this.#surplus(tenure, expired.length);
    if (tenure !== this.#tenure) return Infinity;
    const due = [...expired, ...surplus.filter(({ until }) => until > now)];
    if (due.length > 0) throwIfRefused(await replica.propose(SYSTEM, [await this.#purgeCommand(due)]));
    const hasMore = tenure.surplus.isInPass || (surplus.length > 0 && this.#hasTooMany(tenure));
    const next = hasMore ? 0 : (first[expired.length]?.until ?? Infinity);
    return Math.max(next, this.#member.clock.reached() + LEADER_TIMES.purgePauseMs);
  }

  #hasTooMany({ kept }: Tenure): boolean {
    return kept !== null && kept > this.#options.finalJobs * (1 + TOLERANCE);
  }

  /** Returns the jobs that expire first, up to one more than a batch. Most rounds purge only a few. */
  async #firstToExpire(now: number): Promise<readonly KeptJob[]> {
    const { replica } = this.#member;
    const few = await replica.applier.read((store) => store.firstToExpire(FIRST_READ));
    if (few.length < FIRST_READ || few.some(({ until }) => until > now)) return few;
    return await replica.applier.read((store) => store.firstToExpire(this.#options.batch + 1));
  }

  /**
   * Returns the next jobs above the limit.
   * @param expired the number of other jobs that are purged in the same batch
   */
  async #surplus(tenure: Tenure, expired: number): Promise<readonly KeptJob[]> {
    const { finalJobs, batch } = this.#options;
    const { surplus } = tenure;
    const kept = tenure.kept ?? 0;
    if (expired === batch) return [];
    if (this.#hasTooMany(tenure) && !surplus.isInPass) await surplus.beginPass(kept, this.#member.clock.reached());
    const jobs = await surplus.next(Math.min(batch, kept - finalJobs) - expired);
    if (expired + jobs.length < batch) surplus.endPass();
    return jobs;
  }

  #newSurplus(): SurplusJobs {
    return new SurplusJobs(this.#member.replica, this.#options.finalJobs);
  }

  /** Builds the command that purges the jobs. Final jobs are only on disk, so the command says what they had stored. */
  async #purgeCommand(due: readonly KeptJob[]): Promise<Extract<Command, { kind: 'purge' }>> {
    const { applier, state } = this.#member.replica;
    if (!clusterHas(state, 'storedBytes')) return { kind: 'purge', jobs: due.map((job) => purgedJob(job, null)) };
    const readAt = applier.applied;
    const records = await applier.read((store) => Promise.all(due.map(({ id }) => store.get('job', id))));
    return { kind: 'purge', jobs: due.map((job, at) => purgedJob(job, records[at] ?? null)), readAt };
  }
}

function count(tenure: Tenure, change: 1 | -1): void {
  if (tenure.kept !== null) tenure.kept += change;
}
