import { LIMITS } from '../base/limits.ts';
import type { Moment, Timestamp } from '../base/time.ts';
import { type EndedAttempt, isFinal, type Job } from './job.ts';
import { finishJobAs } from './lifecycle.ts';
import type { Precaution } from './plan.ts';
import { runnerLeft } from './retry.ts';

/** What becomes of a job whose attempt has ended together with its machine. */

/** The maximum number of jobs that record why one machine has ended, so that no log entry takes long to apply. */
export const INTERRUPTED_PER_MACHINE = 256;

/** A worker whose registration was slow may stop this much earlier than the end time that the cluster knows. */
const DEADLINE_TOLERANCE_MS = 5_000;
/** Separates the reason of an attempt from what its pool says about its machine. */
const ABOUT_MACHINE = '; the machine ';
const AT_DEADLINE = 'its machine reached the end of its lifetime';

/** Whether the attempt was lost together with its runner, or ended because the runner left as planned. */
export function isInterrupted(attempt: EndedAttempt): boolean {
  return attempt.outcome === 'lost' && (attempt.lostWith !== undefined || runnerLeft(attempt));
}

/**
 * Which planned ends count against a job's limit. With `byCause`, an end counts only if the job may have caused it: a
 * job can cause the eviction of a pool's machine, and can run longer than a worker's lifetime. Other runners are
 * stopped by their operators.
 */
export type PlannedEndRules = 'everywhere' | 'byCause';

/**
 * Ends a job that was interrupted too often, or chooses a precaution for its next attempt.
 * @param job the job after its retry policy was applied
 * @param worker the worker on which the last attempt ran; empty for other runners
 */
export function afterInterruption(
  job: Job,
  worker: { readonly machine?: string; readonly endsAt?: Timestamp },
  now: Moment,
  rules: PlannedEndRules,
): Job {
  const last = job.past.at(-1);
  if (last === undefined || !isInterrupted(last) || job.state === 'cancelled') return job;
  const { machine, endsAt = Infinity } = worker;
  const isDeadline = runnerLeft(last) && now.at >= endsAt - DEADLINE_TOLERANCE_MS;
  const reason = isDeadline ? `${last.reason}: ${AT_DEADLINE}` : last.reason;
  const next = { ...job, past: job.past.with(-1, { ...last, reason }) };
  // The engine reports why the last machine ended only after the job is final, so an earlier, similar end is cited.
  const alike = job.past.filter((one) => runnerLeft(one) === runnerLeft(last) && !one.reason?.includes(AT_DEADLINE));
  const explained = isDeadline ? undefined : alike.findLast((one) => one.reason?.includes(ABOUT_MACHINE));
  const hint = machine === undefined || isDeadline ? '' : `. The pool's manager logs why the machine ${machine} ended`;
  const earlier = explained === undefined ? hint : `. Attempt ${explained.attempt}: ${explained.reason}`;
  if (isFinal(next)) return { ...next, reason: `${isDeadline ? reason : next.reason}${earlier}` };
  // A job cannot cause the removal of its runner, so neither a limit nor a precaution applies.
  if (last.lostWith === 'removedRunner') return next;
  if (rules === 'byCause' && machine === undefined && !isDeadline) return next;
  const limit = limitReached(job);
  if (limit !== null) return finishJobAs(next, 'lost', `${reason}; ${limit}${earlier}`, now);
  if (machine === undefined) return next;
  if (isDeadline) return withPrecaution(next, { kind: 'newMachine' });
  const isSuspect = job.past.filter(isInterrupted).length >= Math.min(LIMITS.suspectAfter, job.plan.retry.lostMax);
  return isSuspect ? withPrecaution(next, { kind: 'apart' }) : next;
}

/**
 * Returns the reason if the job has had too many planned ends, and otherwise null. Attempts that never started have a
 * limit too, because a job can end its machine before it starts, for example with inputs that fill the disk.
 */
function limitReached({ past, plan }: Job): string | null {
  const planned = past.filter(runnerLeft);
  const started = planned.filter(({ startedAt }) => startedAt !== null);
  const reached = (count: number, name: 'plannedEnds' | 'plannedEndsUnstarted'): string | null =>
    count < Math.max(LIMITS[name], plan.retry.lostMax + 1)
      ? null
      : `${count} attempts have ended with their machines (${name})`;
  return reached(started.length, 'plannedEnds') ?? reached(planned.length - started.length, 'plannedEndsUnstarted');
}

/** Sets the precaution in both the job and its plan, or removes it if it is null. */
export function withPrecaution<J extends Job>(job: J, precaution: Precaution | null): J {
  const { precaution: _, ...rest } = job;
  const { precaution: __, ...plan } = job.plan;
  return (precaution === null ? { ...rest, plan } : { ...rest, precaution, plan: { ...plan, precaution } }) as J;
}

/**
 * Adds a pool's message about the end of a machine to the attempt that ended with it, replacing any earlier message.
 */
export function withEndOfMachine(
  job: Job,
  { name, worker, message }: { readonly name: string; readonly worker?: string; readonly message?: string },
  now: Moment,
): Job {
  const attempt = job.past.findLast((one) => one.runner === worker && isInterrupted(one));
  if (attempt === undefined || message === undefined) return job;
  const reason = `${attempt.reason?.split(ABOUT_MACHINE)[0]}${ABOUT_MACHINE}${name}: ${message}`;
  if (reason === attempt.reason) return job;
  return { ...job, index: now.index, past: job.past.with(attempt.attempt - 1, { ...attempt, reason }) };
}
