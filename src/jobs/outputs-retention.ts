import type { Timestamp } from '../base/time.ts';
import { parseDuration } from '../base/units.ts';
import type { Job } from './job.ts';

/**
 * Returns the time until which the blob store should keep outputs that are stored now. The outputs of a shared job get
 * a time in the past, which makes them a part of the build cache. If they got the short retention of build actions
 * instead, they would give way before any artifact.
 */
export function keepOutputsUntil(
  { spec, plan, shared }: Pick<Job, 'spec' | 'plan' | 'shared'>,
  now: Timestamp,
): Timestamp {
  if (shared !== undefined) return 0;
  const wantedMs = spec.outputsRetention === undefined ? Infinity : parseDuration(spec.outputsRetention);
  return now + Math.min(wantedMs, plan.retentionMs);
}
