/**
 * Exponential delays up to a maximum. Each is reduced by a random amount of up to half, so that many clients that fail
 * together do not retry together.
 */
export class Backoff {
  readonly #random: () => number;
  readonly #minMs: number;
  readonly #maxMs: number;
  #failures = 0;

  constructor(random: () => number, options: { readonly minMs: number; readonly maxMs: number }) {
    this.#random = random;
    this.#minMs = options.minMs;
    this.#maxMs = options.maxMs;
  }

  get failures(): number {
    return this.#failures;
  }

  reset(): void {
    this.#failures = 0;
  }

  /** Counts a failure and returns the delay before the next attempt. */
  nextDelayMs(): number {
    const full = Math.min(this.#maxMs, this.#minMs * 2 ** Math.min(this.#failures, 30));
    this.#failures += 1;
    return full * (0.5 + this.#random() / 2);
  }
}
