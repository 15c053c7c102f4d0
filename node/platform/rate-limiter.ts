import { createLru } from './lru.ts';

/** Sums of fractions are not exact. */
const ROUNDING_MS = 0.001;

export interface Rate {
  /** The time between two uses in the long run. */
  readonly everyMs: number;
  /** The uses that may come at once after a pause. */
  readonly burst: number;
  /** How many keys are remembered, each with a rate of its own. Default: one. */
  readonly keys?: number;
}

/** Limits how often something is done (the generic cell rate algorithm). A use may be a request, a byte, and so on. */
export class RateLimiter {
  readonly #now: () => number;
  readonly #rate: Rate;
  /** By key, when the next use would come if all had come evenly. */
  readonly #nextAt;

  /** @param now a clock in milliseconds that never jumps */
  constructor(now: () => number, rate: Rate) {
    this.#now = now;
    this.#rate = rate;
    this.#nextAt = createLru<string, number>(rate.keys ?? 1);
  }

  /** For callers that refuse. Counts the uses and returns 0, or counts nothing and returns `delayMs`. */
  take(key = '', uses = 1): number {
    const delayMs = this.delayMs(key, uses);
    if (delayMs === 0) this.#count(key, uses);
    return delayMs;
  }

  /**
   * For callers that wait. Always counts the uses, so a large number of them delays the callers after this one.
   * @returns the time to wait before the first of them
   */
  reserve(uses = 1): number {
    const delayMs = this.delayMs();
    this.#count('', uses);
    return delayMs;
  }

  /** The time until these uses are allowed. */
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
