import type { Moment } from '../base/time.ts';
import { CLAIM_MS, claimReviewAt, type UnfinishedJob, type WaitingJob } from './job.ts';
import { extendClaim } from './lifecycle.ts';
import { retryDelayMs } from './retry.ts';

/**
 * While the time of the log was ahead, jobs got deadlines that lie too far in the future. Such a deadline is counted
 * again from now on. Returns null if the deadlines of the job are possible.
 */
export function restartWait(job: UnfinishedJob, now: Moment): UnfinishedJob | null {
  if (job.state === 'waiting' && job.why === 'backoff') {
    const until = now.at + waitMsOf(job);
    return job.until > until ? { ...job, until, index: now.index } : null;
  }
  if (job.state !== 'queued') return null;
  // Also without a `queueTimeout`: the scheduler keeps room for a large job that has been queued for long.
  const isQueuedLater = job.queuedAt > now.at;
  const queued = isQueuedLater ? { ...job, queuedAt: now.at, index: now.index } : job;
  if (job.claim !== undefined && claimReviewAt(job.claim) > now.at + CLAIM_MS) {
    return extendClaim(queued, job.claim, now);
  }
  return isQueuedLater ? queued : null;
}

/** How long the job had to wait after its last attempt. */
function waitMsOf({ plan, past, id, until }: Extract<WaitingJob, { why: 'notBefore' | 'backoff' }>): number {
  const last = past.at(-1);
  // The pace at which the jobs of lost runners are queued again is not known any more. Their end has the time of the log.
  return last?.lostWith === undefined ? retryDelayMs(plan.retry, past, id) : Math.max(0, until - last.endedAt);
}
