import type { Attachment, CaseResult, Test } from './test.ts';

/** The results of a run. Times count milliseconds from its start. */
export interface Report {
  /** Each case once for each pool, in the order of the list of tests. */
  readonly cases: readonly CaseReport[];
  readonly tests: readonly TestReport[];
  readonly batches: readonly BatchReport[];
}

/**
 * `flaky`: it failed and passed, and counts as passed. `quarantined`: it failed without failing the run. `notRun`: the
 * run ended before it had a result.
 */
export type Verdict = 'passed' | 'flaky' | 'failed' | 'quarantined' | 'skipped' | 'notRun';

/** `incomplete`: no test has failed for certain, but runs are missing that could change a verdict. */
export type Conclusion = 'passed' | 'failed' | 'incomplete';

export interface CaseReport {
  /** The id of the case's test, or null if the case stands for an error outside of all tests. */
  readonly test: string | null;
  readonly suite: string;
  /** The name of the case. It is unique within its suite and pool, because repeated names are numbered. */
  readonly name: string;
  /** The name of the pool, which is empty in a run without pools. */
  readonly pool: string;
  readonly file?: string;
  readonly selector?: readonly string[];
  /** The case represents a failed import, hook or process. A run without that failure has no such case. */
  readonly outside?: true;
  readonly verdict: Verdict;
  /** The attempts in the order in which they ended. */
  readonly attempts: readonly Attempt[];
}

export interface Attempt extends Pick<CaseResult, 'status' | 'ms' | 'message' | 'output' | 'attachments'> {
  /** The index in `batches` of the batch that ran the attempt. */
  readonly batch: number;
}

export interface TestReport {
  readonly test: Test;
  readonly pool: string;
  readonly runs: readonly { readonly ms: number; readonly passed: boolean }[];
}

/** How a batch has ended. `stopped` means that the run ended first. */
export type BatchEnd = 'exited' | 'timedOut' | 'lost' | 'stopped';

export interface BatchReport {
  readonly worker: string;
  readonly machine: string;
  readonly pool: string;
  readonly startMs: number;
  readonly endMs: number;
  /** The number of tests that the batch was given. */
  readonly tests: number;
  /** The number of these tests that failed. */
  readonly failed: number;
  readonly end: BatchEnd;
  /** The files that the batch has created or changed, and that no case has claimed. */
  readonly attachments?: readonly Attachment[];
}

/** Returns the number of cases with each verdict. */
export function countVerdicts(cases: readonly Pick<CaseReport, 'verdict'>[]): Readonly<Record<Verdict, number>> {
  const counts = { passed: 0, flaky: 0, failed: 0, quarantined: 0, skipped: 0, notRun: 0 };
  for (const { verdict } of cases) counts[verdict] += 1;
  return counts;
}

/** Returns a lower bound on the time in which any schedule runs tests with these durations on this many workers. */
export function lowerBoundMs(durations: readonly number[], workers: number): number {
  const total = durations.reduce((sum, ms) => sum + ms, 0);
  return durations.reduce((longest, ms) => Math.max(longest, ms), total / Math.max(workers, 1));
}
