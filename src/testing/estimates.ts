import type { Sample, Test } from './test.ts';

/**
 * The minimum guess for the duration of a test, before anything is measured. With too low a guess, the first batches
 * would take all tests.
 */
const UNKNOWN_TEST_MS = 300;
/** The minimum expected duration of a test. Tests are not free even if their framework reports 0. */
const MIN_TEST_MS = 0.2;
/** The weight of the history against the measurements of this run, as a duration of tests. */
const HISTORY_WEIGHT_MS = 2000;
/** The number of recent start-up times whose median is the estimate. */
const STARTUP_SAMPLES = 9;
/** A start that takes this long is that of a build tool. It says nothing about the tests, and is costly to repeat. */
export const SLOW_STARTUP_MS = 5000;

export interface Estimated {
  readonly test: Test;
  /** The duration of the test in earlier runs, or null if there were none. */
  readonly usualMs: number | null;
}

interface Sum {
  readonly count: number;
  readonly ms: number;
}

const NONE: Sum = { count: 0, ms: 0 };

/** Selects the samples that count. */
export interface Period {
  /** The time of the oldest sample that counts, in milliseconds since 1970. By default all count. */
  readonly since?: number;
}

export interface DurationEstimate extends Period {
  /** The percentile of the durations, from 0 to 100. Default: the median. */
  readonly percentile?: number;
}

/** Corrects expected durations with those of the current run, whose machines may be faster or slower. */
export class Estimates {
  readonly #known = { expectedMs: HISTORY_WEIGHT_MS, measuredMs: HISTORY_WEIGHT_MS };
  readonly #groups = new Map<string, Sum>();
  readonly #startups: number[];
  readonly #guessMs: number;
  #all = NONE;

  constructor(tests: readonly Estimated[], startupMs: number) {
    this.#startups = [startupMs];
    this.#guessMs = Math.max(startupMs > SLOW_STARTUP_MS ? 0 : startupMs, UNKNOWN_TEST_MS);
    for (const { test, usualMs } of tests) if (usualMs !== null) this.#add(test, usualMs);
  }

  get startupMs(): number {
    return this.#startups.toSorted((a, b) => a - b)[this.#startups.length >> 1] ?? 0;
  }

  /**
   * Returns the expected duration of a test. A new test is assumed to be like the others of its group, or like all
   * others.
   */
  expectedMs({ test, usualMs }: Estimated): number {
    if (usualMs !== null) return Math.max((usualMs * this.#known.measuredMs) / this.#known.expectedMs, MIN_TEST_MS);
    // Quick batches end first, and the tests of a group are alike, so early measurements are biased. The initial guess
    // therefore counts as much as a whole group.
    const groups = this.#groups.size;
    const meanMs = ((groups * this.#all.ms) / Math.max(this.#all.count, 1) + this.#guessMs) / (groups + 1);
    const { count, ms } = this.#groups.get(test.group) ?? NONE;
    return Math.max((ms + meanMs) / (count + 1), MIN_TEST_MS);
  }

  recordTest({ test, usualMs }: Estimated, measuredMs: number): void {
    this.#add(test, measuredMs);
    if (usualMs === null) return;
    this.#known.expectedMs += usualMs;
    this.#known.measuredMs += measuredMs;
  }

  recordStartup(ms: number): void {
    this.#startups.push(Math.max(ms, 0));
    if (this.#startups.length > STARTUP_SAMPLES) this.#startups.shift();
  }

  #add({ group }: Test, measuredMs: number): void {
    const plus = ({ count, ms }: Sum = NONE): Sum => ({ count: count + 1, ms: ms + measuredMs });
    this.#all = plus(this.#all);
    this.#groups.set(group, plus(this.#groups.get(group)));
  }
}

/**
 * Returns the usual duration of a test, or null if it has no samples. Failed samples count only if none has passed,
 * because failures end early or by a timeout.
 */
export function durationOf(
  samples: readonly Sample[],
  { percentile = 50, since = 0 }: DurationEstimate = {},
): number | null {
  const recent = samples.filter(({ at }) => at >= since);
  const passed = recent.filter((sample) => sample.passed);
  const sorted = (passed.length > 0 ? passed : recent).map(({ ms }) => ms).toSorted((a, b) => a - b);
  return sorted[Math.max(Math.ceil((percentile / 100) * sorted.length) - 1, 0)] ?? null;
}

/** Returns the fraction of the samples that have passed, from 0 to 1, or null if there are none. */
export function successRateOf(samples: readonly Sample[], { since = 0 }: Period = {}): number | null {
  const recent = samples.filter(({ at }) => at >= since);
  return recent.length === 0 ? null : recent.filter(({ passed }) => passed).length / recent.length;
}
