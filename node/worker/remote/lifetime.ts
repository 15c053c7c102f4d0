import type { Logger } from 'pino';
import { retry } from '../../../src/async/retry.ts';
import { backoffMs, withJitter } from '../../../src/base/backoff.ts';
import type { RemoteAssignments } from './remote-assignments.ts';
import type { RemoteReports } from './remote-reports.ts';

/** Why a worker ends by itself. At its `deadline` it may still have jobs; in the other cases it has none. */
export type LifetimeEnd = 'deadline' | 'drained' | 'idle' | 'maxAge';

export interface LifetimeDependencies {
  readonly assignments: Pick<RemoteAssignments, 'count' | 'isDraining'>;
  readonly reports: Pick<RemoteReports, 'takeNoMoreJobs'>;
  readonly logger: Logger;
}

/** The limits of a worker's life, in milliseconds from now. Infinity means no limit. */
export interface LifetimeLimits {
  readonly remainingMs: number;
  readonly maxAgeMs: number;
  readonly idleExitMs: number;
}

/** The longest time for which a timer is set. Node's timers cannot wait for a month. */
const TIMER_MS_MAX = 60 * 60_000;
const RETRY = { minMs: 200, maxMs: 3_000 };

/**
 * Decides when a worker ends by itself. A worker that is idle or too old first notifies the cluster, and then finishes
 * the jobs that it has, including those that were assigned in the meantime.
 */
export class Lifetime implements Disposable {
  readonly #dependencies: LifetimeDependencies;
  readonly #limits: LifetimeLimits;
  readonly #ended = Promise.withResolvers<LifetimeEnd>();
  readonly #disposed = new AbortController();
  readonly #startedAt = performance.now();
  #idleSince: number | null = null;
  #state: { readonly kind: 'open' } | { readonly kind: 'closing' | 'closed'; readonly why: 'idle' | 'maxAge' } = {
    kind: 'open',
  };
  #timer: NodeJS.Timeout | undefined;

  constructor(dependencies: LifetimeDependencies, limits: LifetimeLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
    this.review();
  }

  get ended(): Promise<LifetimeEnd> {
    return this.#ended.promise;
  }

  /** Checks whether the worker must end. Call it when the assignments have changed. */
  review(): void {
    clearTimeout(this.#timer);
    if (this.#disposed.signal.aborted) return;
    const { assignments } = this.#dependencies;
    const { remainingMs, maxAgeMs, idleExitMs } = this.#limits;
    const age = performance.now() - this.#startedAt;
    const isIdle = assignments.count() === 0;
    this.#idleSince = isIdle ? (this.#idleSince ?? age) : null;
    if (age >= remainingMs) return this.#ended.resolve('deadline');
    if (isIdle && this.#state.kind === 'closed') return this.#ended.resolve(this.#state.why);
    if (isIdle && assignments.isDraining) return this.#ended.resolve('drained');
    const idleAt = (this.#idleSince ?? Infinity) + idleExitMs;
    if (this.#state.kind === 'open' && age >= Math.min(maxAgeMs, idleAt))
      void this.#close(age >= maxAgeMs ? 'maxAge' : 'idle');
    const next = this.#state.kind === 'open' ? Math.min(remainingMs, maxAgeMs, idleAt) : remainingMs;
    if (next < Infinity) this.#timer = setTimeout(() => this.review(), Math.min(next - age, TIMER_MS_MAX));
  }

  [Symbol.dispose](): void {
    this.#disposed.abort();
    clearTimeout(this.#timer);
  }

  async #close(why: 'idle' | 'maxAge'): Promise<void> {
    const { reports, logger } = this.#dependencies;
    const { signal } = this.#disposed;
    this.#state = { kind: 'closing', why };
    logger.info({ reason: why }, 'the worker takes no further jobs');
    const delayMs = (err: unknown, retries: number): number => {
      logger.info({ err }, 'the stop of the worker is not committed yet');
      return withJitter(backoffMs(retries, RETRY), Math.random);
    };
    // The retries fail only when the worker has ended for another reason.
    await retry(() => reports.takeNoMoreJobs(), { delayMs, signal }).catch(() => undefined);
    this.#state = { kind: 'closed', why };
    this.review();
  }
}
