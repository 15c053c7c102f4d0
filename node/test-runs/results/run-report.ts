import { type BatchReport, type Conclusion, lowerBoundMs, type Report } from '../../../src/testing/report.ts';

/** The results of a test run. */
export interface RunReport extends Report {
  /** The name under which its history is kept. */
  readonly suite: string;
  readonly branch: string;
  readonly command: readonly string[];
  readonly framework: string;
  /** RFC 3339. */
  readonly startedAt: string;
  /** Includes uploading, preparing and listing. */
  readonly totalMs: number;
  /** The shortest possible time for the measured durations, given the most workers that ran at once. */
  readonly lowerBoundMs: number;
  /** What the user should know about the run, such as differences from the command alone. */
  readonly notices?: readonly string[];
  /** `incomplete`: tests could not run because of the cluster. */
  readonly result: Conclusion | 'interrupted';
}

/** The highest of the lower bounds of the pools. */
export function lowerBoundOf({ tests, batches }: Report): number {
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
