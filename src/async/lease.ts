export interface LeaseDependencies {
  /** Brings the knowledge up to date with everything that happened before the call. */
  readonly renew: () => Promise<void>;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

/** After this part of its time, a lease that is in use is renewed in the background. */
const RENEWAL_PART = 1 / 2;

/**
 * Limits the age of knowledge about other machines, without a request for each use. An unused lease costs nothing, and
 * a busy one makes no caller wait.
 */
export class Lease {
  readonly #dependencies: LeaseDependencies;
  readonly #ms: number;
  /** When the last successful renewal began. Its answer may describe any moment since then. */
  #renewedAt = Number.NEGATIVE_INFINITY;
  #renewing: Promise<void> | null = null;

  constructor(dependencies: LeaseDependencies, { ms }: { readonly ms: number }) {
    this.#dependencies = dependencies;
    this.#ms = ms;
  }

  /**
   * Resolves once the knowledge includes everything that happened at least the time of the lease before this call.
   * @throws the error of `renew`
   */
  async hold(): Promise<void> {
    const calledAt = this.#dependencies.clock();
    while (calledAt - this.#renewedAt >= this.#ms) await this.#renew();
    // If the early renewal fails, the lease ends, and the next caller gets the error of its own attempt.
    if (calledAt - this.#renewedAt >= this.#ms * RENEWAL_PART) this.#renew().catch(() => {});
  }

  #renew(): Promise<void> {
    return (this.#renewing ??= this.#runRenewal().finally(() => (this.#renewing = null)));
  }

  async #runRenewal(): Promise<void> {
    const began = this.#dependencies.clock();
    await this.#dependencies.renew();
    this.#renewedAt = began;
  }
}
