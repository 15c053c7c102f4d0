import { assert, unreachable } from '../../base/errors.ts';
import { hash32 } from '../../base/hash.ts';
import type { NodeId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import type { Timestamp } from '../../base/time.ts';
import {
  type PreemptionClaim,
  claimReviewAt,
  type Job,
  type LiveJob,
  type QueuedJob,
  type UnfinishedJob,
} from '../../jobs/job.ts';
import { countNeighbour } from '../../matching/precaution.ts';
import { add, subtract } from '../../resources/resources.ts';
import { dueOf, type Schedule } from '../../schedules/schedule.ts';
import type { RunnerRecord } from './records.ts';
import { type Allocation, type ClusterState, isLive } from './state.ts';
import type { Table } from './table.ts';
import type { StateTable } from './tables.ts';

/** This file updates what the state derives from its records, at each change and when a state is loaded. */

/** Returns whether the job has an attempt at a runner, or a claim on room there. */
export function holdsRunner(job: Job): boolean {
  return isLive(job) || (job.state === 'queued' && job.claim !== undefined);
}

/** Notes when the leader's `clock` command has to remove a record. */
export function setExpiry<Value>(
  { due }: ClusterState,
  { name, options }: Table<StateTable, string, Value>,
  key: string,
  value: Value | null,
): void {
  if (options.expiresAt === undefined) return;
  const at = value === null ? null : options.expiresAt(value);
  if (at === null) due.delete(name, key);
  else due.set({ kind: name, key, at });
}

/** Notes when the leader has to plan or fire a schedule. */
export function setScheduleDue({ schedulesDue }: ClusterState, name: string, schedule: Schedule | null): void {
  const at = schedule === null ? null : dueOf(schedule);
  if (at === null) schedulesDue.delete('schedule', name);
  else schedulesDue.set({ kind: 'schedule', key: name, at });
}

/** Adds a runner, or replaces its record and keeps what runs there. */
export function allocate(state: ClusterState, record: RunnerRecord): void {
  const known = state.allocations.get(record.id);
  state.use.changeRunner(known?.record.total ?? null, record.total);
  if (known === undefined) {
    const allocation: Allocation = {
      record,
      tieBreaker: hash32(record.id),
      free: record.total,
      jobs: new Set(),
      ...(record.worker && { neighbours: { projects: new Map(), suspects: 0 } }),
    };
    state.allocations.set(record.id, allocation);
    if (record.hosted === undefined) state.runnerIndex.add(allocation);
    return;
  }
  if (known.record.total !== record.total)
    known.free = subtract(record.total, subtract(known.record.total, known.free));
  const before = known.record;
  known.record = record;
  state.runnerIndex.replace(known, before);
}

/** Removes a runner, at which nothing may run. */
export function deallocate(state: ClusterState, id: NodeId): void {
  const allocation = state.allocations.get(id);
  assert(allocation === undefined || allocation.jobs.size === 0, 'a runner that is removed holds nothing');
  state.allocations.delete(id);
  if (allocation === undefined) return;
  state.use.changeRunner(allocation.record.total, null);
  state.runnerIndex.remove(allocation);
}

/**
 * Returns when a queued job drops its precaution or, if it has none, when it expires. A precaution lasts for
 * `precautionMs`, but at most for half of the `queueTimeout`.
 */
export function waitEndsAt({ queuedAt, plan }: QueuedJob): Timestamp {
  const timeoutMs = plan.queueTimeoutMs ?? Infinity;
  return queuedAt + (plan.precaution ? Math.min(LIMITS.precautionMs, Math.floor(timeoutMs / 2)) : timeoutMs);
}

/** Adds an unfinished job to everything that is derived from jobs. */
export function enterJob(state: ClusterState, job: UnfinishedJob): void {
  state.counts[job.state] += 1;
  state.relations.enter(job);
  state.nested.enter(job);
  if (job.shared !== undefined) state.shared.set(job.shared.key, job.id);
  switch (job.state) {
    case 'waiting':
      state.projectUse.enqueue(job.plan);
      if ('until' in job) state.due.set({ kind: 'job', key: job.id, at: job.until });
      break;
    case 'queued':
      state.projectUse.enqueue(job.plan);
      state.use.open(job.plan);
      state.queue.add(job);
      state.turns.change(job.plan);
      if (waitEndsAt(job) < Infinity) state.due.set({ kind: 'job', key: job.id, at: waitEndsAt(job) });
      if (job.claim !== undefined) enterClaim(state, job, job.claim);
      break;
    case 'assigned':
    case 'running':
      reserve(state, job);
      break;
    default:
      unreachable(job);
  }
}

/** Removes a job from everything that is derived from jobs. This is the reverse of `enterJob`. */
export function leaveJob(state: ClusterState, job: UnfinishedJob): void {
  assert(state.counts[job.state] > 0, 'a job that leaves a state was counted in it');
  state.counts[job.state] -= 1;
  state.relations.leave(job);
  state.nested.leave(job);
  if (job.shared !== undefined) state.shared.delete(job.shared.key);
  switch (job.state) {
    case 'waiting':
      state.projectUse.dequeue(job.plan);
      if ('until' in job) state.due.delete('job', job.id);
      break;
    case 'queued':
      state.projectUse.dequeue(job.plan);
      state.use.close(job.plan);
      state.queue.remove(job);
      state.turns.change(job.plan);
      if (waitEndsAt(job) < Infinity) state.due.delete('job', job.id);
      if (job.claim !== undefined) leaveClaim(state, job, job.claim);
      break;
    case 'assigned':
    case 'running':
      release(state, job);
      break;
    default:
      unreachable(job);
  }
}

function enterClaim(state: ClusterState, job: QueuedJob, claim: PreemptionClaim): void {
  const allocation = allocationOf(state, claim.runner);
  allocation.claims ??= new Map();
  allocation.claims.set(job.id, job);
  state.runnerIndex.change(allocation);
  state.due.set({ kind: 'claim', key: job.id, at: claimReviewAt(claim) });
}

function leaveClaim(state: ClusterState, job: QueuedJob, { runner }: PreemptionClaim): void {
  const allocation = allocationOf(state, runner);
  const wasClaimed = allocation.claims?.delete(job.id) === true;
  assert(wasClaimed, 'a claim that ends was known at its runner');
  if (allocation.claims?.size === 0) delete allocation.claims;
  state.runnerIndex.change(allocation);
  state.due.delete('claim', job.id);
}

function reserve(state: ClusterState, job: LiveJob): void {
  const allocation = allocationOf(state, job.current.runner);
  assert(!allocation.jobs.has(job.id), 'an attempt is counted at its runner only once');
  const { takesOverFrom } = job.current;
  if (takesOverFrom === undefined) allocation.free = subtract(allocation.free, job.plan.demand);
  else state.successors.set(takesOverFrom.job, job.id);
  allocation.jobs.add(job.id);
  if (allocation.neighbours !== undefined) countNeighbour(allocation.neighbours, job.plan, 1);
  if (job.current.borrowsAt !== undefined) allocation.borrowers = (allocation.borrowers ?? 0) + 1;
  state.runnerIndex.change(allocation);
  if (job.cancel !== null || job.preempt !== undefined) state.stopping.set(job.id, allocation);
  state.use.open(job.plan);
  state.use.addAttempt(job.plan);
  state.projectUse.addAttempt(job.plan);
  state.turns.change(job.plan);
}

function release(state: ClusterState, job: LiveJob): void {
  const allocation = allocationOf(state, job.current.runner);
  assert(allocation.jobs.has(job.id), 'an attempt that leaves a runner was counted there');
  const { takesOverFrom } = job.current;
  if (takesOverFrom === undefined) allocation.free = add(allocation.free, job.plan.demand);
  else state.successors.delete(takesOverFrom.job);
  allocation.jobs.delete(job.id);
  if (allocation.neighbours !== undefined) countNeighbour(allocation.neighbours, job.plan, -1);
  if (job.current.borrowsAt !== undefined) allocation.borrowers = (allocation.borrowers ?? 0) - 1;
  state.runnerIndex.change(allocation);
  if (job.cancel !== null || job.preempt !== undefined) state.stopping.delete(job.id);
  if (state.allocationList.length > 1) state.warmRunners.note(job);
  state.use.removeAttempt(job.plan);
  state.projectUse.removeAttempt(job.plan);
  state.use.close(job.plan);
  state.turns.change(job.plan);
}

function allocationOf(state: ClusterState, runner: NodeId): Allocation {
  const allocation = state.allocations.get(runner);
  assert(allocation !== undefined, 'a live attempt, and a claim, is on a known runner');
  return allocation;
}
