import { createLru } from './lru.ts';

/** Shorter delays count as zero, because sums of fractions are not exact. */
const ROUNDING_MS = 0.001;

export interface Rate {
  /** The time between two uses in the long run. */
  readonly everyMs: number;
  /** The number of uses that may come at once after a pause. */
  readonly burst: number;
  /** How many keys are remembered, each with a rate of its own. Default: one. */
  readonly keys?: number;
}

/** Limits how often something is done (the generic cell rate algorithm). A use may be a request, a byte, and so on. */
export class RateLimiter {
  readonly #now: () => number;
  readonly #rate: Rate;
  /** For each key, the time at which the next use would come if all had come evenly. */
  readonly #nextAt;

  /** @param now a clock in milliseconds that never jumps */
  constructor(now: () => number, rate: Rate) {
    this.#now = now;
    this.#rate = rate;
    this.#nextAt = createLru<string, number>(rate.keys ?? 1);
  }

  /**
   * Counts the uses and returns 0 if they are allowed now. Otherwise counts nothing and returns the time until they
   * are. This suits callers that refuse a request instead of waiting.
   */
  tryAcquire(key = '', uses = 1): number {
    const delayMs = this.delayMs(key, uses);
    if (delayMs === 0) this.#count(key, uses);
    return delayMs;
  }

  /**
   * Counts the uses in any case, and returns the time to wait before the first of them. A large number of uses delays
   * later callers. This suits callers that wait instead of refusing.
   */
  reserve(uses = 1): number {
    const delayMs = this.delayMs();
    this.#count('', uses);
    return delayMs;
  }

  /** Returns the time until these uses are allowed. */
  delayMs(key = '', uses = 1): number {
    const { everyMs, burst } = this.#rate;
    const aheadMs = Math.max(0, (this.#nextAt.get(key) ?? -Infinity) - this.#now());
    const delayMs = aheadMs - (burst - uses) * everyMs;
    return delayMs > ROUNDING_MS ? delayMs : 0;
  }

  #count(key: string, uses: number): void {
    const from = Math.max(this.#nextAt.get(key) ?? -Infinity, this.#now());
    this.#nextAt.set(key, from + uses * this.#rate.everyMs);
  }
}
