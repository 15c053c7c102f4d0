import type { Logger } from 'pino';
import { Counter } from 'prom-client';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { shorten } from '../../../src/base/text.ts';
import { RateLimiter } from '../../platform/rate-limiter.ts';
import type { Member } from '../member/member.ts';
import { collectedMetrics } from '../observability/collected-metrics.ts';

/**
 * The rate limits of log lines, per worker and in total. Without them, a worker could flood the log by provoking
 * refusals.
 */
const LINES_OF_EACH = { everyMs: 10_000, burst: 10, keys: LIMITS.workers } as const;
const LINES_OF_ALL = { everyMs: 100, burst: 200 } as const;
/**
 * The separate rate limit of log lines about throttling. A large transfer is throttled for as long as it lasts, and
 * must not use up the budget for lines about failures.
 */
const LINES_ABOUT_PAUSES = { everyMs: 10 * 60_000, burst: 1, keys: LIMITS.workers } as const;

/** Counts and logs what happens to the sessions of workers. */
export class GatewayMetrics {
  readonly #logger: Logger;
  readonly #refusals: Counter<'call' | 'code'>;
  readonly #ends: Counter<'code'>;
  readonly #pauses: Counter;
  readonly #each = new RateLimiter(() => performance.now(), LINES_OF_EACH);
  readonly #all = new RateLimiter(() => performance.now(), LINES_OF_ALL);
  readonly #pauseLines = new RateLimiter(() => performance.now(), LINES_ABOUT_PAUSES);

  constructor({ registry, logger }: Pick<Member, 'registry' | 'logger'>, sessions: () => number) {
    const registers = [registry];
    this.#logger = logger;
    collectedMetrics(registry).gauge('quorate_worker_sessions', 'Workers that are connected to this node.', sessions);
    this.#refusals = new Counter({
      name: 'quorate_worker_refusals_total',
      help: 'Connections, calls and reports of workers that were refused or failed, by call and error code.',
      labelNames: ['call', 'code'],
      registers,
    });
    this.#ends = new Counter({
      name: 'quorate_worker_sessions_ended_total',
      help: 'Sessions of workers that have ended, by the error code of the reason.',
      labelNames: ['code'],
      registers,
    });
    this.#pauses = new Counter({
      name: 'quorate_worker_read_pauses_total',
      help: 'Pauses in reading from a worker because it sent too much.',
      registers,
    });
  }

  /**
   * Counts and logs a refusal.
   * @param worker null if the caller has no valid credential
   */
  refused(worker: NodeId | null, call: string, error: unknown): void {
    const isKnown = error instanceof Rejection || error instanceof Fault;
    this.#refusals.inc({ call, code: isKnown ? error.code : 'internal' });
    if (!this.#mayLog(worker)) return;
    if (isKnown) this.#logger.info({ worker, call, ...reasonOf(error) }, 'a request of a worker was refused');
    else this.#logger.error({ worker, call, err: error }, 'a request of a worker failed');
  }

  /**
   * Counts and logs the end of a session.
   * @param by who ended it; the codes of workers share one label, because they can give any code and each would add a
   *   series to the monitoring
   */
  ended(worker: NodeId, reason: Rejection | Fault, by: 'worker' | 'other'): void {
    this.#ends.inc({ code: by === 'worker' ? 'closedByWorker' : reason.code });
    if (this.#mayLog(worker)) this.#logger.info({ worker, by, ...reasonOf(reason) }, 'the session of a worker ended');
  }

  throttled(worker: NodeId): void {
    this.#pauses.inc();
    if (this.#pauseLines.tryAcquire(worker) > 0 || !this.#mayLog(worker)) return;
    this.#logger.warn({ worker }, 'a worker sends too much and is read more slowly');
  }

  wrongClock(worker: NodeId, offsetMs: number): void {
    if (!this.#mayLog(worker)) return;
    this.#logger.warn({ worker, offsetMs }, 'the clock of a worker is wrong; the times that it reports are corrected');
  }

  #mayLog(worker: NodeId | null): boolean {
    return this.#each.tryAcquire(worker ?? '') === 0 && this.#all.tryAcquire() === 0;
  }
}

function reasonOf({ code, message }: Rejection | Fault): { readonly code: string; readonly reason: string } {
  return { code, reason: shorten(message) };
}
