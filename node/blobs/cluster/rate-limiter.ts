/** Limits the average rate in bytes per second. A large request is let through at once and delays the ones after it. */
export class RateLimiter {
  readonly #bytesPerSecond: number;
  readonly #clock: () => number;
  readonly #sleep: (ms: number) => Promise<unknown>;
  #freeAt = 0;

  /** @param clock a monotonic clock in milliseconds */
  constructor(bytesPerSecond: number, clock: () => number, sleep: (ms: number) => Promise<unknown>) {
    this.#bytesPerSecond = bytesPerSecond;
    this.#clock = clock;
    this.#sleep = sleep;
  }

  /** Resolves when this many bytes may be sent. */
  async take(bytes: number): Promise<void> {
    const now = this.#clock();
    const at = Math.max(now, this.#freeAt);
    this.#freeAt = at + (bytes / this.#bytesPerSecond) * 1000;
    if (at > now) await this.#sleep(at - now);
  }
}
