import type { Logger } from 'pino';
import type { Timestamp } from '../../../src/base/time.ts';
import { type AttemptKey, attemptName, parseAttemptName } from '../../platform/attempts/attempt-layout.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { isLive } from '../../../src/state/index.ts';
import { Backoff } from '../../../src/base/backoff.ts';
import { type Assignments, attemptOf, type ReportSink } from '../control/control.ts';
import { shouldStopAttempt } from './starter.ts';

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
  /** Lets the attempt wait in the runner process. Returns false if that is not possible. */
  readonly sendAhead: (job: LiveJob, after: AttemptKey) => boolean;
  /** Asks the runner process not to start an attempt that waits there. */
  readonly withdraw: (attempt: AttemptKey) => void;
}

interface Waiting {
  job: LiveJob;
  /** When the attempt began to wait, by the monotonic clock. Null while it is being withdrawn. */
  since: number | null;
  /** The name of the attempt for which it waits in the runner process; null if it was not sent there. */
  readonly after: string | null;
}

/**
 * Decides when an attempt that is assigned to this runner starts. An attempt with free capacity starts immediately. A
 * successor (`takesOverFrom`) starts as soon as its predecessor has ended here, before that end is committed. The
 * predecessor must also have started here. The early start is safe, because only this runner can hand the successor
 * back, which means returning it to the cluster's queue.
 *
 * A successor that needs no preparation waits in the runner process, which starts it by itself. That successor is
 * handed back only after the runner process has confirmed its withdrawal.
 *
 * An attempt that is being handed back must not start as long as its job is unchanged: the command may be applied at
 * any time, and the job may then run elsewhere. The same holds for successors found after a restart of this node,
 * because the node may have handed them back before the restart.
 */
export class StartQueue {
  readonly #dependencies: StartQueueDependencies;
  /** Attempts that were sent to the runner. */
  readonly #started = new Set<string>();
  /** Attempts that started and ended here and are still in the state. */
  readonly #ended = new Set<string>();
  readonly #waiting = new Map<JobId, Waiting>();
  /** The jobs that wait in the runner process, by `Waiting.after`. */
  readonly #sentAhead = new Map<string, Waiting>();
  /** Jobs whose withdrawal was confirmed in this turn of the event loop. */
  readonly #withdrawn: LiveJob[] = [];
  readonly #backoff = new Backoff(Math.random, { minMs: RETRY_MS, maxMs: RETRY_MS_MAX });
  #timer: NodeJS.Timeout | null = null;
  #stopped = false;

  constructor(dependencies: StartQueueDependencies) {
    this.#dependencies = dependencies;
  }

  /** Starts or queues a job that an entry has just assigned to this runner. */
  assigned(job: LiveJob): void {
    const { takesOverFrom } = job.current;
    if (this.#started.has(attemptName(attemptOf(job)))) return;
    if (takesOverFrom === undefined) return this.#begin(job);
    const before = this.#dependencies.assignments.job(takesOverFrom.job);
    const predecessor = before !== undefined && isLive(before) ? attemptOf(before) : null;
    if (predecessor !== null && this.#ended.has(attemptName(predecessor))) return this.#begin(job);
    const known = this.#waiting.get(job.id);
    if (known === undefined) return this.#wait(job, predecessor);
    known.job = job;
    // If the job's predecessor has changed, the job is withdrawn: the former predecessor may be assigned here again
    // with other capacity.
    if (known.after !== null && (predecessor === null || known.after !== attemptName(predecessor)))
      this.#withdraw(known);
  }

  /**
   * Handles an assignment that the state already contained.
   * @param held whether the runner process holds the attempt
   */
  found(job: LiveJob, held: 'held' | 'notHeld'): void {
    if (this.#started.has(attemptName(attemptOf(job)))) return;
    if (job.current.takesOverFrom === undefined || held === 'held') return this.#begin(job);
    const known = this.#waiting.get(job.id);
    if (known !== undefined && known.after !== null) {
      known.job = job;
      return this.#withdraw(known);
    }
    this.#remove(job.id);
    void this.#handBack([job]);
  }

  /**
   * Handles the end of an attempt.
   * @returns `passedOn` if a successor has started on its capacity
   */
  ended(attempt: AttemptKey & { readonly startedAt: Timestamp | null }): 'passedOn' | 'free' {
    const name = attemptName(attempt);
    const isStarted = this.#started.has(name);
    if (isStarted) this.#ended.add(name);
    const sent = attempt.startedAt === null ? undefined : this.#sentAhead.get(name);
    if (sent !== undefined) {
      // The runner process has started the successor, or `withdrawn` follows.
      this.#remove(sent.job.id);
      this.#started.add(attemptName(attemptOf(sent.job)));
      return 'passedOn';
    }
    if (!isStarted) return 'free';
    const next = this.#dependencies.assignments.successorOf(attempt.job);
    const waiting = next === undefined ? undefined : this.#waiting.get(next);
    if (waiting === undefined) return 'free';
    this.#begin(waiting.job);
    return 'passedOn';
  }

  /** Handles the confirmation of the runner process that a waiting attempt will not start there. */
  withdrawn(attempt: AttemptKey): void {
    const job = this.#dependencies.assignments.job(attempt.job);
    // The predecessor has ended, but the runner process did not start the attempt, which had waited for too long or was
    // dropped with a broken connection. So the attempt is begun here.
    if (this.#started.has(attemptName(attempt)) && job?.state === 'assigned' && !shouldStopAttempt(job))
      return this.#begin(job);
    const waiting = this.#waiting.get(attempt.job);
    if (waiting?.since !== null) return;
    this.#remove(attempt.job);
    this.#withdrawn.push(waiting.job);
    // The first job of this turn has already scheduled the hand-back for all.
    if (this.#withdrawn.length > 1) return;
    queueMicrotask(() => void this.#handBack(this.#withdrawn.splice(0)));
  }

  /** Keeps a waiting job from starting. */
  stopped(id: JobId): void {
    this.#remove(id);
  }

  /** Forgets an attempt that is no longer in the state. */
  gone(attempt: AttemptKey): void {
    this.#remove(attempt.job);
    this.#ended.delete(attemptName(attempt));
    this.#started.delete(attemptName(attempt));
  }

  /**
   * Forgets all attempts except the named ones.
   * @returns the forgotten attempts that may still run, or wait in the runner process
   */
  keepOnly(names: ReadonlySet<string>): readonly AttemptKey[] {
    const isGone = (attempt: AttemptKey): boolean => !names.has(attemptName(attempt));
    const goneOf = (all: Iterable<Waiting>) => Array.from(all, ({ job }) => attemptOf(job)).filter(isGone);
    const started = [...this.#started].flatMap((name) => parseAttemptName(name) ?? []).filter(isGone);
    const running = started.filter((attempt) => !this.#ended.has(attemptName(attempt)));
    // Successors come first, or the end of their predecessors would start them.
    const live = [...goneOf(this.#sentAhead.values()), ...running];
    for (const attempt of [...started, ...goneOf(this.#waiting.values())]) this.gone(attempt);
    return live;
  }

  /** Forgets all attempts, for a new runner process that has started none. */
  clear(): void {
    this.#started.clear();
    this.#ended.clear();
    this.#waiting.clear();
    this.#sentAhead.clear();
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #wait(job: LiveJob, predecessor: AttemptKey | null): void {
    const isSent =
      predecessor !== null &&
      !this.#sentAhead.has(attemptName(predecessor)) &&
      this.#dependencies.sendAhead(job, predecessor);
    const waiting = { job, since: performance.now(), after: isSent ? attemptName(predecessor) : null };
    this.#waiting.set(job.id, waiting);
    if (waiting.after !== null) this.#sentAhead.set(waiting.after, waiting);
    this.#scheduleReview();
  }

  #remove(id: JobId): void {
    const after = this.#waiting.get(id)?.after ?? null;
    this.#waiting.delete(id);
    if (after !== null) this.#sentAhead.delete(after);
  }

  #withdraw(waiting: Waiting): void {
    if (waiting.since === null) return;
    waiting.since = null;
    this.#dependencies.withdraw(attemptOf(waiting.job));
  }

  #begin(job: LiveJob): void {
    this.#remove(job.id);
    this.#started.add(attemptName(attemptOf(job)));
    this.#dependencies.begin(job);
  }

  #scheduleReview(): void {
    if (this.#stopped) return;
    this.#timer ??= setTimeout(() => {
      this.#timer = null;
      this.#review();
    }, HAND_BACK_AFTER_MS);
  }

  #review(): void {
    const now = performance.now();
    const late: LiveJob[] = [];
    for (const waiting of this.#waiting.values()) {
      if (waiting.since === null) continue;
      if (now - waiting.since < HAND_BACK_AFTER_MS) this.#scheduleReview();
      else if (waiting.after === null) late.push(waiting.job);
      else this.#withdraw(waiting);
    }
    for (const job of late) this.#remove(job.id);
    if (late.length > 0) void this.#handBack(late);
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
