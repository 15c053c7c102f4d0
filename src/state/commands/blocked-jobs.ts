import { isAnyJobId, isCount, isPositive, isString, listOf, shape } from '../../base/checks.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import type { LiveJob, QueuedJob } from '../../jobs/job.ts';
import { attemptOf, claimRoom, expireJob, preemptJob, releaseJob } from '../../jobs/lifecycle.ts';
import { outranks } from '../../jobs/plan.ts';
import { add, fits } from '../../resources/resources.ts';
import { isPlacement } from '../admission/field-checks.ts';
import { roomFor } from '../placement/claims.ts';
import { hasDevicesBeside } from '../placement/held-devices.ts';
import { permitsWithLoans } from '../placement/lending.ts';
import { acceptingAllocation, checkQueue } from '../placement/placement.ts';
import { ancestorsOf, comingFree, isEndingSoon, MAX_VICTIMS, sparedBecause } from '../placement/victims.ts';
import { type ChangeSet, type CommandResult, DONE } from '../tables/change-set.ts';
import { type Allocation, type ClusterState, isLive } from '../tables/state.ts';
import { findJob, isJob, putStep } from './attempts.ts';
import { type CommandOf, defineLogCommand } from './definition.ts';

/** This file has the commands with which the leader handles jobs that cannot start because of other jobs. */

/**
 * Stops attempts at one runner to make room there for a queued job, whose next attempt is `attempt`. Either all of
 * them are stopped or none.
 */
export const preempt = defineLogCommand({
  kind: 'preempt',
  fields: {
    job: isAnyJobId,
    attempt: isPositive,
    placement: isPlacement,
    victims: listOf(MAX_VICTIMS, shape({ job: isAnyJobId, attempt: isPositive })),
  },
  scope: null,
  system: 'may',
  /**
   * Asks the runner to stop the victims, and gives the job a claim on their room. All conditions are checked again,
   * because the victims were chosen from an older state: none may be stopped in vain.
   */
  apply(changes, command): CommandResult {
    const { state, now } = changes;
    const job = state.jobs.get(command.job);
    if (job?.state !== 'queued') return refuse('wrongState', 'the job is not queued');
    if (command.attempt !== attemptOf(job)) {
      return refuse('staleAttempt', `attempt ${attemptOf(job)} is next, not ${command.attempt}`);
    }
    if (job.claim !== undefined) return refuse('wrongState', 'attempts are already being preempted for the job');
    const allocation = acceptingAllocation(state, job.plan, command.placement);
    if (isRefusal(allocation)) return allocation;
    const victims = findVictims(state, command, job);
    if (isRefusal(victims)) return victims;
    const refusal = checkQueue(state, job.plan) ?? checkNeed(changes, job, allocation, victims);
    if (refusal !== null) return refusal;
    for (const victim of victims) changes.putJob(victim, preemptJob(victim, job, now));
    changes.putJob(job, claimRoom(job, command.placement, now));
    return DONE;
  },
});
type PreemptCommand = CommandOf<typeof preempt>;

function findVictims(state: ClusterState, { placement, victims }: PreemptCommand, job: QueuedJob): LiveJob[] | Refusal {
  const ancestors = ancestorsOf(state, job);
  const found = new Set<LiveJob>();
  for (const { job: id, attempt } of victims) {
    const victim = state.jobs.get(id);
    if (victim === undefined || !isLive(victim) || victim.current.attempt !== attempt) {
      return refuse('conflict', `attempt ${attempt} of the job ${id} has ended`);
    }
    if (victim.current.runner !== placement.runner) return refuse('conflict', `the job ${id} runs elsewhere`);
    if (ancestors.has(id)) return refuse('conflict', `the job ${id} is one of its ancestors`);
    if (!outranks(job.plan, victim.plan)) return refuse('conflict', `the job ${id} does not have a lower priority`);
    const spared = sparedBecause(state, victim);
    if (spared !== null) return refuse('conflict', `the job ${id} cannot be preempted (${spared})`);
    found.add(victim);
  }
  return [...found];
}

/** Refuses a preemption unless the job needs the victims' resources, and these are enough for it. */
function checkNeed(
  { state, now }: ChangeSet,
  job: QueuedJob,
  allocation: Allocation,
  victims: readonly LiveJob[],
): Refusal | null {
  const { demand } = job.plan;
  const held = [...allocation.jobs]
    .map((id) => state.jobs.get(id))
    .filter((held) => held !== undefined && isLive(held));
  let room = add(roomFor(job, allocation), comingFree(state, held, now.at));
  const staying = held.filter((other) => !isEndingSoon(state, other, now.at));
  if (fits(demand, room) && hasDevicesBeside(allocation, staying, job.plan))
    return refuse('conflict', 'the job fits without preemption, now or when attempts have stopped');
  for (const { plan } of victims) room = add(room, plan.demand);
  const spared = staying.filter((other) => !victims.includes(other));
  const isEnough = fits(demand, room) && hasDevicesBeside(allocation, spared, job.plan);
  return isEnough ? null : refuse('conflict', 'preempting these attempts would not free enough resources');
}

/**
 * Queues a nested job whose group has reached `maxRunning` only because it counts lenders. The leader proposes this.
 */
export const lendPermit = defineLogCommand({
  kind: 'lendPermit',
  fields: { job: isAnyJobId },
  feature: 'lending',
  scope: null,
  system: 'may',
  apply(changes, { job: id }) {
    const job = findJob(changes, id);
    if (!isJob(job)) return job;
    if (job.state !== 'waiting' || permitsWithLoans(changes.state, job) <= 0)
      return refuse('conflict', 'the job does not wait for a permit that is lent');
    return putStep(changes, job, releaseJob(job, changes.now));
  },
});

/** Ends a nested job that cannot start while the jobs that wait for it exist. The leader proposes this. */
export const endDeadlock = defineLogCommand({
  kind: 'endDeadlock',
  fields: {
    job: isAnyJobId,
    /** The `index` of the job's record as the leader saw it. */
    index: isCount,
    reason: isString,
  },
  feature: 'lending',
  scope: null,
  system: 'may',
  apply(changes, { job: id, index, reason }) {
    const job = findJob(changes, id);
    if (!isJob(job)) return job;
    if (isLive(job) || job.index !== index) return refuse('conflict', 'the job has changed in the meantime');
    return putStep(changes, job, expireJob(job, changes.now, reason));
  },
});
