import type { Conclusion, Report } from '../../../src/testing/report.ts';

/** All that is known about a run of `quorate test`. */
export interface RunReport extends Report {
  /** The name under which its history is kept. */
  readonly suite: string;
  readonly branch: string;
  readonly command: readonly string[];
  readonly framework: string;
  /** RFC 3339. */
  readonly startedAt: string;
  /** With uploading, preparing and listing. */
  readonly totalMs: number;
  /** For the measured durations of all tests on the workers that were there at the same time. */
  readonly lowerBoundMs: number;
  /** `incomplete`: tests could not run because of the cluster. */
  readonly result: Conclusion | 'interrupted';
}
