import type { Moment } from '../base/time.ts';
import { CLAIM_MS, claimReviewAt, type UnfinishedJob, type WaitingJob } from './job.ts';
import { extendClaim } from './lifecycle.ts';
import { retryDelayMs } from './retry.ts';

/**
 * Restarts a job's wait from now if its deadline lies too far in the future, which happens when the time of the log was
 * ahead. Returns null if all deadlines of the job are plausible.
 */
export function restartWait(job: UnfinishedJob, now: Moment): UnfinishedJob | null {
  if (job.state === 'waiting' && job.why === 'backoff') {
    const until = now.at + waitMsOf(job);
    return job.until > until ? { ...job, until, index: now.index } : null;
  }
  if (job.state !== 'queued') return null;
  // `queuedAt` matters even without a `queueTimeout`: the scheduler reserves runners for a large job that has waited
  // long.
  const isQueuedLater = job.queuedAt > now.at;
  const queued = isQueuedLater ? { ...job, queuedAt: now.at, index: now.index } : job;
  if (job.claim !== undefined && claimReviewAt(job.claim) > now.at + CLAIM_MS) {
    return extendClaim(queued, job.claim, now);
  }
  return isQueuedLater ? queued : null;
}

/** Returns how long the job had to wait after its last attempt. */
function waitMsOf({ plan, past, id, until }: Extract<WaitingJob, { why: 'notBefore' | 'backoff' }>): number {
  const last = past.at(-1);
  // The delay after the loss of a runner cannot be recomputed. But both `until` and `endedAt` are then times of the
  // log, so their difference is the delay.
  return last?.lostWith === undefined ? retryDelayMs(plan.retry, past, id) : Math.max(0, until - last.endedAt);
}
