/**
 * A result is reused for this many times as long as it took to compute, so the work runs for at most a tenth of the
 * time.
 */
const REUSE_FACTOR = 9;
const REUSE_MAX_MS = 10 * 60 * 1000;

/**
 * Caches the result of work that clients can request often, and that may take a millisecond or minutes. Errors are not
 * cached.
 */
export class CostlyResult<Value> {
  readonly #compute: () => Promise<Value>;
  readonly #clock: () => number;
  #last: { readonly value: Promise<Value>; until: number } | null = null;

  /** @param clock a monotonic clock in milliseconds */
  constructor(compute: () => Promise<Value>, clock: () => number) {
    this.#compute = compute;
    this.#clock = clock;
  }

  get(): Promise<Value> {
    const startedAt = this.#clock();
    if (this.#last !== null && startedAt < this.#last.until) return this.#last.value;
    const last = { value: this.#compute(), until: Infinity };
    this.#last = last;
    last.value.then(
      () => {
        const now = this.#clock();
        last.until = now + Math.min((now - startedAt) * REUSE_FACTOR, REUSE_MAX_MS);
      },
      () => (this.#last = null),
    );
    return last.value;
  }
}
