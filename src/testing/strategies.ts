import { hash32, mix32 } from '../base/hash.ts';
import { adaptive, type Batching } from './batching.ts';
import { type DurationEstimate, durationOf, type Period, successRateOf } from './estimates.ts';
import type { Sample, Test } from './test.ts';

/**
 * Returns the rank of a test. Tests with a lower rank start first, and those of equal rank in the order of the list.
 */
export type Sorting = (test: Test, samples: readonly Sample[]) => number;

/** Returns how many runs of a test are queued from the start. */
export type Repetition = (samples: readonly Sample[]) => number;

export interface Strategies {
  readonly batching: Batching;
  readonly sorting: Sorting;
  /** Whether tests that failed in their last run get the first batches. */
  readonly failedFirst: boolean;
  readonly repetition: Repetition;
  /** The number of further runs that each test gets after failures. */
  readonly retries: number;
  /**
   * The number of retries for all tests of a pool together. Null means as many as there are tests, and at least 100,
   * without a limit while a worker seems broken.
   */
  readonly totalRetries: number | null;
  /** The number of further runs of a test whose worker was lost. They do not count as retries. */
  readonly lostRetries: number;
  /** The number of further runs of a test that hung or had no result, before that counts as a failure. Default: 0. */
  readonly uncompletedRetries?: number;
  /** Whether a case passes if `any` of its runs does, or only if `all` do. */
  readonly passes: 'any' | 'all';
  /** Whether queued runs of a test are dropped once its verdict is certain. */
  readonly dropsUnneeded: boolean;
}

export const DEFAULT_STRATEGIES: Strategies = {
  batching: adaptive(),
  sorting: longestFirst(),
  failedFirst: false,
  repetition: times(1),
  retries: 2,
  totalRetries: null,
  lostRetries: 5,
  passes: 'any',
  dropsUnneeded: true,
};

/** Starts tests in the order of the list. */
export function asListed(): Sorting {
  return () => 0;
}

/** Starts the longest tests first. A test without history comes before all others, because it may be the longest. */
export function longestFirst(estimate: DurationEstimate = {}): Sorting {
  return (_, samples) => -(durationOf(samples, estimate) ?? Number.MAX_SAFE_INTEGER);
}

/** Orders tests by their rate of success. A test without history has the rate 0. */
export function bySuccessRate(order: 'ascending' | 'descending', period: Period = {}): Sorting {
  return (_, samples) => (order === 'ascending' ? 1 : -1) * (successRateOf(samples, period) ?? 0);
}

/** Starts tests in a random order, which is the same for equal seeds. */
export function randomOrder(seed: number): Sorting {
  return ({ id }) => mix32(hash32(id), seed);
}

/** Runs each test this many times. */
export function times(count: number): Repetition {
  return () => count;
}

export interface PreventiveOptions extends Period {
  readonly minSuccessRate: number;
  readonly maxCount: number;
}

/** Queues enough runs of a test for one to pass with the desired probability. A test without history runs once. */
export function preventive({ minSuccessRate, maxCount, ...period }: PreventiveOptions): Repetition {
  return (samples) => {
    const failureRate = 1 - (successRateOf(samples, period) ?? 1);
    let count = 1;
    while (count < maxCount && 1 - failureRate ** count < minSuccessRate - Number.EPSILON) count += 1;
    return count;
  };
}
