/** Assumed until something is measured. */
const UNKNOWN_TEST_MS = 300;
/** Tests are not free even if their framework reports 0. */
const LEAST_TEST_MS = 0.2;
/** How much the history counts against the measurements of a run. */
const HISTORY_WEIGHT_MS = 2000;
const STARTUP_SAMPLES = 9;

/** Corrects expected durations with those of the current run, whose machines may be faster or slower. */
export class Estimates {
  readonly #known = { expectedMs: HISTORY_WEIGHT_MS, measuredMs: HISTORY_WEIGHT_MS };
  readonly #all: { count: number; totalMs: number };
  readonly #startups: number[];

  /** @param usual the durations of all tests that have a history */
  constructor(usual: readonly number[], startupMs: number) {
    this.#all = { count: usual.length, totalMs: usual.reduce((sum, ms) => sum + ms, 0) };
    this.#startups = [startupMs];
  }

  get startupMs(): number {
    return this.#startups.toSorted((a, b) => a - b)[(this.#startups.length - 1) >> 1] ?? 0;
  }

  /** @param usualMs from the history of the test; null without one */
  expectedMs(usualMs: number | null): number {
    const { count, totalMs } = this.#all;
    if (usualMs === null) return count === 0 ? UNKNOWN_TEST_MS : Math.max(totalMs / count, LEAST_TEST_MS);
    return Math.max((usualMs * this.#known.measuredMs) / this.#known.expectedMs, LEAST_TEST_MS);
  }

  noteTest(usualMs: number | null, measuredMs: number): void {
    this.#all.count += 1;
    this.#all.totalMs += measuredMs;
    if (usualMs === null) return;
    this.#known.expectedMs += usualMs;
    this.#known.measuredMs += measuredMs;
  }

  noteStartup(ms: number): void {
    if (this.#startups.push(Math.max(ms, 0)) > STARTUP_SAMPLES) this.#startups.shift();
  }
}
