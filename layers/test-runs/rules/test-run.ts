import type { GroupId, JobId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { type NameReference, TEST_RUN_SPACE } from '../../../src/content/content-name.ts';
import type { Verdict } from '../../../src/testing/report.ts';

/** All verdicts, in the order in which cases are listed. */
export const VERDICTS = ['failed', 'notRun', 'flaky', 'quarantined', 'passed', 'skipped'] as const satisfies Verdict[];

/** How a run can end according to the program that records it. */
export const TEST_RUN_RESULTS = ['passed', 'failed', 'incomplete', 'interrupted'] as const;
export type TestRunResult = (typeof TEST_RUN_RESULTS)[number];

/** The states of a run. It is `lost` if its job ended, or its program fell silent, before a result was recorded. */
export const TEST_RUN_STATES = ['running', ...TEST_RUN_RESULTS, 'lost'] as const;
export type TestRunState = (typeof TEST_RUN_STATES)[number];

/** The record of a test run. Its cases and reports are a tree of blobs: see `results-tree.ts`. */
export interface TestRunRecord extends TestRunOrigin, TestRunProgress {
  readonly id: string;
  /** The principal that created the run. No other principal may add results. */
  readonly owner: string;
  readonly state: TestRunState;
  /** Whether updates are accepted. A run that was cancelled or fell silent stays open for its final update. */
  readonly isOpen: boolean;
  /** The sequence number of the last update, or 0 before the first. */
  readonly sequence: number;
  readonly cancelledBy: string | null;
  readonly createdAt: Timestamp;
  readonly changedAt: Timestamp;
  readonly finishedAt: Timestamp | null;
  /**
   * The expiry of the run's pipeline, before which the run is not removed. Absent if the run has no pipeline, or was
   * created below level 5.
   */
  readonly keptUntil?: Timestamp;
}

/** The fields of a test run that never change. */
export interface TestRunOrigin {
  readonly project: string;
  /** A name that is unique within the project, so that a repeated request creates no second run. */
  readonly key: string;
  readonly suite: string;
  readonly branch: string | null;
  readonly command: string | null;
  readonly framework: string | null;
  /** The attempt that started the run, or whose reports the run shows. */
  readonly job: { readonly id: JobId; readonly attempt: number } | null;
  /** The pipeline of the job, or of a job above it. */
  readonly pipeline: GroupId | null;
  /** How long the run took, if it was recorded after its end. */
  readonly durationMs?: number;
}

/** The fields of a test run that each update replaces. */
export interface TestRunProgress {
  /** The job group of the run's test workers. */
  readonly group: GroupId | null;
  readonly counts: Readonly<Record<Verdict, number>>;
  /** The number of tests that have no verdict yet; null until they are listed. */
  readonly openTests: number | null;
  readonly results: StoredResults | null;
  /** Why the run has no verdict, or why results are missing. */
  readonly problem: string | null;
}

/** The tree with the cases, reports and attachments of a run. */
export interface StoredResults {
  /** The root of the tree, as `sha256:…`. */
  readonly digest: string;
  readonly bytes: number;
  /** The names of the files at the top of its folder `files`. */
  readonly reports: readonly string[];
}

export const NO_PROGRESS: TestRunProgress = {
  group: null,
  counts: { failed: 0, notRun: 0, flaky: 0, quarantined: 0, passed: 0, skipped: 0 },
  openTests: null,
  results: null,
  problem: null,
};

interface Timed {
  readonly attempts: readonly { readonly ms: number }[];
}

/** Returns the content name that protects the results of a run from eviction and charges them to its project. */
export function nameOfResults({ id, project }: Pick<TestRunRecord, 'id' | 'project'>): NameReference {
  return { space: TEST_RUN_SPACE, project, name: id };
}

/** Returns the time at which a running run becomes lost, or at which any other run is removed. */
export function dueTimeOf({ state, changedAt, keptUntil = 0 }: TestRunRecord): Timestamp {
  if (state === 'running') return changedAt + LIMITS.testRunSilenceMs;
  return Math.max(changedAt + LIMITS.testRunTtlMs, keptUntil);
}

/** Returns the run in the state `lost`, or unchanged if it is no longer running. */
export function asLost(run: TestRunRecord, problem: string, at: Timestamp): TestRunRecord {
  return run.state === 'running' ? { ...run, state: 'lost', problem, changedAt: at, finishedAt: at } : run;
}

/** Returns the duration of the longest attempt of a case. */
export function longestAttemptMs({ attempts }: Timed): number {
  return attempts.reduce((longest, { ms }) => Math.max(longest, ms), 0);
}

/** Returns the `limit` cases with the longest attempts, slowest first. */
export function slowestCases<Case extends Timed>(cases: readonly Case[], limit: number): Case[] {
  return cases.toSorted((a, b) => longestAttemptMs(b) - longestAttemptMs(a)).slice(0, limit);
}
