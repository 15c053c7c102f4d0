import { assert } from '../../base/errors.ts';
import type { JobId, NodeId } from '../../base/ids.ts';
import type { Timestamp } from '../../base/time.ts';
import { isFinal, type LiveJob } from '../../jobs/job.ts';
import { loseJob } from '../../jobs/lifecycle.ts';
import { countRunnersLost } from '../../jobs/retry.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { type ClusterState, isLive } from '../tables/state.ts';
import { storedText } from './stored-text.ts';

/** The number of attempts that one command ends as lost, so that no entry takes long. Later entries end the rest. */
export const LOST_PER_COMMAND = 1000;

/** The number of jobs that are queued again at once when their attempts were lost together. */
export const LOST_AT_ONCE = 500;
/**
 * The rate at which the other jobs follow, so that their starts do not slow down what runs on the remaining machines.
 */
export const LOST_PER_SECOND = 500;
const INTERVAL_MS = 1000 / LOST_PER_SECOND;

/**
 * When the jobs of a removed runner are queued again. `afterLease` is for a runner that may not know yet that its
 * attempts have ended, and may run them as long as its lease lasts.
 */
export type Requeue = 'afterLease' | 'atOnce';

/** Ends the attempts at a lost runner, or at an earlier incarnation of a runner, as lost. */
export function loseAttempts(changes: ChangeSet, runner: NodeId, reason: string): void {
  const stale = staleAttempts(changes.state, runner);
  for (const job of stale.slice(0, LOST_PER_COMMAND)) loseWithRunner(changes, job.id, reason);
  if (stale.length > LOST_PER_COMMAND) changes.putFollowUp({ kind: 'runner', runner, reason, at: changes.now.at });
}

/** Ends all attempts at a runner that is about to be removed. */
export function loseAllAttempts(changes: ChangeSet, runner: NodeId, reason: string, requeue: Requeue): void {
  const leaseMs = requeue === 'afterLease' ? leaseMsOf(changes.state, runner) : 0;
  for (const { id } of attemptsAt(changes.state, runner)) {
    // The job is read again, because losing an attempt changes its successor.
    const job = changes.state.jobs.get(id);
    if (job !== undefined && isLive(job)) lose(changes, job, reason, { runnersLost: null, leaseMs });
  }
}

/** Returns the longest time for which a runner may still run attempts without another renewal. */
function leaseMsOf(state: ClusterState, runner: NodeId): number {
  const record = state.runners.get(runner);
  if (record === undefined || record.state === 'lost' || !clusterHas(state, 'leasesOfRemovedRunners')) return 0;
  return record.hosted?.silenceMs ?? record.lostAfterMs ?? 0;
}

/**
 * Ends all attempts at a hosted runner or worker that leaves as planned, and queues their jobs again at once. On a
 * worker, a job that may run only once is lost instead, because the worker may have started it without reporting that
 * yet.
 */
export function releaseAttempts(changes: ChangeSet, runner: NodeId): void {
  const reason = 'its runner left the cluster';
  const isWorker = changes.state.runners.get(runner)?.worker !== undefined;
  const repeatable = attemptsAt(changes.state, runner).filter(({ plan }) => !isWorker || plan.retry.lostMax > 0);
  release(changes, repeatable, reason);
  if (isWorker) loseAllAttempts(changes, runner, reason, 'atOnce');
}

/**
 * Ends the attempts that a stopped runner did not report, without penalty. Jobs that may run only once are left out,
 * because their attempts may have started without the cluster knowing it.
 */
export function releaseStaleAttempts(changes: ChangeSet, runner: NodeId): void {
  const repeatable = staleAttempts(changes.state, runner).filter(({ plan }) => plan.retry.lostMax > 0);
  release(changes, repeatable.slice(0, LOST_PER_COMMAND), 'its runner was stopped');
}

function release(changes: ChangeSet, jobs: readonly LiveJob[], reason: string): void {
  const loss = { reason, runnersLost: null, lostWith: 'leavingRunner', waitMs: 0 } as const;
  for (const { id } of jobs) {
    // The job is read again, because losing an attempt changes its successor.
    const job = changes.state.jobs.get(id);
    if (job !== undefined && isLive(job)) changes.putJob(job, loseJob(job, loss, changes.now));
  }
}

/**
 * Returns the attempts that are no longer valid at a runner, in the order of job ids, which is the same at every
 * replica.
 */
export function staleAttempts(state: ClusterState, runner: NodeId): readonly LiveJob[] {
  const record = state.runners.get(runner);
  return attemptsAt(state, runner).filter(
    ({ id, current }) =>
      record === undefined ||
      record.state === 'lost' ||
      (record.incarnation !== current.incarnation && record.ended?.includes(id) !== true),
  );
}

/**
 * Ends an attempt as lost, and counts the runners that were lost while they ran the job: a job that breaks its runners
 * is not retried forever.
 */
export function loseWithRunner(changes: ChangeSet, id: JobId, reason: string): void {
  const { jobs, runners } = changes.state;
  const job = jobs.get(id);
  if (job === undefined || !isLive(job)) return;
  const runnersLost = countRunnersLost(
    job.past,
    ({ runner, incarnation }) => runners.get(runner)?.returned?.includes(incarnation) === true,
  );
  lose(changes, job, reason, { runnersLost, leaseMs: 0 });
}

function lose(
  changes: ChangeSet,
  job: LiveJob,
  reason: string,
  { runnersLost, leaseMs }: { readonly runnersLost: number | null; readonly leaseMs: number },
): void {
  const { state, now } = changes;
  const { waitMs, used } = nextAtPace(state.cluster?.lostPace, now.at);
  const withoutRunner = clusterHas(state, 'lostWithRemovedRunner') ? 'removedRunner' : undefined;
  const lostWith = runnersLost === null ? withoutRunner : 'runner';
  const lost = loseJob(job, { reason, runnersLost, lostWith, waitMs: leaseMs + waitMs }, now);
  const next = isFinal(lost) && lost.reason !== null ? { ...lost, reason: storedText(state, lost.reason) } : lost;
  if (state.cluster !== null && !isFinal(next)) state.cluster = { ...state.cluster, lostPace: used };
  if (leaseMs > 0) leasePermits(changes, job, leaseMs);
  changes.putJob(job, next);
}

function attemptsAt({ allocations, jobs }: ClusterState, runner: NodeId): LiveJob[] {
  const ids = [...(allocations.get(runner)?.jobs ?? [])].toSorted();
  return ids.map((id) => {
    const job = jobs.get(id);
    assert(job !== undefined && isLive(job), 'a runner holds only live jobs');
    return job;
  });
}

/**
 * Schedules one more lost attempt with the generic cell rate algorithm.
 * @param used the time up to which the rate is used up so far
 * @returns how long the job has to wait, and the time up to which the rate is used up afterwards
 */
function nextAtPace(used: Timestamp | undefined, at: Timestamp): { waitMs: number; used: Timestamp } {
  const next = Math.max(used ?? 0, at - LOST_AT_ONCE * INTERVAL_MS) + INTERVAL_MS;
  return { waitMs: Math.max(0, next - at), used: next };
}

/**
 * Keeps the permits of an attempt taken for the lease of its runner. Call this before the attempt is lost, which would
 * let the next job in.
 */
function leasePermits(changes: ChangeSet, { id, plan, current }: LiveJob, leaseMs: number): void {
  const { relations, leasedPermits } = changes.state;
  const semaphores = relations.keysOf(plan);
  if (semaphores.length === 0) return;
  const key = `${id} ${current.attempt}`;
  // The id of a purged job can be used again, so permits that are still leased under this key are released first.
  releasePermits(changes, key);
  changes.put(leasedPermits, key, { semaphores, leaseMs, until: changes.now.at + leaseMs });
  relations.countLeased(semaphores, 1);
}

export function releasePermits(changes: ChangeSet, key: string): void {
  const { relations, leasedPermits } = changes.state;
  const permits = leasedPermits.get(key);
  if (permits === undefined) return;
  changes.put(leasedPermits, key, null);
  changes.letThrough(relations.countLeased(permits.semaphores, -1));
}

/** Counts the leases again from now on, after the time of the log was set back. */
export function restartLeases(changes: ChangeSet): void {
  const { leasedPermits } = changes.state;
  for (const [key, permits] of [...leasedPermits].toSorted(([a], [b]) => (a < b ? -1 : 1)))
    changes.put(leasedPermits, key, { ...permits, until: changes.now.at + permits.leaseMs });
}
