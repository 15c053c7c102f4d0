import type { Logger } from 'pino';
import { type AttemptKey, attemptName } from '../../platform/attempts/attempt-layout.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { isLive } from '../../../src/state/tables/state.ts';
import { Backoff } from '../../../src/base/backoff.ts';
import { type Assignments, attemptOf, type ReportSink } from '../control/control.ts';

/**
 * An attempt that waits longer than this for its predecessor is handed back to the queue: another runner may have
 * capacity.
 */
const HAND_BACK_AFTER_MS = 50;
const RETRY_MS = 200;
const RETRY_MS_MAX = 3_000;

export interface StartQueueDependencies {
  readonly assignments: Pick<Assignments, 'job' | 'successorOf'>;
  readonly reports: Pick<ReportSink, 'handBack'>;
  readonly logger: Logger;
  /** Starts the attempt on the runner. */
  readonly begin: (job: LiveJob) => void;
}

/**
 * Decides when an attempt that is assigned to this runner starts. An attempt with free capacity starts immediately. A
 * successor (`takesOverFrom`) starts when its predecessor, which must have started here, ends here, before that end is
 * committed. The capacity then belongs to the successor in any case, because only this runner can hand it back.
 *
 * An attempt that is being handed back must not start as long as its job is unchanged: the command may be applied at
 * any time, and the job may then run elsewhere. The same holds for successors found after a restart of this node,
 * because the earlier process may have handed them back.
 */
export class StartQueue {
  readonly #dependencies: StartQueueDependencies;
  /** Attempts that were sent to the runner. */
  readonly #started = new Set<string>();
  /**
   * Attempts that started and ended here and are still in the state. An attempt may stay in this set if a snapshot
   * replaced the entry that removed it.
   */
  readonly #ended = new Set<string>();
  readonly #waiting = new Map<JobId, { readonly job: LiveJob; readonly since: number }>();
  readonly #backoff = new Backoff(Math.random, { minMs: RETRY_MS, maxMs: RETRY_MS_MAX });
  #timer: NodeJS.Timeout | null = null;
  #stopped = false;

  constructor(dependencies: StartQueueDependencies) {
    this.#dependencies = dependencies;
  }

  /** An entry that was just applied assigns the job to this runner. */
  assigned(job: LiveJob): void {
    const { takesOverFrom } = job.current;
    this.#waiting.delete(job.id);
    if (this.#started.has(attemptName(attemptOf(job)))) return;
    if (takesOverFrom === undefined || this.#hasEnded(takesOverFrom.job)) return this.#begin(job);
    this.#waiting.set(job.id, { job, since: performance.now() });
    this.#arm();
  }

  /** The state already contained this assignment. @param held whether the runner holds the attempt */
  found(job: LiveJob, held: 'held' | 'notHeld'): void {
    if (this.#started.has(attemptName(attemptOf(job)))) return;
    this.#waiting.delete(job.id);
    if (job.current.takesOverFrom === undefined || held === 'held') this.#begin(job);
    else void this.#handBack([job]);
  }

  /** Handles the end of an attempt. @returns `passedOn` if a successor started on its capacity */
  ended(attempt: AttemptKey): 'passedOn' | 'free' {
    if (!this.#started.has(attemptName(attempt))) return 'free';
    this.#ended.add(attemptName(attempt));
    const next = this.#dependencies.assignments.successorOf(attempt.job);
    const waiting = next === undefined ? undefined : this.#waiting.get(next);
    if (waiting === undefined) return 'free';
    this.#waiting.delete(waiting.job.id);
    this.#begin(waiting.job);
    return 'passedOn';
  }

  /** The job must not start any more. */
  stopped(id: JobId): void {
    this.#waiting.delete(id);
  }

  /** The attempt is no longer in the state. */
  gone(attempt: AttemptKey): void {
    this.#waiting.delete(attempt.job);
    this.#ended.delete(attemptName(attempt));
    this.#started.delete(attemptName(attempt));
  }

  /** Forgets all attempts, for a new runner process that has started none. */
  clear(): void {
    this.#started.clear();
    this.#ended.clear();
    this.#waiting.clear();
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #hasEnded(id: JobId): boolean {
    const job = this.#dependencies.assignments.job(id);
    return job !== undefined && isLive(job) && this.#ended.has(attemptName(attemptOf(job)));
  }

  #begin(job: LiveJob): void {
    this.#started.add(attemptName(attemptOf(job)));
    this.#dependencies.begin(job);
  }

  #arm(): void {
    if (this.#stopped) return;
    this.#timer ??= setTimeout(() => {
      this.#timer = null;
      this.#review();
    }, HAND_BACK_AFTER_MS);
  }

  #review(): void {
    const now = performance.now();
    const late: LiveJob[] = [];
    for (const { job, since } of this.#waiting.values()) if (now - since >= HAND_BACK_AFTER_MS) late.push(job);
    for (const job of late) this.#waiting.delete(job.id);
    if (late.length > 0) void this.#handBack(late);
    if (this.#waiting.size > 0) this.#arm();
  }

  /** Hands jobs back in reverse order, so that each successor comes before its predecessor. */
  async #handBack(jobs: readonly LiveJob[]): Promise<void> {
    const { assignments, reports, logger } = this.#dependencies;
    try {
      await reports.handBack(jobs.toReversed());
      this.#backoff.reset();
    } catch (error) {
      logger.info({ err: error, count: jobs.length }, 'jobs could not be handed back; trying again');
      setTimeout(() => {
        const same = jobs.filter(({ id, index }) => assignments.job(id)?.index === index);
        if (same.length > 0 && !this.#stopped) void this.#handBack(same);
      }, this.#backoff.nextDelayMs());
    }
  }
}
