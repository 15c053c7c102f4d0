import { compareNames } from '../../../../src/content/cas/directory.ts';
import { durationOf } from '../../../../src/testing/estimates.ts';
import type { BranchHistory, HistorySubject } from './branch-history.ts';
import type { RunSample } from './segment.ts';

/** The statistics of one case over its history. */
export interface CaseSummary {
  readonly name: string;
  readonly runs: number;
  /** The number of runs in which the case both failed and passed. */
  readonly flakyRuns: number;
  readonly attempts: number;
  readonly failures: number;
  readonly medianMs: number;
  readonly p90Ms: number;
  /** The time of the latest run, in RFC 3339 format. */
  readonly lastRunAt: string;
}

/** One attempt of a test in the history. */
export interface PastResult {
  readonly name: string;
  /** The time of the run, in RFC 3339 format. */
  readonly at: string;
  readonly pool: string;
  readonly passed: boolean;
  readonly ms: number;
}

/**
 * The number of recoveries that make a test flaky. A test that recovered only once was probably broken and repaired.
 */
const FLAKY_RECOVERIES = 2;

/** Returns the flaky cases, with the highest share of failed attempts first. */
export function flakyTests(history: BranchHistory): readonly CaseSummary[] {
  return summariesOf(history, isFlaky).toSorted((a, b) => b.failures / b.attempts - a.failures / a.attempts);
}

export function slowestTests(history: BranchHistory): readonly CaseSummary[] {
  return summariesOf(history, () => true).toSorted((a, b) => b.medianMs - a.medianMs);
}

/** Returns the results of the test with this name, or else of all tests whose names contain it, newest first. */
export function resultsOfTest(history: BranchHistory, wanted: string): readonly PastResult[] {
  return findSubjects(history, wanted).flatMap(({ key, name }) =>
    history
      .samples(key)
      .map(({ at, ms, passed, run: { pool } }) => ({ name, at: new Date(at).toISOString(), pool, passed, ms }))
      .toReversed(),
  );
}

/**
 * Returns the subjects with this name, or else those whose names contain it. If any is a case, whole tests are omitted.
 */
function findSubjects(history: BranchHistory, wanted: string): readonly HistorySubject[] {
  const similar = subjectsByName(history).filter(({ name }) => name.includes(wanted));
  const exact = similar.filter(({ name }) => name === wanted);
  const found = exact.length > 0 ? exact : similar;
  return found.some(isCase) ? found.filter(isCase) : found;
}

/** Returns the subjects sorted by name, because the order of the history depends on how its segments were merged. */
function subjectsByName(history: BranchHistory): readonly HistorySubject[] {
  return history.subjects().toSorted((a, b) => compareNames(a.name, b.name) || compareNames(a.key, b.key));
}

function isCase({ suite }: HistorySubject): boolean {
  return suite !== null;
}

function summariesOf(
  history: BranchHistory,
  accepts: (samples: readonly RunSample[]) => boolean,
): readonly CaseSummary[] {
  const cases = subjectsByName(history).filter(isCase);
  return cases.flatMap(({ key, name }) => {
    const samples = history.samples(key);
    return accepts(samples) ? [summarize(name, samples)] : [];
  });
}

function summarize(name: string, samples: readonly RunSample[]): CaseSummary {
  return {
    name,
    runs: new Set(samples.map(({ run }) => run.id)).size,
    flakyRuns: countFlakyRuns(samples),
    attempts: samples.length,
    failures: samples.filter(({ passed }) => !passed).length,
    medianMs: durationOf(samples) ?? 0,
    p90Ms: durationOf(samples, { percentile: 90 }) ?? 0,
    lastRunAt: new Date(samples.at(-1)?.at ?? 0).toISOString(),
  };
}

/**
 * Returns whether a case failed and passed in one run, or has recovered repeatedly in one pool. Without retries, as in
 * most imported results, only the changes between runs reveal a flaky test.
 */
function isFlaky(samples: readonly RunSample[]): boolean {
  const pools = Map.groupBy(samples, ({ run }) => run.pool).values();
  return countFlakyRuns(samples) > 0 || pools.some((own) => countRecoveries(own) >= FLAKY_RECOVERIES);
}

function countFlakyRuns(samples: readonly RunSample[]): number {
  const failed = new Set(samples.filter(({ passed }) => !passed).map(({ run }) => run.id));
  return new Set(samples.filter(({ passed, run }) => passed && failed.has(run.id)).map(({ run }) => run.id)).size;
}

function countRecoveries(samples: readonly RunSample[]): number {
  return samples.filter(({ passed }, at) => !passed && samples[at + 1]?.passed).length;
}
