import { durationOf } from '../../../src/testing/statistics.ts';
import type { RunSample } from './segment.ts';

export interface Summary {
  readonly name: string;
  readonly runs: number;
  /** Those in which it both failed and passed. */
  readonly flakyRuns: number;
  readonly attempts: number;
  readonly failures: number;
  readonly medianMs: number;
  readonly p90Ms: number;
  /** RFC 3339. */
  readonly lastRunAt: string;
}

/** A test that recovered only once was probably broken and then repaired. */
const FLAKY_RECOVERIES = 2;

export function summarize(name: string, samples: readonly RunSample[]): Summary {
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

/** Without retries, as in most imported results, only the changes between runs reveal a flaky test. */
export function isFlaky(samples: readonly RunSample[]): boolean {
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
