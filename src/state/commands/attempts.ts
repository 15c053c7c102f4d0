import {
  isAnyJobId,
  isCount,
  isIncarnation,
  isNodeId,
  isPositive,
  isTime,
  optional,
  orNull,
} from '../../base/checks.ts';
import { levelHas } from '../../base/features.ts';
import type { JobId } from '../../base/ids.ts';
import { runnerName } from '../../base/object-names.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import type {
  AttemptEnd,
  Job,
  LiveJob,
  AttemptOutputTree,
  Placement,
  QueuedJob,
  RunnerNames,
  UnfinishedJob,
  Usage,
} from '../../jobs/job.ts';
import { assignJob, endJob, handBackJob, startJob } from '../../jobs/lifecycle.ts';
import { systemAt } from '../../jobs/reusable-job.ts';
import { POOL_LABEL } from '../../matching/worker.ts';
import { isAttemptEnd, isOutputs, isPlacement } from '../admission/field-checks.ts';
import { withNextMemory } from '../jobs/out-of-memory.ts';
import { taintedIfOutdated } from '../jobs/result-keys.ts';
import { accountForChild } from '../jobs/reusable-parents.ts';
import { devicesFor } from '../placement/held-devices.ts';
import { asHost, checkLoan, hostsOf } from '../placement/lending.ts';
import { checkPlacement, checkSuccession, currentAllocation, refuseAtWorker } from '../placement/placement.ts';
import { type ChangeSet, type CommandResult, DONE } from '../tables/change-set.ts';
import { clusterHas, levelOf } from '../tables/cluster-level.ts';
import { type ClusterState, isLive } from '../tables/state.ts';
import { type CommandOf, defineLogCommand } from './definition.ts';

/**
 * An attempt is assigned, starts and ends. Each of these commands finds the job, takes a step of src/jobs/lifecycle.ts,
 * which returns the next record or a refusal, and stores that. `ChangeSet.putJob` does all that follows, such as
 * freeing resources and notifying dependent jobs.
 */

/** The number of characters that are kept of the signal and the reason that a runner reports. */
const MAX_REASON_LENGTH = 1024;

/** Gives a queued job to a runner. Its proposer saw an older state, so the placement is checked again. */
export const assign = defineLogCommand({
  kind: 'assign',
  fields: {
    job: isAnyJobId,
    attempt: isPositive,
    placement: isPlacement,
    /** The job whose attempt on this runner leaves its resources to the new attempt, which has none until then. */
    takesOverFrom: optional(isAnyJobId),
    /**
     * The depth at which the attempt borrows: it may use the processors of lenders with a smaller depth. It cannot be
     * combined with `takesOverFrom`.
     */
    borrowsAt: optional(isPositive),
  },
  featuresOfFields: ({ borrowsAt }) => [borrowsAt !== undefined && 'lending'],
  scope: null,
  system: 'may',
  apply(changes, command) {
    const job = findJob(changes, command.job);
    if (!isJob(job)) return job;
    const { placement, takesOverFrom = null, borrowsAt } = command;
    const names = runnerNamesAt(changes.state, placement, job);
    const devices = devicesFor(changes.state, placement, job);
    const next = assignJob(job, command.attempt, { placement, takesOverFrom, names, devices }, changes.now);
    if (!isJob(next)) return next;
    if (job.state !== 'queued') return answerRepeatedAssignment(changes.state, placement);
    if (borrowsAt !== undefined) return assignOnLoan(changes, job, next, borrowsAt);
    const refusal =
      takesOverFrom === null
        ? checkPlacement(changes.state, job, placement)
        : checkSuccession(changes.state, job.plan, placement, takesOverFrom);
    return refusal ?? putAssigned(changes, job, next);
  },
});
export type AssignCommand = CommandOf<typeof assign>;

/** Reports, for a runner, that the process of an attempt runs. */
export const started = defineLogCommand({
  kind: 'started',
  fields: {
    job: isAnyJobId,
    attempt: isPositive,
    incarnation: isIncarnation,
    /**
     * The reporting runner if it is a worker. A worker chooses its own incarnation, and could use that of another
     * runner.
     */
    runner: optional(isNodeId),
    at: isTime,
    /** The member that keeps the log, if the runner is a hosted one. */
    via: optional(isNodeId),
    /** The outputs that are already stored, if the runner is a hosted one. */
    outputs: optional(isOutputs),
  },
  featuresOfFields: ({ runner, via, outputs }) => [
    runner !== undefined && 'workers',
    (via !== undefined || outputs !== undefined) && 'hostedRunners',
  ],
  scope: null,
  system: 'may',
  apply(changes, command) {
    const job = findJob(changes, command.job);
    return isJob(job) ? putStep(changes, job, startJob(job, command, changes.now)) : job;
  },
});
export type StartedCommand = CommandOf<typeof started>;

/** Reports, for a runner, how an attempt has ended. The job becomes final, or gets another attempt. */
export const ended = defineLogCommand({
  kind: 'ended',
  fields: {
    job: isAnyJobId,
    attempt: isPositive,
    incarnation: isIncarnation,
    /**
     * The reporting runner if it is a worker. A worker chooses its own incarnation, and could use that of another
     * runner.
     */
    runner: optional(isNodeId),
    startedAt: orNull(isTime),
    endedAt: isTime,
    end: isAttemptEnd,
  },
  featuresOfFields: ({ runner }) => [runner !== undefined && 'workers'],
  scope: null,
  system: 'may',
  apply(changes, command): CommandResult {
    const job = findJob(changes, command.job);
    if (!isJob(job)) return job;
    const level = levelOf(changes.state);
    const end = withNextMemory(changes.state, job, toStoredEnd(command.end, level), changes.now.at);
    const report = { ...command, end };
    const rules = levelHas(level, 'retryRules') ? 'current' : 'level1';
    const next = endJob(job, report, changes.now, rules);
    const result = putStep(
      changes,
      job,
      isJob(next) && next !== job ? taintedIfOutdated(changes.state, next, changes.now.at) : next,
    );
    if (result.ok && next !== job) accountForChild(changes, job);
    if (result.ok) pauseIfMachineFailed(changes, job, report);
    return result;
  },
});
export type EndedCommand = CommandOf<typeof ended>;

export function findJob({ state }: ChangeSet, id: JobId): UnfinishedJob | Refusal {
  return state.jobs.get(id) ?? refuse('alreadyFinal', 'the job has already ended, or does not exist');
}

/**
 * Returns the names that a new attempt copies from the record of its runner, because that record is removed with the
 * machine.
 */
export function runnerNamesAt(state: ClusterState, { runner }: Placement, { spec }: Job): RunnerNames {
  const record = state.runners.get(runner);
  if (record === undefined || !clusterHas(state, 'runnerNamesInAttempts')) return {};
  const name = runnerName(record);
  const pool = record.labels[POOL_LABEL];
  const system = spec.reuse === undefined ? null : systemAt(record, spec);
  return { ...(name && { runnerName: name }), ...(pool && { pool }), ...(system && { system }) };
}

/**
 * Stores the result of a step in a job's lifecycle, or returns the step's refusal.
 * @param next what the step returned for `before`
 */
export function putStep(changes: ChangeSet, before: Job, next: Job | Refusal): CommandResult {
  if (!isJob(next)) return next;
  changes.putJob(before, next);
  return DONE;
}

function putAssigned(changes: ChangeSet, before: QueuedJob, assigned: LiveJob): CommandResult {
  changes.putJob(before, assigned);
  accountForChild(changes, assigned);
  return DONE;
}

export function isJob<J extends Job>(job: J | Refusal): job is J {
  return !isRefusal(job);
}

/**
 * Returns the end of an attempt with only the fields that all members know at this level. The result is stored in the
 * job's record, which every member must compute alike.
 */
export function toStoredEnd(end: AttemptEnd, level: number): AttemptEnd {
  const { outcome, exitCode, signal, reason, usage, outputs, silent, logBytes = 0, cut, causedBy } = end;
  const isCounted = levelHas(level, 'storedBytes') && (logBytes > 0 || outputs !== undefined);
  return {
    outcome,
    exitCode,
    signal: signal?.slice(0, MAX_REASON_LENGTH) ?? null,
    reason: reason?.slice(0, MAX_REASON_LENGTH) ?? null,
    usage: usage === null ? null : toStoredUsage(usage, level),
    ...(outputs === undefined ? {} : { outputs: toStoredOutputs(outputs) }),
    ...(silent === undefined ? {} : { silent }),
    ...(isCounted ? { logBytes } : {}),
    ...(cut === undefined ? {} : { cut }),
    ...(causedBy === undefined || !levelHas(level, 'pausedRunners') ? {} : { causedBy }),
  };
}

function toStoredOutputs({ rootDigest, entries, bytes }: AttemptOutputTree): AttemptOutputTree {
  return { rootDigest, entries, bytes };
}

function toStoredUsage(usage: Usage, level: number): Usage {
  const { cpuUserMs, cpuSystemMs, maxRssBytes, memoryPeakBytes, readBytes, writtenBytes } = usage;
  const known = { cpuUserMs, cpuSystemMs, maxRssBytes };
  if (!levelHas(level, 'usageOfAllProcesses')) return known;
  return {
    ...known,
    ...(memoryPeakBytes === undefined ? {} : { memoryPeakBytes }),
    ...(readBytes === undefined ? {} : { readBytes }),
    ...(writtenBytes === undefined ? {} : { writtenBytes }),
  };
}

// Special cases.

/** Assigns a nested job that starts with the processors of the jobs that wait for it. */
function assignOnLoan(changes: ChangeSet, job: QueuedJob, assigned: LiveJob, borrowsAt: number): CommandResult {
  const { state } = changes;
  const { current } = assigned;
  if (current.takesOverFrom !== undefined) return refuse('invalidRequest', 'a successor cannot borrow');
  const found = currentAllocation(state, current);
  if (isRefusal(found)) return found;
  const allocation = hostsOf(state, job.plan).includes(found) ? asHost(found, found.jobs.size) : found;
  const refusal = refuseAtWorker(state, allocation, job.plan) ?? checkLoan(state, job, allocation, borrowsAt);
  if (refusal !== null) return refusal;
  if (allocation !== found) changes.putRunner(allocation.record);
  return putAssigned(changes, job, { ...assigned, current: { ...current, borrowsAt } });
}

/**
 * Answers an assignment that was already applied. It is refused for a hosted runner: two members may choose the same
 * job for two of its requests, and it would run the job for each of them.
 */
function answerRepeatedAssignment(state: ClusterState, { runner }: Placement): CommandResult {
  const wouldRunTwice = clusterHas(state, 'singleDelivery') && state.runners.get(runner)?.hosted !== undefined;
  return wouldRunTwice ? refuse('wrongState', 'the job is assigned already') : DONE;
}

/**
 * Pauses a runner whose machine could not run the attempt. This happens in the entry that ends the attempt, so that no
 * job is placed in between.
 */
function pauseIfMachineFailed(changes: ChangeSet, job: Job, { attempt, end }: EndedCommand): void {
  const hasFailed = end.causedBy === 'machine' && isLive(job) && job.current.attempt === attempt;
  if (!hasFailed) return;
  const { runner, incarnation } = job.current;
  const known = changes.state.runners.get(runner);
  if (known?.incarnation !== incarnation || known.paused !== undefined) return;
  changes.putRunner({ ...known, paused: { since: changes.now.at, reason: end.reason ?? '' } });
}

/**
 * Returns an assigned job to the queue. Its runner proposes this if it has not started the job and will not start it.
 */
export const handBack = defineLogCommand({
  kind: 'handBack',
  fields: {
    job: isAnyJobId,
    /** The `index` of the job's record as the runner saw it. */
    index: isCount,
  },
  scope: null,
  system: 'may',
  apply(changes, { job: id, index }) {
    const job = findJob(changes, id);
    return isJob(job) ? putStep(changes, job, handBackJob(job, index, changes.now)) : job;
  },
});
