import type { WaitNotice } from '../../../../src/api/wording/wait-notices.ts';
import { type BatchReport, type Conclusion, lowerBoundMs, type Report } from '../../../../src/testing/report.ts';
import type { Batch } from '../../../../src/testing/scheduler.ts';
import type { CaseResult, Test, TestResult } from '../../../../src/testing/test.ts';

/** The results of a test run. */
export interface RunReport extends Report {
  /** The name under which the history of the run is kept. */
  readonly suite: string;
  readonly branch: string;
  readonly command: readonly string[];
  readonly framework: string;
  /** The start of the run, in RFC 3339 format. */
  readonly startedAt: string;
  /** The duration of the run, including uploading, preparing and listing. */
  readonly totalMs: number;
  /** The shortest possible time for the measured durations, given the most workers that ran at once. */
  readonly lowerBoundMs: number;
  /** What the user should know about the run, such as how it differs from running the command without Quorate. */
  readonly notices?: readonly string[];
  readonly remarks?: readonly Remark[];
  /** How the run has ended. `incomplete` means that tests could not run because of the cluster. */
  readonly result: Conclusion | 'interrupted';
}

/** What the framework would show besides its results: the output of passed tests, a warning, or a slow test's time. */
export interface Remark {
  readonly kind: 'output' | 'warning' | 'duration';
  /** Where the remark comes from, as the framework names that. */
  readonly sources: readonly string[];
  readonly text: string;
}

/** What a test run reports while it runs. Text in an event may come from the tests, so it needs escaping. */
export type TestRunEvent =
  /** All jobs of the run are in this group. Local runs have none. */
  | { readonly kind: 'groupCreated'; readonly group: string }
  /** The cluster has created the record of the run. */
  | { readonly kind: 'recording'; readonly run: string }
  /** Progress of the upload: first the files that were read, then the blobs that the cluster lacked. */
  | { readonly kind: 'uploading'; readonly phase: 'read' | 'sent'; readonly done: number; readonly total: number }
  /** The script of `--prepare` begins. `job` is null in a local run. */
  | { readonly kind: 'preparing'; readonly job: string | null }
  /** A job of the run does not start. Each reason is reported once. */
  | { readonly kind: 'waiting'; readonly notice: WaitNotice }
  /**
   * Each pool runs all these tests. `workers` is the most that the run uses, in all pools together. A script is listed
   * as one command, and each framework that it starts is listed later.
   */
  | {
      readonly kind: 'listed';
      readonly framework: string;
      readonly tests: readonly Test[];
      readonly pools: readonly string[];
      readonly workers: number;
    }
  /** Masked results by the ids of their tests, as they arrive. They may repeat, and all come before `batchEnded`. */
  | { readonly kind: 'testsEnded'; readonly batch: Batch; readonly results: ReadonlyMap<string, TestResult> }
  /** The next piece of the masked output of a command that is not split. It may end within a line. */
  | { readonly kind: 'output'; readonly batch: Batch; readonly text: string }
  /** `open` is the number of tests that have no verdict yet. */
  | {
      readonly kind: 'batchEnded';
      readonly batch: Batch;
      readonly failures: readonly CaseResult[];
      readonly open: number;
    }
  /** Some tests of a batch have no result, and run again in smaller batches. */
  | { readonly kind: 'batchSplit' }
  /** `machine` is null if the worker never started. */
  | { readonly kind: 'workerLost'; readonly worker: string; readonly machine: string | null; readonly reason: string }
  /** Something that the user should know, such as a difference from running the command without Quorate. */
  | { readonly kind: 'notice'; readonly text: string }
  /** Something that is worth showing only if the run fails, because it may be the cause. */
  | { readonly kind: 'reminder'; readonly text: string }
  /** The run continues without the history. */
  | { readonly kind: 'historyFailed'; readonly operation: 'read' | 'write'; readonly reason: string }
  | CoverageEvent
  /** The last event. The reports are written, but the workers may still be shutting down. */
  | { readonly kind: 'finished'; readonly report: RunReport; readonly page: string };

export type CoverageEvent =
  | {
      readonly kind: 'coverageWritten';
      readonly unit: 'line' | 'statement';
      readonly covered: number;
      readonly total: number;
      readonly files: readonly string[];
    }
  | { readonly kind: 'coverageFailed'; readonly reason: string }
  /** One problem for each file that could not be read. */
  | { readonly kind: 'coverageIncomplete'; readonly problems: readonly string[] };

/** Receives the events of a run. A listener must not throw. */
export type TestRunListener = (event: TestRunEvent) => void;

/**
 * Returns the shortest time in which the tests could have run, which is the highest of the lower bounds of the pools.
 */
export function shortestPossibleMs({ tests, batches }: Report): number {
  const bounds = Array.from(
    Map.groupBy(tests, ({ pool }) => pool),
    ([pool, own]) => {
      const durations = own.flatMap(({ runs }) => runs.map(({ ms }) => ms));
      return lowerBoundMs(durations, mostAtOnce(batches.filter((batch) => batch.pool === pool)));
    },
  );
  return Math.max(0, ...bounds);
}

function mostAtOnce(batches: readonly BatchReport[]): number {
  const changes = batches.flatMap(({ startMs, endMs }) => [
    { at: startMs, by: 1 },
    { at: endMs, by: -1 },
  ]);
  let running = 0;
  return changes
    .sort((a, b) => a.at - b.at || a.by - b.by)
    .reduce((most, { by }) => Math.max(most, (running += by)), 0);
}
