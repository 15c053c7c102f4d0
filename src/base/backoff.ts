export interface BackoffLimits {
  /** The first delay. */
  readonly minMs: number;
  readonly maxMs: number;
}

/**
 * The limit on the exponent. Without it, the power would overflow to Infinity, and a delay of zero would become NaN.
 */
const MAX_DOUBLINGS = 52;

/**
 * Returns a delay that doubles with each retry, up to a maximum. `apply` uses it, so its results must not change.
 * @param retries the number of earlier retries, which is 0 for the first delay
 */
export function backoffMs(retries: number, { minMs, maxMs }: BackoffLimits): number {
  return Math.min(maxMs, minMs * 2 ** Math.min(retries, MAX_DOUBLINGS));
}

/** Reduces a delay by a random amount of up to half, so that clients that fail together do not retry together. */
export function withJitter(ms: number, random: () => number): number {
  return ms * (0.5 + random() / 2);
}

/** Counts consecutive failures, and returns exponential delays with jitter. */
export class Backoff {
  readonly #random: () => number;
  readonly #limits: BackoffLimits;
  #failures = 0;

  constructor(random: () => number, limits: BackoffLimits) {
    this.#random = random;
    this.#limits = limits;
  }

  get failures(): number {
    return this.#failures;
  }

  reset(): void {
    this.#failures = 0;
  }

  /** Counts a failure and returns the delay before the next attempt. */
  nextDelayMs(): number {
    return withJitter(backoffMs(this.#failures++, this.#limits), this.#random);
  }
}
