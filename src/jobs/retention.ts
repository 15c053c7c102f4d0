import type { Timestamp } from '../base/time.ts';
import type { FinalJob } from './job.ts';

/** When the retention of a final job ends. From then on it may be purged. */
export function keptUntil({ finalAt, plan }: FinalJob): Timestamp {
  return finalAt + plan.retentionMs;
}
