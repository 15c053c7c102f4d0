import type { Timestamp } from '../base/time.ts';
import { parseDuration } from '../base/units.ts';
import type { Job } from './job.ts';

export interface JobStoringOutputs extends Pick<Job, 'spec' | 'plan' | 'shared'> {
  /** The attempt that stores them, if it is known. */
  readonly current?: { readonly assignedAt: Timestamp };
}

/**
 * Returns the time until which the blob store should keep outputs that are stored now. The outputs of a shared job get
 * a time in the past, which makes them a part of the build cache. If they got the short retention of build actions
 * instead, they would give way before any artifact.
 * @param now by the clock of a machine. If that is behind, the retention counts from the time of the assignment
 */
export function keepOutputsUntil({ spec, plan, shared, current }: JobStoringOutputs, now: Timestamp): Timestamp {
  if (shared !== undefined) return 0;
  const wantedMs = spec.outputsRetention === undefined ? Infinity : parseDuration(spec.outputsRetention);
  return Math.max(now, current?.assignedAt ?? now) + Math.min(wantedMs, plan.retentionMs);
}
