import { Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { RateLimiter } from '../../platform/rate-limiter.ts';

/** The rates at which sessions may begin at one member: in total, and for each worker. */
const OF_ALL = { everyMs: 5, burst: 100 } as const;
const OF_EACH = { everyMs: 500, burst: 10, keys: LIMITS.workers } as const;
/** A refused worker is asked to return within this time, so that it has another try before its lease ends. */
const RETURN_MS_MAX = 4_000;

/** The refusal of a session because of a rate limit, with the time after which the worker should try again. */
export class NotAdmitted extends Rejection {
  readonly retryAfterMs: number;

  constructor(message: string, retryAfterMs: number) {
    super('tooManyRequests', message);
    this.retryAfterMs = retryAfterMs;
  }
}

/** Spreads the beginnings of sessions over time, because they share an event loop with consensus. */
export class SessionAdmission {
  readonly #now: () => number;
  readonly #all: RateLimiter;
  readonly #each: RateLimiter;
  /** When the worker that was refused last is to return. */
  #returnAt = 0;

  constructor(now: () => number) {
    this.#now = now;
    this.#all = new RateLimiter(now, OF_ALL);
    this.#each = new RateLimiter(now, OF_EACH);
  }

  /** @throws NotAdmitted */
  admit(worker: NodeId): void {
    const waitMs = this.#each.tryAcquire(worker);
    if (waitMs > 0) throw new NotAdmitted('this worker connects too often', waitMs);
    if (this.#all.tryAcquire() === 0) return;
    const now = this.#now();
    this.#returnAt = Math.max(this.#returnAt, now) + OF_ALL.everyMs;
    if (this.#returnAt > now + RETURN_MS_MAX) this.#returnAt = now + OF_ALL.everyMs;
    throw new NotAdmitted('too many workers connect to this member at once', this.#returnAt - now);
  }
}
