import type { Logger } from 'pino';
import { SYSTEM } from '../../../src/access/auth.ts';
import { KeyedLock } from '../../../src/async/keyed-lock.ts';
import { errorMessage, Fault } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { type Job, type LookUpJob, waitsForLookUp } from '../../../src/jobs/job.ts';
import { wantsFreshResult } from '../../../src/jobs/reusable-job.ts';
import type { Miss, ResultKey } from '../../../src/jobs/reuse.ts';
import type { ChangeEvent, Command } from '../../../src/state/index.ts';
import type { Replica } from '../replica/replica.ts';
import type { JobKeys } from './job-keys.ts';
import type { KeyedRun, LastRuns } from './last-runs.ts';
import { type SearchOutcome, isWorthWaiting, type ResultSearch } from './result-search.ts';

export interface LookUpsDependencies {
  readonly replica: Pick<Replica, 'state' | 'propose'>;
  readonly keys: Pick<JobKeys, 'keyOf'>;
  readonly search: Pick<ResultSearch, 'find'>;
  readonly runs: Pick<LastRuns, 'record'>;
  readonly explainNewKey: (run: KeyedRun) => Promise<Miss>;
  /** Called for each look-up whose outcome was committed. */
  readonly count: (outcome: 'hit' | 'miss') => void;
  readonly sleep: (ms: number) => Promise<void>;
  readonly logger: Pick<Logger, 'warn'>;
}

/** The number of concurrent look-ups. Their commands share entries of the log. */
const AT_ONCE = 64;
const RETRY_MS = 500;
const FRESH_KEY_WAIT_MS = 30_000;
/** The number of characters that are kept of the reason why a job has no key. */
const DETAIL_LENGTH = 1024;

/** The state of one period of leadership. Work that began in an earlier period ends without a further step. */
interface Tenure {
  /** The jobs to look at by their project, in the order in which they began to wait. The projects take turns. */
  readonly due: Map<string, Set<JobId>>;
  readonly active: Set<JobId>;
  /** The jobs that wait for an equal job, by the id of that one. */
  readonly waiters: Map<JobId, Set<JobId>>;
}

/**
 * Looks up the jobs that ask for reuse, while this member leads. Nothing here is stored: a new leader finds the waiting
 * jobs in the state, and `apply` refuses a command whose job has changed since its look-up began.
 */
export class LookUps {
  readonly #dependencies: LookUpsDependencies;
  /** Equal jobs take turns, so that the first one runs and the others find it. */
  readonly #keys = new KeyedLock<string>((key) => key);
  #tenure: Tenure | null = null;

  constructor(dependencies: LookUpsDependencies) {
    this.#dependencies = dependencies;
  }

  start(): void {
    if (this.#tenure !== null) return;
    this.#tenure = { due: new Map(), active: new Set(), waiters: new Map() };
    for (const job of this.#dependencies.replica.state.jobs.values().filter(waitsForLookUp)) addDue(this.#tenure, job);
    this.#startDue(this.#tenure);
  }

  stop(): void {
    this.#tenure = null;
  }

  changed(events: readonly ChangeEvent[]): void {
    const tenure = this.#tenure;
    if (tenure === null) return;
    for (const event of events) {
      if (event.kind !== 'job' || event.job.spec.reuse === undefined) continue;
      const { job } = event;
      if (waitsForLookUp(job)) addDue(tenure, job);
      for (const id of tenure.waiters.get(job.id) ?? []) addDue(tenure, { id, plan: job.plan });
      tenure.waiters.delete(job.id);
    }
    this.#startDue(tenure);
  }

  #startDue(tenure: Tenure): void {
    const { due, active } = tenure;
    // The loop visits a project again after that has moved to the end.
    for (const [project, ids] of due) {
      if (tenure !== this.#tenure || active.size >= AT_ONCE) return;
      const id = ids.values().find((one) => !active.has(one));
      if (id === undefined) continue;
      ids.delete(id);
      due.delete(project);
      if (ids.size > 0) due.set(project, ids);
      active.add(id);
      void this.#attend(tenure, id);
    }
  }

  /** Takes the next step for a job, and makes the job due again if it still needs one. Never rejects. */
  async #attend(tenure: Tenure, id: JobId): Promise<void> {
    const { replica, logger, sleep } = this.#dependencies;
    // The entry that has changed the job is still being applied, and consensus waits for that.
    await Promise.resolve();
    const job = replica.state.jobs.get(id);
    if (job !== undefined && waitsForLookUp(job) && !this.#keepsWaiting(tenure, job)) {
      try {
        await this.#lookUp(tenure, job);
      } catch (err) {
        if (tenure === this.#tenure) logger.warn({ err, job: id }, 'the look-up of a result has failed; trying again');
        await sleep(RETRY_MS);
      }
      if (replica.state.jobs.get(id) === job) addDue(tenure, job);
    }
    tenure.active.delete(id);
    this.#startDue(tenure);
  }

  /** Returns whether a job still waits for an equal one. It then becomes due at the next change of that job. */
  #keepsWaiting({ waiters }: Tenure, job: LookUpJob): boolean {
    const equal = job.equal === undefined ? undefined : this.#dependencies.replica.state.jobs.get(job.equal);
    if (equal === undefined || !isWorthWaiting(job, equal)) return false;
    waiters.getOrInsertComputed(equal.id, () => new Set()).add(job.id);
    return true;
  }

  async #lookUp(tenure: Tenure, job: LookUpJob): Promise<void> {
    const named = { job: job.id, index: job.index };
    let key: ResultKey;
    try {
      key = await this.#keyOf(job);
    } catch (error) {
      // Whatever the cause, the job can still run, and its user sees the message.
      const miss = { cause: 'noKey', detail: errorMessage(error).slice(0, DETAIL_LENGTH).toWellFormed() } as const;
      return await this.#propose(tenure, { kind: 'missResult', ...named, miss });
    }
    const found = await this.#keys.run(`${job.plan.project} ${key.hash}`, async () => {
      const result = await this.#find(job, key);
      if (result.kind === 'miss') await this.#miss(tenure, job, key, result.miss);
      return result;
    });
    if (found.kind === 'underWay') await this.#propose(tenure, { kind: 'awaitEqualJob', ...named, equal: found.equal });
    if (found.kind !== 'hit') return;
    const { source, attempt, log } = found;
    const ranMs = Math.max(0, attempt.endedAt - (attempt.startedAt ?? attempt.endedAt));
    await this.#propose(tenure, { kind: 'reuseResult', ...named, key, source, attempt, log, ranMs });
  }

  /** A fresh job without a key would leave the old result in place, so it waits a while for a fault to end. */
  async #keyOf(job: LookUpJob): Promise<ResultKey> {
    const { keys, sleep } = this.#dependencies;
    for (let leftMs = wantsFreshResult(job) ? FRESH_KEY_WAIT_MS : 0; ; leftMs -= RETRY_MS) {
      try {
        return await keys.keyOf(job);
      } catch (error) {
        if (leftMs <= 0 || !(error instanceof Fault)) throw error;
        await sleep(RETRY_MS);
      }
    }
  }

  async #find(job: LookUpJob, key: ResultKey): Promise<SearchOutcome> {
    const { search, explainNewKey, logger } = this.#dependencies;
    try {
      const found = await search.find(job, key);
      if (found.kind === 'miss' && found.miss.cause === 'new')
        return { ...found, miss: await explainNewKey({ job, key }) };
      // A job waits only once. Otherwise equal jobs that fail would run one after the other.
      if (found.kind !== 'underWay' || job.equal === undefined) return found;
      return { kind: 'miss', miss: { cause: 'unfinished', earlier: found.equal } };
    } catch (err) {
      logger.warn({ err, job: job.id }, 'earlier results cannot be read, so the job runs');
      return { kind: 'miss', miss: { cause: 'new' } };
    }
  }

  async #miss(tenure: Tenure, job: LookUpJob, key: ResultKey, miss: Miss): Promise<void> {
    const { replica, runs, logger } = this.#dependencies;
    // A job that was cancelled meanwhile must not replace the last run.
    if (tenure !== this.#tenure || replica.state.jobs.get(job.id) !== job) return;
    try {
      await runs.record(job, key);
    } catch (err) {
      logger.warn({ err, job: job.id }, 'a job runs, but its result will not be found');
    }
    await this.#propose(tenure, { kind: 'missResult', job: job.id, index: job.index, key, miss });
  }

  async #propose(tenure: Tenure, command: Command): Promise<void> {
    if (tenure !== this.#tenure) return;
    const { replica, count, sleep } = this.#dependencies;
    const [result] = await replica.propose(SYSTEM, [command], 'thisTerm');
    // After a refusal the job has changed, or its key has. The pause keeps a lasting refusal from filling the log.
    if (result?.ok !== true) await sleep(RETRY_MS);
    else if (command.kind !== 'awaitEqualJob') count(command.kind === 'reuseResult' ? 'hit' : 'miss');
  }
}

function addDue({ due }: Tenure, { id, plan }: Pick<Job, 'id' | 'plan'>): void {
  due.getOrInsertComputed(plan.project, () => new Set()).add(id);
}
