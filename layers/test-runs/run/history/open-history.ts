import type { QuorateClient } from '../../../../src/client/client.ts';
import { isClientError } from '../../../../src/client/http/client-error.ts';
import type { Report } from '../../../../src/testing/report.ts';
import type { CaseResult, History, Sample } from '../../../../src/testing/test.ts';
import type { Baseline } from '../results/lost-tests.ts';
import type { RunReport, TestRunListener } from '../results/run-report.ts';
import { BranchHistory, caseKey, testKey } from './branch-history.ts';
import { defaultBranches, type SuiteIdentity } from './identify-suite.ts';
import { newRunId, type RunKind } from './run-kind.ts';
import { clusterStore, localStore } from './segment-store.ts';
import { buildSegment, type HistoryRun, type RunSample, type HistorySegment } from './segment.ts';
import { StoredHistory } from './stored-history.ts';

type Results = Pick<RunReport, 'startedAt' | 'cases' | 'tests'>;

/** The history of a suite, as one run reads and extends it. */
export interface SuiteHistory {
  /** Returns the samples of a test. If this branch has none, they come from the default or the most recent branch. */
  readonly samplesOf: History;
  /** Returns what a run of this kind is compared with, on this branch or else on the fallback branch. */
  baselineOf(kind: RunKind): Baseline | null;
  /**
   * Adds the results of a run.
   * @param kind absent if later runs must not be compared with this run
   */
  record(report: Results, kind?: RunKind): Promise<void>;
}

export interface HistoryLocation extends SuiteIdentity {
  readonly project?: string | undefined;
}

interface HistoryDependencies {
  /** The cluster that stores the history, or null for the history on this machine. */
  readonly client: QuorateClient | null;
  readonly env: NodeJS.ProcessEnv;
  readonly onEvent: TestRunListener;
}

/**
 * Reads the history of a suite. A run works without it, so failures to read or write it are only reported as events.
 */
export async function openHistory(
  { client, env, onEvent }: HistoryDependencies,
  location: HistoryLocation,
): Promise<SuiteHistory> {
  const stored = locateHistory(env, client, location);
  const report = (operation: 'read' | 'write', error: unknown): void => {
    if (!isClientError(error) && !(error instanceof Error && 'code' in error)) throw error;
    onEvent({ kind: 'historyFailed', operation, reason: error.message });
  };
  const [own, fallback] = await Promise.all([stored.read(), stored.readFallback()]).catch((error: unknown) => {
    report('read', error);
    return [];
  });
  return {
    samplesOf(test) {
      const samples = own?.samplesOf(test) ?? [];
      return samples.length > 0 ? samples : (fallback?.samplesOf(test) ?? []);
    },
    baselineOf(kind) {
      const ofBranch = own?.baselineOf(kind);
      if (ofBranch) return { ...ofBranch, branch: 'own' };
      const ofFallback = fallback?.baselineOf(kind);
      return ofFallback ? { ...ofFallback, branch: 'other' } : null;
    },
    record: (results, kind) =>
      stored
        .append(segmentOfReport(results, kind, own?.runs() ?? []))
        .catch((error: unknown) => report('write', error)),
  };
}

/** Returns the stored history of a branch, in the cluster or else on this machine, without reading it yet. */
export function locateHistory(
  env: NodeJS.ProcessEnv,
  client: QuorateClient | null,
  { suite, branch, project }: HistoryLocation,
): StoredHistory {
  const store = client === null ? localStore(env, suite) : clusterStore(client, suite, project);
  return new StoredHistory(store, { branch, defaults: defaultBranches(env) });
}

/** Returns the attempts of a case as samples. Skipped attempts are left out, because they say nothing about it. */
export function toSamples(
  run: HistoryRun,
  attempts: readonly Pick<CaseResult, 'status' | 'ms'>[],
): readonly RunSample[] {
  const executed = attempts.filter(({ status }) => status !== 'skipped');
  return executed.map(({ status, ms }) => ({ run, at: run.at, ms, passed: status === 'passed' }));
}

/**
 * Returns the results of a test run as a segment. Each pool is stored as a run of its own, because a test that passes
 * in one pool and fails in another is not flaky.
 */
function segmentOfReport(
  { startedAt, cases, tests }: Results,
  kind: RunKind | undefined,
  earlier: readonly HistoryRun[],
): HistorySegment {
  const endedAt = Date.now();
  const segments = Array.from(
    Map.groupBy(tests, ({ pool }) => pool),
    ([pool, own]) => {
      const ownCases = cases.filter((one) => one.pool === pool && one.test !== null);
      const outside = ownCases.filter((one) => one.outside).map(caseKey);
      const run = { id: newRunId(kind, earlier, endedAt), at: Date.parse(startedAt), pool };
      const comparison = kind && { selection: kind.selection, ...(outside.length > 0 && { outside }) };
      return segmentOfRun({ ...run, ...comparison }, { tests: own, cases: ownCases });
    },
  );
  return new BranchHistory(segments).toSegment();
}

/** Returns the segment of one pool. A test whose samples equal those of its case is not stored a second time. */
function segmentOfRun(run: HistoryRun, { cases, tests }: Pick<Report, 'cases' | 'tests'>): HistorySegment {
  const series = new Map(cases.map((one) => [caseKey(one), toSamples(run, one.attempts)]));
  for (const { test, runs } of tests) {
    const { suite, name } = test;
    const samples = runs.map(({ ms, passed }) => ({ run, at: run.at, ms, passed }));
    if (name === null || !areEqual(samples, series.get(caseKey({ suite, name })) ?? []))
      series.set(testKey(test), samples);
  }
  return buildSegment(series);
}

function areEqual(a: readonly Sample[], b: readonly Sample[]): boolean {
  return a.length === b.length && a.every(({ ms, passed }, at) => ms === b[at]?.ms && passed === b[at].passed);
}
