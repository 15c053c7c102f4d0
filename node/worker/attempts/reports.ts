import type { Logger } from 'pino';
import { type AttemptKey, attemptName } from '../../platform/attempts/attempt-layout.ts';
import type { Incarnation, JobId } from '../../../src/base/ids.ts';
import { Backoff } from '../../../src/base/backoff.ts';
import { isLive } from '../../../src/state/index.ts';
import type { RunnerEvent } from '../../runner/index.ts';
import type { Assignments, EndedEvent, ReportSink } from '../control/control.ts';
import { isUnavailable } from '../files/file-failures.ts';

/** The report of a start is delayed by this time, so that the start and end of a short job share one command. */
const START_DELAY_MS = 20;
/**
 * The start of a shared job waits at most this long for a log entry that is needed anyway. The clients of such jobs do
 * not distinguish an assigned attempt from a running one.
 */
const SHARED_START_DELAY_MS = 500;
/**
 * An end is delayed by at most this time to share a log entry with others, because each entry costs a sync. The delay
 * is longer if successors have taken over the capacity of all waiting ends, since no capacity is idle then. Without
 * this delay and the long chains of `followOn`, 15 % fewer `true` jobs run per second.
 */
const END_DELAY_MS = { free: 2, passedOn: 8 } as const;
/**
 * The share of the active attempts that must have ended for their ends to be proposed without further delay. With few
 * active attempts, idle capacity would cost more than the log entry.
 */
const END_BATCH_SHARE = { free: 1 / 4, passedOn: 1 / 2 } as const;
/** If all ending attempts were at most this long, further jobs are assigned before there is capacity for them. */
const SHORT_MS = 20;
const RETRY_MS = 200;
const RETRY_MS_MAX = 3_000;
const MAX_PER_PROPOSAL = 512;

type Started = Extract<RunnerEvent, { kind: 'started' }>;

interface Start {
  readonly event: Started;
  readonly incarnation: Incarnation;
  /** The time from which the start is included in any proposal that is made anyway. */
  readonly readyAt: number;
  /** The time at which the start is proposed even if there is nothing else to propose. */
  readonly dueAt: number;
}

export interface ReportsDependencies {
  readonly assignments: Pick<Assignments, 'count' | 'job'>;
  readonly reports: Pick<ReportSink, 'started' | 'ended'>;
  /** Called once the end is committed or refused. */
  readonly settled: (event: EndedEvent, keepMs?: number) => void;
  readonly logger: Logger;
}

/**
 * Proposes the starts and ends of the runner's attempts. Ends are proposed together with placements of the next jobs on
 * the free capacity, so that a busy runner does not wait for the leader's scheduler between two jobs. An end is
 * proposed until it is committed or refused, and only then may the runner forget it. Repeated ends of one attempt are
 * merged.
 */
export class Reports {
  readonly #assignments: ReportsDependencies['assignments'];
  readonly #sink: ReportsDependencies['reports'];
  readonly #settled: ReportsDependencies['settled'];
  readonly #logger: Logger;
  readonly #starts = new Map<string, Start>();
  /** Starts that are proposed or wait for a retry, and whose end is not known yet. */
  readonly #unsettledStarts = new Map<string, Start>();
  readonly #ends = new Map<string, EndedEvent>();
  readonly #proposingEnds = new Map<string, EndedEvent>();
  /** Ends whose proposal has failed because members were unreachable. */
  readonly #delayed = new WeakSet<EndedEvent>();
  /**
   * Whether a proposal of ends is under way. Only one is made at a time, so that the next jobs are chosen from a state
   * that includes the earlier ends.
   */
  #endsInFlight = false;
  /** When the waiting ends are proposed at the latest. */
  #endsDueAt = Infinity;
  /** Whether successors have taken over the capacity of all pending ends. */
  #room: 'passedOn' | 'free' = 'passedOn';
  /** The backoff of all proposals, which fail for the same reason: the leader refuses them or is unreachable. */
  readonly #backoff = new Backoff(Math.random, { minMs: RETRY_MS, maxMs: RETRY_MS_MAX });
  #startTimer: NodeJS.Timeout | null = null;
  /** The time for which the timer of the starts is set. */
  #startsDueAt = Infinity;
  #endTimer: NodeJS.Timeout | null = null;
  #flushQueued = false;
  #stopped = false;

  constructor({ assignments, reports, settled, logger }: ReportsDependencies) {
    this.#assignments = assignments;
    this.#sink = reports;
    this.#settled = settled;
    this.#logger = logger;
  }

  /** Jobs whose end is not committed yet. */
  get uncommitted(): readonly JobId[] {
    return [...this.#ends.values(), ...this.#proposingEnds.values()].map(({ job }) => job);
  }

  /** The number of ends that were reported and not proposed yet. */
  get waitingEnds(): number {
    return this.#ends.size;
  }

  started(event: Started, incarnation: Incarnation): void {
    const key = attemptName(event);
    if (this.#ends.has(key) || this.#proposingEnds.has(key) || this.#unsettledStarts.has(key)) return;
    const now = performance.now();
    const delayMs = this.#assignments.job(event.job)?.shared === undefined ? START_DELAY_MS : SHARED_START_DELAY_MS;
    this.#starts.set(key, { event, incarnation, readyAt: now + START_DELAY_MS, dueAt: now + delayMs });
    this.#armStartTimer(now + delayMs);
  }

  /**
   * Queues the end of an attempt for a proposal.
   * @param room `passedOn` if a successor has started on the attempt's capacity
   */
  ended(event: EndedEvent, room: 'passedOn' | 'free'): void {
    const key = attemptName(event);
    this.#starts.delete(key);
    this.#unsettledStarts.delete(key);
    if (this.#proposingEnds.has(key)) return;
    this.#ends.set(key, event);
    if (room === 'free') this.#room = 'free';
    this.#endsDueAt = Math.min(this.#endsDueAt, performance.now() + END_DELAY_MS[room]);
    this.#reviewEnds();
  }

  stop(): void {
    this.#stopped = true;
    if (this.#startTimer !== null) clearTimeout(this.#startTimer);
    if (this.#endTimer !== null) clearTimeout(this.#endTimer);
  }

  /** Returns the number of attempts that are assigned here, except those whose end is being proposed. */
  #activeCount(): number {
    return this.#assignments.count() - this.#proposingEnds.size;
  }

  #reviewEnds(): void {
    if (this.#stopped || this.#endsInFlight || this.#ends.size === 0) return;
    const leftMs = this.#endsDueAt - performance.now();
    if (leftMs <= 0 || this.#ends.size >= this.#activeCount() * END_BATCH_SHARE[this.#room]) return this.#flushSoon();
    if (this.#endTimer !== null) clearTimeout(this.#endTimer);
    this.#endTimer = setTimeout(() => {
      this.#endsDueAt = 0;
      this.#reviewEnds();
    }, leftMs);
  }

  #flushSoon(): void {
    if (this.#flushQueued) return;
    this.#flushQueued = true;
    setImmediate(() => this.#flush());
  }

  #armForStarts(): void {
    this.#armStartTimer(this.#starts.values().reduce((first, { dueAt }) => Math.min(first, dueAt), Infinity));
  }

  /** Sets the timer of the starts, unless it fires earlier. `dueAt` is a time of the monotonic clock. */
  #armStartTimer(dueAt: number): void {
    if (this.#stopped || dueAt >= this.#startsDueAt) return;
    if (this.#startTimer !== null) clearTimeout(this.#startTimer);
    this.#startsDueAt = dueAt;
    this.#startTimer = setTimeout(
      () => {
        this.#startsDueAt = Infinity;
        this.#flush();
      },
      Math.max(START_DELAY_MS, dueAt - performance.now()),
    );
  }

  #flush(): void {
    this.#flushQueued = false;
    if (this.#stopped) return;
    const ends = this.#takeEnds();
    const now = performance.now();
    const ready = [...this.#starts].filter(([, start]) => start.readyAt <= now + 1);
    const isDue = ends.length > 0 || ready.some(([, start]) => start.dueAt <= now + 1);
    const starts = isDue ? ready.slice(0, MAX_PER_PROPOSAL) : [];
    for (const [key, start] of starts) {
      this.#starts.delete(key);
      this.#unsettledStarts.set(key, start);
    }
    if (starts.length > 0) void this.#proposeStarts(starts);
    if (ends.length > 0) void this.#proposeEnds(ends);
    this.#armForStarts();
  }

  #takeEnds(): readonly (readonly [string, EndedEvent])[] {
    if (this.#endsInFlight) return [];
    if (this.#endTimer !== null) clearTimeout(this.#endTimer);
    this.#endTimer = null;
    this.#endsDueAt = Infinity;
    this.#room = 'passedOn';
    const [oldest = []] = Map.groupBy(this.#ends, ([, event]) => this.#mayWaitForCopies(event)).values();
    const ends = oldest.slice(0, MAX_PER_PROPOSAL);
    for (const [key, event] of ends) {
      this.#ends.delete(key);
      this.#proposingEnds.set(key, event);
    }
    if (this.#ends.size > 0) this.#endsDueAt = 0;
    return ends;
  }

  /**
   * Whether this end is a success that may have to wait until its log has enough copies. It would fail the whole
   * proposal, so other ends are proposed separately.
   */
  #mayWaitForCopies(event: EndedEvent): boolean {
    if (!this.#delayed.has(event) || event.end.outcome !== 'succeeded' || event.end.silent === true) return false;
    const job = this.#assignments.job(event.job);
    return job === undefined || !isLive(job) || job.cancel === null;
  }

  /** Proposes starts. After a failure, a start is retried only until its end is known, because the end includes it. */
  async #proposeStarts(starts: readonly (readonly [string, Start])[]): Promise<void> {
    try {
      const results = await this.#sink.started(starts.map(([, { event, incarnation }]) => ({ ...event, incarnation })));
      this.#backoff.reset();
      for (const [i, [key, { event }]] of starts.entries()) {
        const result = results[i];
        if (result?.ok === false) this.#logger.info({ ...logFields(event), code: result.code }, 'a start was refused');
        this.#unsettledStarts.delete(key);
      }
    } catch (error) {
      this.#logger.info({ err: error, count: starts.length }, 'starts could not be committed; trying again');
      setTimeout(() => this.#startAgain(starts), this.#backoff.nextDelayMs());
    }
  }

  #startAgain(starts: readonly (readonly [string, Start])[]): void {
    for (const [key, start] of starts) if (this.#unsettledStarts.delete(key)) this.#starts.set(key, start);
    this.#armForStarts();
  }

  async #proposeEnds(ends: readonly (readonly [string, EndedEvent])[]): Promise<void> {
    // Other ends do not wait for a proposal that needs copies, because each try to store them can take as long as
    // several timeouts.
    const isAwaited = !ends.some(([, event]) => this.#mayWaitForCopies(event));
    if (isAwaited) this.#endsInFlight = true;
    else this.#reviewEnds();
    try {
      const events = ends.map(([, event]) => event);
      const results = await this.#sink.ended(events, events.every(wasShort) ? 'some' : 'none');
      this.#backoff.reset();
      for (const [i, [key, event]] of ends.entries()) {
        const result = results[i];
        if (result?.ok === false) this.#logger.info({ ...logFields(event), code: result.code }, 'an end was refused');
        this.#proposingEnds.delete(key);
        this.#settled(event, result?.ok ? result.keepMs : undefined);
      }
    } catch (error) {
      this.#logger.warn({ err: error, count: ends.length }, 'ends could not be committed; trying again');
      setTimeout(() => {
        for (const [key, event] of ends) {
          this.#proposingEnds.delete(key);
          if (isUnavailable(error)) this.#delayed.add(event);
          this.ended(event, 'free');
        }
      }, this.#backoff.nextDelayMs());
    } finally {
      if (isAwaited) this.#endsInFlight = false;
      this.#reviewEnds();
    }
  }
}

function wasShort({ startedAt, endedAt }: EndedEvent): boolean {
  return startedAt !== null && endedAt - startedAt <= SHORT_MS;
}

function logFields(event: AttemptKey): AttemptKey {
  return { job: event.job, attempt: event.attempt };
}
