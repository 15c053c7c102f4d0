interface Sample {
  readonly atMs: number;
  readonly count: number;
}

/** Computes a rate from a count that is sampled from time to time. */
export class RateWindow {
  readonly #windowMs: number;
  #samples: Sample[] = [];

  /** @param windowMs short enough for the rate to be current, and long enough for it to be steady */
  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /**
   * @param atMs on a monotonic clock
   * @returns the increase per second; null until there are two samples, and after the count has decreased
   */
  add(count: number, atMs: number): number | null {
    if (count < (this.#samples.at(-1)?.count ?? 0)) this.#samples = [];
    this.#samples.push({ atMs, count });
    // The last one at or before the beginning of the window stays, so that it is covered in full.
    while ((this.#samples[1]?.atMs ?? Infinity) <= atMs - this.#windowMs) this.#samples.shift();
    const first = this.#samples[0];
    if (first === undefined || first.atMs >= atMs) return null;
    return ((count - first.count) * 1000) / (atMs - first.atMs);
  }
}
