import type { JobId } from '../../base/ids.ts';
import type { LiveJob, Placement, QueuedJob } from '../../jobs/job.ts';
import { attemptOf, claimRoom, preemptJob } from '../../jobs/lifecycle.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { outranks } from '../../jobs/plan.ts';
import { add, fits } from '../../resources/resources.ts';
import { roomFor } from '../placement/claims.ts';
import { ancestorsOf, comingFree, MAX_VICTIMS, sparedBecause } from '../placement/victims.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { isId, isPositive, listOf, shape } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { isPlacement } from '../checks/field-checks.ts';
import { acceptingAllocation, checkQueue } from '../placement/placement.ts';
import { type Allocation, type ClusterState, isLive } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/**
 * Stops attempts at one runner to make room there for a queued job, whose next attempt is `attempt`. Either all of
 * them are stopped or none.
 */
export interface PreemptCommand {
  readonly kind: 'preempt';
  readonly job: JobId;
  readonly attempt: number;
  readonly placement: Placement;
  readonly victims: readonly { readonly job: JobId; readonly attempt: number }[];
}

export const preempt: CommandDefinition<PreemptCommand> = {
  kind: 'preempt',
  isValid: fieldsOf<PreemptCommand>({
    job: isId,
    attempt: isPositive,
    placement: isPlacement,
    victims: listOf(MAX_VICTIMS, shape({ job: isId, attempt: isPositive })),
  }),
  scope: null,
  system: 'may',
  apply: stopVictims,
};

/**
 * Asks the runner to stop the victims, and gives the job a claim on their room. All conditions are checked again,
 * because the victims were chosen from an older state: none may be stopped in vain.
 */
function stopVictims(changes: ChangeSet, command: PreemptCommand): CommandResult {
  const { state, now } = changes;
  const job = state.jobs.get(command.job);
  if (job?.state !== 'queued') return refuse('wrongState', 'the job is not queued');
  if (command.attempt !== attemptOf(job)) {
    return refuse('staleAttempt', `attempt ${attemptOf(job)} is next, not ${command.attempt}`);
  }
  if (job.claim !== undefined) return refuse('wrongState', 'attempts are already being preempted for the job');
  const allocation = acceptingAllocation(state, job.plan, command.placement);
  if ('code' in allocation) return allocation;
  const victims = findVictims(state, command, job);
  if ('code' in victims) return victims;
  const refusal = checkQueue(state, job.plan) ?? checkNeed(changes, job, allocation, victims);
  if (refusal !== null) return refusal;
  for (const victim of victims) changes.putJob(victim, preemptJob(victim, job, now));
  changes.putJob(job, claimRoom(job, command.placement, now));
  return DONE;
}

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

/** Refuses unless the victims are needed for the room, and are enough for it. */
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
  if (fits(demand, room))
    return refuse('conflict', 'the job fits without preemption, now or when attempts have stopped');
  for (const { plan } of victims) room = add(room, plan.demand);
  return fits(demand, room) ? null : refuse('conflict', 'preempting these attempts would not free enough resources');
}
