import type { JobLimits } from '../access/grants.ts';
import { unreachable } from '../base/errors.ts';
import type { Incarnation, JobId, NodeId } from '../base/ids.ts';
import { LIMITS } from '../base/limits.ts';
import { type Refusal, refuse } from '../base/refusal.ts';
import type { Timestamp, Moment } from '../base/time.ts';
import { deploymentOf } from './debug-copy.ts';
import {
  type AttemptEnd,
  type PreemptionClaim,
  CLAIM_MS,
  type EndedAttempt,
  type FinalJob,
  type FinalState,
  type Job,
  type LiveAttempt,
  type LiveJob,
  type LookUpJob,
  NO_PAST,
  type AttemptOutputTree,
  type Placement,
  type QueuedJob,
  type RunnerNames,
  type ScheduleOrigin,
  type Shared,
  type UnfinishedJob,
  type WaitingJob,
} from './job.ts';
import { type PlannedDependency, type JobPlan, ownPriority, withMemory } from './plan.ts';
import { allowsAnotherAttempt, retryDelayMs, type RetryRules } from './retry.ts';
import type { JobReuse } from './reuse.ts';
import type { RefTrust } from './ref-trust.ts';
import type { JobSpec } from './spec.ts';

/**
 * The state machine of a job: pure functions that take a job and an event, and return the new job or a refusal. An
 * event that was applied before returns the same job.
 */

export interface Submission {
  readonly id: JobId;
  readonly spec: JobSpec;
  readonly plan: JobPlan;
  readonly submittedBy: string;
  readonly sequence: number;
  /** The number of its ancestors. */
  readonly depth: number;
  /** The jobs in its `dependsOn` that are not final. */
  readonly missing: readonly JobId[];
  readonly schedule?: ScheduleOrigin;
  readonly shared?: Shared;
  readonly fromOtherProject?: true;
  readonly limits?: JobLimits;
  readonly submitterToken?: NonNullable<Job['submitterToken']>;
  readonly inCi?: true;
  readonly hasProtectedResults?: true;
  readonly belowReusableJob?: true;
  readonly belowProtectedRef?: true;
  readonly deploymentAbove?: string;
  readonly keepsResourceGroup?: true;
  readonly trust?: RefTrust;
  readonly priorityScope?: 'project';
  readonly traceparent?: string;
}

export function submitJob(submission: Submission, now: Moment): QueuedJob | WaitingJob {
  const { missing, ...rest } = submission;
  const base = { ...rest, submittedAt: now.at, past: NO_PAST, revivals: 0, index: now.index };
  return waitForOthers(base, missing, now);
}

/**
 * Records that a job in `dependsOn` is final. The job's `index` changes only when the number of missing jobs reaches a
 * power of two: otherwise a job with many dependencies would be written to disk once for each of them.
 */
export function meetDependency(job: WaitingJob, on: JobId, outcome: FinalState, now: Moment): Job {
  if (job.why !== 'dependencies') return job;
  if (!dependsOnEnd(job, on, outcome)) return finishJobAs(job, 'cancelled', unmetReason(on, outcome), now);
  const missing = job.missing.filter((id) => id !== on);
  if (missing.length === 0) return queueOrWait(baseOf(job, now), now);
  return isRecordedCount(missing.length) ? { ...job, missing, index: now.index } : { ...job, missing };
}

/** Whether a job's `index` changes when this many dependencies are missing: the number is 0 or a power of two. */
export function isRecordedCount(missing: number): boolean {
  return (missing & (missing - 1)) === 0;
}

/** Whether this outcome of the other job satisfies the dependency. */
export function dependsOnEnd({ plan }: WaitingJob, on: JobId, outcome: FinalState): boolean {
  const dependency = plan.dependsOn.find((candidate) => candidate.job === on);
  return dependency !== undefined && isMet(dependency, outcome);
}

export function isMet({ on }: PlannedDependency, outcome: FinalState): boolean {
  switch (on) {
    case 'succeeded':
      return outcome === 'succeeded';
    case 'failed':
      return outcome !== 'succeeded';
    case 'finished':
      return true;
    default:
      return unreachable(on);
  }
}

export function unmetReason(on: JobId, outcome: FinalState): string {
  return `the job ${on}, which it depends on, ended as ${outcome}`;
}

/** Makes a job wait because of the limit of its resource group or group. */
export function waitForTurn(job: QueuedJob, why: 'resourceGroup' | 'group', now: Moment): WaitingJob {
  return { ...baseOf(job, now), state: 'waiting', why };
}

/** Whether a job that is about to be queued has to be looked up first. A job that a user retries needs a new key. */
export function needsLookUp({ spec, reuse }: QueuedJob): boolean {
  return spec.reuse !== undefined && reuse === undefined;
}

export function waitForLookUp(job: QueuedJob, now: Moment): LookUpJob {
  return { ...baseOf(job, now), state: 'waiting', why: 'reuse' };
}

/** Makes a job succeed with a copy of another job's attempt, which took no time and used no resources. */
export function succeedAsReused(job: LookUpJob, source: EndedAttempt, reuse: JobReuse, now: Moment): FinalJob {
  const { devices: _, ...copied } = source;
  const attempt = { ...copied, attempt: 1, assignedAt: now.at, startedAt: now.at, endedAt: now.at, usage: null };
  return finishJobAs({ ...job, past: [attempt], reuse }, 'succeeded', null, now);
}

/** Returns the number of the current attempt, or of the next one. */
export function attemptOf(job: Job): number {
  return job.past.length + 1;
}

interface Assignment {
  readonly placement: Placement;
  /** The job whose resources the attempt takes over when that job ends, or null if it gets resources of its own now. */
  readonly takesOverFrom: JobId | null;
  readonly names?: RunnerNames;
  readonly devices?: LiveAttempt['devices'];
}

export function assignJob(
  job: Job,
  attempt: number,
  { placement, takesOverFrom, names, devices = [] }: Assignment,
  now: Moment,
): LiveJob | Refusal {
  if (job.state === 'assigned' || job.state === 'running') {
    const { current } = job;
    const isSame = current.attempt === attempt && isAt(current, placement);
    return isSame ? job : refuse('wrongState', `the job is ${job.state} already`);
  }
  if (job.state !== 'queued') return refuse('wrongState', `the job is ${job.state}, not queued`);
  if (attempt !== attemptOf(job)) return refuse('staleAttempt', `attempt ${attemptOf(job)} is next, not ${attempt}`);
  const { runner, incarnation } = placement;
  const details = { ...names, ...(devices.length > 0 && { devices }) };
  const place = { attempt, runner, incarnation, assignedAt: now.at, state: 'assigned', ...details } as const;
  const current: LiveAttempt =
    takesOverFrom === null ? place : { ...place, takesOverFrom: { job: takesOverFrom, queuedAt: job.queuedAt } };
  return { ...baseOf(job, now), state: 'assigned', current, cancel: null };
}

/**
 * Lets a successor take over the resources of its predecessor `before`, which has ended. If the predecessor was itself
 * waiting for another attempt, the successor now waits for that attempt instead.
 */
export function takeOverRoom(job: LiveJob, before: LiveAttempt, now: Moment): LiveJob {
  const { takesOverFrom, ...current } = job.current;
  if (takesOverFrom === undefined || before.takesOverFrom === undefined) return { ...job, index: now.index, current };
  const { queuedAt } = takesOverFrom;
  return {
    ...job,
    index: now.index,
    current: { ...current, takesOverFrom: { job: before.takesOverFrom.job, queuedAt } },
  };
}

/**
 * Returns a job to its place in the queue, because its runner has handed it back without starting it.
 * @param index the job's `index` as the caller saw it; refused if the job has changed since
 */
export function handBackJob(job: Job, index: number, now: Moment): Job | Refusal {
  if (job.index !== index) return refuse('conflict', 'the job has changed in the meantime');
  if (job.state !== 'assigned' || job.current.takesOverFrom === undefined)
    return refuse('wrongState', `the job is ${job.state} and does not wait for a predecessor`);
  if (job.cancel !== null) return finishJobAs(job, 'cancelled', `cancelled by ${job.cancel.by}`, now);
  // The time of the log may have been set back since the job was queued, so keep `queuedAt` out of the future.
  const queuedAt = Math.min(job.current.takesOverFrom.queuedAt, now.at);
  return { ...baseOf(job, now), state: 'queued', queuedAt };
}

export interface AttemptReport {
  readonly attempt: number;
  readonly incarnation: Incarnation;
  /** If absent, the incarnation alone identifies the runner. */
  readonly runner?: NodeId | undefined;
}

export interface AttemptStartReport extends AttemptReport {
  /** The start time, by the runner's clock. */
  readonly at: Timestamp;
  readonly via?: NodeId;
  readonly outputs?: AttemptOutputTree;
}

/**
 * Records the start of the current attempt. A hosted runner that continues at another member reports the start again
 * there, and the attempt keeps the time of its first start.
 */
export function startJob(job: Job, report: AttemptStartReport, now: Moment): LiveJob | Refusal {
  if (!isCurrent(job, report)) return staleAttempt(job, report);
  const { at, via = job.current.via, outputs } = report;
  if (job.current.state === 'running' && via === job.current.via && outputs === undefined) return job;
  const startedAt = startedAtOf(job.current) ?? at;
  const current: LiveAttempt = {
    ...job.current,
    state: 'running',
    startedAt,
    ...(via && { via }),
    ...(outputs && { outputs }),
  };
  const { cancel, preempt } = job;
  return { ...baseOf(job, now), state: 'running', current, cancel, ...(preempt === undefined ? {} : { preempt }) };
}

/** Requests that the runner stops the attempt to make room for another job. The preempted job is queued again. */
export function preemptJob(job: LiveJob, by: Pick<QueuedJob, 'id' | 'plan'>, now: Moment): LiveJob {
  return { ...job, index: now.index, preempt: { at: now.at, by: by.id, priority: ownPriority(by.plan) } };
}

/** Reserves resources of this runner for the job while attempts are preempted for it. */
export function claimRoom(job: QueuedJob, { runner, incarnation }: Placement, now: Moment): QueuedJob {
  return { ...job, index: now.index, claim: { at: now.at, runner, incarnation } };
}

/** Extends the claim, because attempts that were preempted for it have not ended yet. */
export function extendClaim(job: QueuedJob, claim: PreemptionClaim, now: Moment): QueuedJob {
  return { ...job, index: now.index, claim: { ...claim, reviewAt: now.at + CLAIM_MS } };
}

/** Removes the claim. The job keeps its place in the queue. */
export function giveUpClaim(job: QueuedJob, now: Moment): QueuedJob {
  return { ...baseOf(job, now), state: 'queued', queuedAt: job.queuedAt };
}

export interface AttemptEndReport extends AttemptReport {
  readonly startedAt: Timestamp | null;
  readonly endedAt: Timestamp;
  readonly end: AttemptEnd & Pick<EndedAttempt, 'nextMemoryBytes'>;
}

/**
 * Records the end of the current attempt. If a cancellation was requested, the job becomes `cancelled` whatever the
 * exit code was. An attempt that ended by itself before it was stopped for another job keeps its own outcome.
 */
export function endJob(job: Job, report: AttemptEndReport, now: Moment, rules: RetryRules): Job | Refusal {
  if (isCurrent(job, report)) {
    const { end, endedAt } = report;
    // A runner reports a start before it knows whether the job's environment could be set up. If the end has a
    // `causedBy`, the earlier report of a start therefore does not count.
    const startedAt = report.startedAt ?? (end.causedBy === undefined ? startedAtOf(job.current) : null);
    const { outputs } = job.current;
    const place = { ...placeOf(job.current), ...(outputs && { outputs }) };
    const ended: EndedAttempt = { ...place, ...end, state: 'ended', startedAt, endedAt };
    const { preempt } = job;
    if (preempt === undefined || end.outcome !== 'cancelled') return settle(job, ended, now, { rules });
    const reason = `it made room for the job ${preempt.by} of priority ${preempt.priority}`;
    return settle(job, { ...ended, outcome: 'preempted', reason }, now, {});
  }
  const past = job.past[report.attempt - 1];
  const isRepeated = past !== undefined && isReportedBy(past, report) && past.endedAt === report.endedAt;
  return isRepeated ? job : staleAttempt(job, report);
}

/** Sets the key and holders of a shared job, or ends the sharing if `shared` is null. */
export function shareJob(job: UnfinishedJob, shared: Shared | null, now: Moment): UnfinishedJob {
  const { shared: _, ...alone } = job;
  return { ...alone, index: now.index, ...(shared === null ? {} : { shared }) };
}

/** Cancels a job that was about to be queued, because its group is cancelled. */
export function cancelBeforeQueueing(job: QueuedJob, by: string, now: Moment): FinalJob {
  return finishJobAs(job, 'cancelled', `cancelled by ${by}`, now);
}

export function cancelJob(job: Job, mode: 'any' | 'queued', by: string, now: Moment): Job | Refusal {
  switch (job.state) {
    case 'waiting':
    case 'queued':
      return finishJobAs(job, 'cancelled', `cancelled by ${by}`, now);
    case 'assigned':
    case 'running':
      if (mode === 'queued')
        return refuse('wrongState', `the job is ${job.state}, and the mode "queued" cancels only jobs that wait`);
      return job.cancel === null ? { ...job, index: now.index, cancel: { at: now.at, by } } : job;
    default:
      return refuse('alreadyFinal', `the job is ${job.state} already`);
  }
}

/** Whether a job has ended because this principal has cancelled it, or its group. */
export function wasCancelledBy(job: Job, by: string): boolean {
  return job.state === 'cancelled' && job.reason === `cancelled by ${by}`;
}

export interface AttemptLoss {
  readonly reason: string;
  /**
   * The number of runners that were lost with earlier attempts of the job and did not return. Null when this runner was
   * removed on purpose, which the job cannot have caused.
   */
  readonly runnersLost: number | null;
  /** Undefined for a removed runner at level 1, which has no value for that case. */
  readonly lostWith: EndedAttempt['lostWith'];
  /** How long the job waits before it is queued again. */
  readonly waitMs: number;
}

/** Records that the runner is lost, and that the outcome of the attempt will never be known. */
export function loseJob(job: LiveJob, { reason, runnersLost, lostWith, waitMs }: AttemptLoss, now: Moment): Job {
  const end: AttemptEnd = { outcome: 'lost', exitCode: null, signal: null, reason, usage: null };
  const times = { startedAt: startedAtOf(job.current), endedAt: now.at };
  const lost = { ...placeOf(job.current), ...end, state: 'ended' as const, ...times };
  const attempt: EndedAttempt = lostWith === undefined ? lost : { ...lost, lostWith };
  if (job.cancel !== null || runnersLost === null || runnersLost + 1 < LIMITS.runnersLost)
    return settle(job, attempt, now, { waitMs });
  const why = `the job was on ${runnersLost + 1} runners that were lost, and may have caused that (runnersLost)`;
  return finishJobAs({ ...job, past: [...job.past, attempt] }, 'lost', why, now);
}

/** Ends a job that has waited for too long. */
export function expireJob(
  job: QueuedJob | WaitingJob,
  now: Moment,
  reason = 'no runner took it within its queueTimeout',
): FinalJob {
  return finishJobAs(job, 'expired', reason, now);
}

/** Queues a job whose reason to wait no longer applies. */
export function releaseJob(job: WaitingJob, now: Moment): QueuedJob {
  return { ...baseOf(job, now), state: 'queued', queuedAt: now.at };
}

/**
 * Gives a final job another attempt because a client asked for it, whatever its retry policy says.
 * @param missing the jobs in its `dependsOn` that are not final; null: it is queued without regard to `dependsOn` and
 *   `notBefore`
 */
export function reviveJob(
  job: FinalJob,
  sequence: number,
  missing: readonly JobId[] | null,
  now: Moment,
): QueuedJob | WaitingJob | Refusal {
  if (job.state === 'succeeded') return refuse('wrongState', 'the job has succeeded, so it cannot be retried');
  if (job.past.length >= LIMITS.attempts)
    return refuse('wrongState', `the job had ${LIMITS.attempts} attempts (attempts)`);
  // Drop `shared`, because another job may have been submitted with the same key since. The key of `reuse` is outdated.
  const { shared: _shared, reuse: _reuse, ...base } = baseOf(job, now);
  const revived = { ...base, sequence, revivals: (job.revivals ?? 0) + 1 };
  return missing === null ? { ...revived, state: 'queued', queuedAt: now.at } : waitForOthers(revived, missing, now);
}

/** Appends an ended attempt to the job, and then finishes the job or lets it try again. */
function settle(
  job: LiveJob,
  attempt: EndedAttempt,
  now: Moment,
  { rules, waitMs }: { readonly rules?: RetryRules; readonly waitMs?: number },
): Job {
  const ended = { ...job, plan: withMemory(job.plan, attempt.nextMemoryBytes), past: [...job.past, attempt] };
  const { outcome, reason, nextMemoryBytes } = attempt;
  if (job.cancel !== null) return finishJobAs(ended, 'cancelled', `cancelled by ${job.cancel.by}`, now);
  if (nextMemoryBytes !== undefined) return requeue(ended, 0, now);
  switch (outcome) {
    case 'succeeded':
    case 'cancelled':
      return finishJobAs(ended, outcome, reason, now);
    case 'preempted':
      return requeue(ended, 0, now);
    case 'failed':
    case 'timedOut':
    case 'lost':
      if (!allowsAnotherAttempt(ended.plan.retry, ended.past, rules)) return finishJobAs(ended, outcome, reason, now);
      return requeue(ended, waitMs ?? retryDelayMs(ended.plan.retry, ended.past, ended.id, rules), now);
    default:
      return unreachable(outcome);
  }
}

/** The pause in which the pipeline of a connected repository can cancel a deployment that a newer one has passed. */
const DEPLOYMENT_PAUSE_MS = 10_000;

function requeue(job: Job, leastMs: number, now: Moment): Job {
  const mayBePassed = job.trust !== undefined && deploymentOf(job.spec) !== undefined && !job.keepsResourceGroup;
  const waitMs = Math.max(leastMs, mayBePassed ? DEPLOYMENT_PAUSE_MS : 0);
  if (waitMs === 0) return { ...baseOf(job, now), state: 'queued', queuedAt: now.at };
  return { ...baseOf(job, now), state: 'waiting', until: now.at + waitMs, why: 'backoff' };
}

function waitForOthers<Base extends { readonly plan: JobPlan }>(base: Base, missing: readonly JobId[], now: Moment) {
  if (missing.length > 0) return { ...base, state: 'waiting', why: 'dependencies', missing } as const;
  return queueOrWait(base, now);
}

function queueOrWait<Base extends { readonly plan: JobPlan }>(base: Base, now: Moment) {
  const { notBefore } = base.plan;
  return notBefore !== null && notBefore > now.at
    ? ({ ...base, state: 'waiting', until: notBefore, why: 'notBefore' } as const)
    : ({ ...base, state: 'queued', queuedAt: now.at } as const);
}

/** Makes the job final. */
export function finishJobAs(job: Job, state: FinalState, reason: string | null, now: Moment): FinalJob {
  return { ...baseOf(job, now), state, finalAt: now.at, reason };
}

/** Returns the fields that a job has in every state, with the current log index. */
function baseOf(job: Job, now: Moment) {
  const { id, spec, plan, submittedBy, submittedAt, sequence, depth = 0, past, revivals = 0 } = job;
  const { schedule, shared, fromOtherProject, limits, submitterToken, inCi, priorityScope, traceparent } = job;
  const base = { id, spec, plan, submittedBy, submittedAt, sequence, depth, past, revivals, index: now.index };
  return {
    ...base,
    ...(schedule && { schedule }),
    ...(shared && { shared }),
    ...(fromOtherProject && { fromOtherProject }),
    ...(limits && { limits }),
    ...(submitterToken && { submitterToken }),
    ...(inCi && { inCi }),
    ...(priorityScope && { priorityScope }),
    ...(traceparent && { traceparent }),
    ...(job.precaution && { precaution: job.precaution }),
    ...(job.reuse && { reuse: job.reuse }),
    ...(job.hasProtectedResults && { hasProtectedResults: job.hasProtectedResults }),
    ...(job.belowReusableJob && { belowReusableJob: job.belowReusableJob }),
    ...(job.belowProtectedRef && { belowProtectedRef: job.belowProtectedRef }),
    ...(job.deploymentAbove !== undefined && { deploymentAbove: job.deploymentAbove }),
    ...(job.keepsResourceGroup && { keepsResourceGroup: job.keepsResourceGroup }),
    ...(job.trust && { trust: job.trust }),
  };
}

function placeOf({ attempt, runner, incarnation, assignedAt, via, runnerName, pool, system, devices }: LiveAttempt) {
  const names = { ...(runnerName && { runnerName }), ...(pool && { pool }), ...(system && { system }) };
  return { attempt, runner, incarnation, assignedAt, ...(via && { via }), ...names, ...(devices && { devices }) };
}

function startedAtOf(current: LiveAttempt): Timestamp | null {
  return current.state === 'running' ? current.startedAt : null;
}

/** Whether the attempt runs on this runner and incarnation. */
export function isAt(attempt: LiveAttempt, placement: Placement): boolean {
  return attempt.runner === placement.runner && attempt.incarnation === placement.incarnation;
}

function isCurrent(job: Job, report: AttemptReport): job is LiveJob {
  if (job.state !== 'assigned' && job.state !== 'running') return false;
  return job.current.attempt === report.attempt && isReportedBy(job.current, report);
}

function isReportedBy(attempt: Placement, { incarnation, runner = attempt.runner }: AttemptReport): boolean {
  return attempt.incarnation === incarnation && attempt.runner === runner;
}

function staleAttempt(job: Job, { attempt }: AttemptReport): Refusal {
  return refuse('staleAttempt', `attempt ${attempt} of this runner is not the current one; the job is ${job.state}`);
}
