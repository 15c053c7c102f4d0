import type { Sample } from './test.ts';

/** Which samples count. */
export interface Period {
  /** In milliseconds since 1970. Absent: all. */
  readonly since?: number;
}

export interface DurationEstimate extends Period {
  /** From 0 to 100; the median when left out. */
  readonly percentile?: number;
}

/** Failures end early or by a timeout, so they count only for a test that never passed. Null without samples. */
export function durationOf(
  samples: readonly Sample[],
  { percentile = 50, since = 0 }: DurationEstimate = {},
): number | null {
  const recent = samples.filter(({ at }) => at >= since);
  const passed = recent.filter((sample) => sample.passed);
  const sorted = (passed.length > 0 ? passed : recent).map(({ ms }) => ms).toSorted((a, b) => a - b);
  return sorted[Math.max(Math.ceil((percentile / 100) * sorted.length) - 1, 0)] ?? null;
}

/** From 0 to 1. Null without samples. */
export function successRateOf(samples: readonly Sample[], { since = 0 }: Period = {}): number | null {
  const recent = samples.filter(({ at }) => at >= since);
  return recent.length === 0 ? null : recent.filter(({ passed }) => passed).length / recent.length;
}
