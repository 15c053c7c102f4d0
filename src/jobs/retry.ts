import { backoffMs } from '../base/backoff.ts';
import { unreachable } from '../base/errors.ts';
import { hash32, mix32 } from '../base/hash.ts';
import type { JobId } from '../base/ids.ts';
import { LIMITS } from '../base/limits.ts';
import type { EndedAttempt } from './job.ts';
import type { RetryPlan } from './plan.ts';
import { exitCodeOfSignal } from './signal-codes.ts';

/** The part of a backoff that is random. */
const JITTER = 0.5;

/**
 * The pause after the second lost attempt, which doubles after each further one. The first lost attempt is repeated at
 * once, because another machine may succeed.
 */
const LOST_PAUSE_MS = 5_000;
const LOST_PAUSE_MS_MAX = 5 * 60_000;

/**
 * The version of the rules for retries. Under `level1`, an attempt that a signal terminated has no exit code, and there
 * are no pauses after lost attempts. Under `current`, such an attempt has the exit code that shells give it.
 */
export type RetryRules = 'level1' | 'current';

/** Whether the retry policy allows another attempt after the last one. */
export function allowsAnotherAttempt(
  retry: RetryPlan,
  past: readonly EndedAttempt[],
  rules: RetryRules = 'current',
): boolean {
  const last = past.at(-1);
  if (last === undefined) return false;
  switch (last.outcome) {
    case 'lost':
      if (failedToStart(last)) return pausesAfter(count(past, failedToStart)) <= LIMITS.startPausesMs;
      if (runnerLeft(last))
        return (last.startedAt === null || retry.lostMax > 0) && count(past, runnerLeft) <= LIMITS.retryMax;
      return (
        count(past, (attempt) => isLost(attempt) && !failedToStart(attempt) && !runnerLeft(attempt)) <= retry.lostMax
      );
    case 'failed':
    case 'timedOut':
      return (
        retry.on.includes(last.outcome) && allowsExitCode(retry, last, rules) && count(past, isFailed) <= retry.max
      );
    case 'preempted':
      return true;
    case 'succeeded':
    case 'cancelled':
      return false;
    default:
      return unreachable(last.outcome);
  }
}

/**
 * Returns how long to wait before the next attempt. The backoff grows with each attempt that failed, and with each lost
 * attempt whose runner stayed alive. Jitter reduces it by up to half, so that jobs that failed together are not retried
 * together. The jitter is derived from the job and its attempt, so that every replica computes the same delay.
 */
export function retryDelayMs(
  retry: RetryPlan,
  past: readonly EndedAttempt[],
  job: JobId,
  rules: RetryRules = 'current',
): number {
  const last = past.at(-1);
  if (last === undefined || last.lostWith !== undefined || runnerLeft(last) || (isLost(last) && rules === 'level1'))
    return 0;
  const { initialMs, factor, maxMs } = retry.backoff;
  const whole = isLost(last)
    ? lostPauseMs(count(past, (attempt) => isLost(attempt) && attempt.lostWith === undefined && !runnerLeft(attempt)))
    : Math.min(initialMs * factor ** (count(past, isFailed) - 1), maxMs);
  const draw = mix32(hash32(job), last.attempt) / 2 ** 32;
  return Math.round(whole * (1 - JITTER * draw));
}

/** Returns how often the job was preempted. */
export function countPreemptions(past: readonly EndedAttempt[]): number {
  return count(past, ({ outcome }) => outcome === 'preempted');
}

/**
 * Counts the attempts that were lost with a runner that has not returned since. The job may have caused each of these
 * losses.
 */
export function countRunnersLost(
  past: readonly EndedAttempt[],
  hasReturned: (attempt: EndedAttempt) => boolean,
): number {
  return count(past, (attempt) => attempt.lostWith === 'runner' && !hasReturned(attempt));
}

function allowsExitCode(retry: RetryPlan, { outcome, exitCode, signal }: EndedAttempt, rules: RetryRules): boolean {
  if (retry.exitCodes === null || outcome === 'timedOut') return true;
  const code = signal === null || rules === 'level1' ? exitCode : exitCodeOfSignal(signal);
  return code !== null && retry.exitCodes.includes(code);
}

function isLost({ outcome }: EndedAttempt): boolean {
  return outcome === 'lost';
}

/**
 * Whether the attempt could not be started. An attempt that ran counts against `lostMax` instead: running it again
 * costs as much as the first time, and may not be allowed at all.
 */
function failedToStart({ outcome, causedBy, startedAt }: EndedAttempt): boolean {
  return outcome === 'lost' && causedBy !== undefined && causedBy !== 'stoppedRunner' && startedAt === null;
}

/** Whether the attempt ended because its runner left as planned, which does not count as a loss. */
export function runnerLeft({ lostWith, causedBy }: EndedAttempt): boolean {
  return lostWith === 'leavingRunner' || causedBy === 'stoppedRunner';
}

/** Returns the pause after this many lost attempts, before jitter. */
function lostPauseMs(lost: number): number {
  return lost < 2 ? 0 : backoffMs(lost - 2, { minMs: LOST_PAUSE_MS, maxMs: LOST_PAUSE_MS_MAX });
}

/** Estimates how long all pauses take together after this many lost attempts. */
function pausesAfter(lost: number): number {
  let sum = 0;
  for (let n = 1; n <= lost; n += 1) sum += lostPauseMs(n);
  return sum * (1 - JITTER / 2);
}

/** Whether the attempt counts against `max`. One that is retried with more memory does not. */
function isFailed({ outcome, nextMemoryBytes }: EndedAttempt): boolean {
  return (outcome === 'failed' || outcome === 'timedOut') && nextMemoryBytes === undefined;
}

function count(past: readonly EndedAttempt[], counts: (attempt: EndedAttempt) => boolean): number {
  let sum = 0;
  for (const attempt of past) if (counts(attempt)) sum += 1;
  return sum;
}
