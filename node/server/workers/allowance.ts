import { createLru } from '../../platform/lru.ts';

export interface Rate {
  /** The time between two uses in the long run. */
  readonly everyMs: number;
  /** The uses that may come at once after a pause. */
  readonly burst: number;
}

/** Limits how often something is done for each key (the generic cell rate algorithm). */
export class Allowance {
  readonly #now: () => number;
  readonly #rate: Rate;
  readonly #nextAt;

  /** @param now a clock in milliseconds that never jumps */
  constructor(now: () => number, options: Rate & { readonly keys: number }) {
    this.#now = now;
    this.#rate = options;
    this.#nextAt = createLru<string, number>(options.keys);
  }

  /** Counts one use and returns 0, or returns the time until one is allowed. */
  take(key: string): number {
    const { everyMs, burst } = this.#rate;
    const now = this.#now();
    const nextAt = Math.max(this.#nextAt.get(key) ?? now, now);
    const waitMs = nextAt - now - (burst - 1) * everyMs;
    if (waitMs > 0) return waitMs;
    this.#nextAt.set(key, nextAt + everyMs);
    return 0;
  }
}
