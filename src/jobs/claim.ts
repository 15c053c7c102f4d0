import type { Timestamp } from '../base/time.ts';
import type { Claim } from './job.ts';

/**
 * How long a claim lasts. After this time it is dropped, unless attempts that were preempted for it are still stopping.
 */
export const CLAIM_MS = 60_000;

/** When to check whether the claim is still needed. */
export function claimReviewAt({ at, reviewAt = at + CLAIM_MS }: Claim): Timestamp {
  return reviewAt;
}
