import type { JobId, NodeId } from '../../base/ids.ts';
import type { Placement, QueuedJob } from '../../jobs/job.ts';
import { isAt } from '../../jobs/lifecycle.ts';
import type { JobPlan } from '../../jobs/plan.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import { add, fits } from '../../resources/resources.ts';
import { roomFor } from './claims.ts';
import { hasFreeDevices, NO_FREE_DEVICES } from './held-devices.ts';
import type { QueueOfLanes } from '../../queue/queue-order.ts';
import { accepts, hasRoom, attemptLimit } from '../../matching/feasibility.ts';
import { meetsPrecautions } from '../../matching/precaution.ts';
import { hasTimeFor } from '../../matching/worker.ts';
import { isFull, limitInTheWay } from '../../queue/use.ts';
import { projectLimitInTheWay, countingOf } from './project-limits.ts';
import { type Allocation, type ClusterState, isLive, queueSettingsOf } from '../tables/state.ts';

/**
 * Up to these numbers of lanes, and of classes in each lane, a submission checks whether limits of projects block
 * all queued jobs. With more, it assumes that they do not. Checking only a part would not be deterministic, because
 * replicas know the queues in different orders.
 */
const FEW_LANES = 64;
const FEW_CLASSES = 4;

/**
 * Returns why a job may not be assigned to a runner now, or null if it may. The node that chose the runner saw an older
 * state.
 */
export function checkPlacement(state: ClusterState, job: QueuedJob, placement: Placement): Refusal | null {
  const { plan } = job;
  const allocation = acceptingAllocation(state, plan, placement);
  if (isRefusal(allocation)) return allocation;
  const offer = { free: roomFor(job, allocation), attempts: allocation.jobs.size };
  if (!hasRoom(offer, plan)) return refuse('conflict', 'the runner does not have enough free resources');
  if (offer.attempts >= attemptLimit(allocation.record))
    return refuse('conflict', 'the runner has reached its limit of jobs');
  return hasFreeDevices(state, allocation, plan) ? checkQueue(state, plan) : NO_FREE_DEVICES;
}

/**
 * Returns why a job may not take over the resources of another job's attempt when that ends, or null if it may. The job
 * must need no more than that attempt has, and be its only successor. From its assignment on it counts for its queue
 * and project, as if it had the resources already. An attempt that is being stopped gets no successor, because its
 * resources may be meant for another job.
 */
export function checkSuccession(
  state: ClusterState,
  plan: JobPlan,
  placement: Placement,
  takesOverFrom: JobId,
): Refusal | null {
  const allocation = acceptingAllocation(state, plan, placement);
  if (isRefusal(allocation)) return allocation;
  const { record, free, jobs } = allocation;
  if (record.hosted !== undefined) return refuse('conflict', 'a hosted runner requests its jobs one at a time');
  const before = state.jobs.get(takesOverFrom);
  if (before === undefined || !isLive(before) || !isAt(before.current, placement))
    return refuse('conflict', 'the attempt that it was to succeed is no longer at the runner');
  if (state.successors.has(takesOverFrom) || before.preempt !== undefined || before.cancel !== null)
    return refuse('conflict', 'the attempt already has a successor');
  const { demand } = before.plan;
  if (!fits(plan.demand, demand) || !hasRoom({ free: add(free, demand), attempts: jobs.size }, plan))
    return refuse('conflict', 'the attempt that it was to succeed has too few resources');
  return hasFreeDevices(state, allocation, plan) ? checkQueue(state, plan) : NO_FREE_DEVICES;
}

/** Returns the allocation of a runner, or why the runner would refuse the job even with enough free resources. */
export function acceptingAllocation(state: ClusterState, plan: JobPlan, placement: Placement): Allocation | Refusal {
  const allocation = currentAllocation(state, placement);
  if (isRefusal(allocation)) return allocation;
  const { record } = allocation;
  if (record.state === 'draining') return refuse('wrongState', 'the runner is draining');
  if (record.paused !== undefined) return refuse('wrongState', `the runner is paused: ${record.paused.reason}`);
  if (record.stopped !== undefined) return refuse('wrongState', 'the runner was stopped');
  if (!accepts(record, plan)) return refuse('conflict', 'the runner does not meet the constraints');
  if (!meetsPrecautions(allocation, plan)) return refuse('conflict', 'a precaution excludes this machine');
  return refuseAtWorker(state, allocation, plan) ?? allocation;
}

/** Refuses a job because of those limits of a worker that neither free resources nor preemption can lift. */
export function refuseAtWorker({ cluster }: ClusterState, { record, jobs }: Allocation, plan: JobPlan): Refusal | null {
  if (record.worker === undefined) return null;
  if (jobs.size >= (record.worker.jobsLeft ?? Infinity)) return refuse('conflict', 'the worker takes no further jobs');
  if (hasTimeFor(record, plan, cluster?.clock ?? 0)) return null;
  return refuse('conflict', 'the worker ends before the timeout of the job');
}

/** Refuses a job whose queue is paused, or that would exceed a limit of its queue or project. */
export function checkQueue(state: ClusterState, plan: JobPlan): Refusal | null {
  const { queue, project, demand } = plan;
  const { state: mode, limits, projectLimits } = queueSettingsOf(state, queue);
  if (mode === 'paused') return refuse('wrongState', `the queue ${queue} is paused`);
  if (limitInTheWay(state.use.useOf(queue), limits, demand, countingOf(state)) !== null) {
    return refuse('conflict', `it would exceed a limit of the queue ${queue}`);
  }
  if (limitInTheWay(state.use.useOfProject(plan), projectLimits, demand, countingOf(state)) !== null) {
    return refuse('conflict', `it would exceed a limit of the project ${project} in the queue ${queue}`);
  }
  const inTheWay = projectLimitInTheWay(state, plan);
  return inTheWay === null ? null : refuse('conflict', `it would exceed a limit of the project ${inTheWay.project}`);
}

/**
 * Returns whether a new job with this plan may skip the queue. It may if every queued job has a lower priority, or is
 * blocked by a pause or a limit.
 */
export function nothingWaitsAhead(state: ClusterState, plan: JobPlan): boolean {
  if (state.queue.highestPriority < plan.priority) return true;
  for (const { name, priorities, lanes } of state.queue.queues.values()) {
    if (priorities.highest < plan.priority) continue;
    const { state: mode, limits } = queueSettingsOf(state, name);
    if (mode === 'open' && !isFull(state.use.useOf(name), limits) && !isBlockedByProjects(state, lanes)) return false;
  }
  return true;
}

/** Returns whether limits of projects keep all these jobs from starting, as far as a quick check can determine. */
function isBlockedByProjects(state: ClusterState, lanes: QueueOfLanes['lanes']): boolean {
  if (state.projects.size === 0 || state.queue.laneCount > FEW_LANES) return false;
  return lanes
    .values()
    .every(
      ({ project, classes }) =>
        classes.size <= FEW_CLASSES &&
        classes.values().every(({ demand }) => projectLimitInTheWay(state, { project, demand }) !== null),
    );
}

/** Returns the allocation of a runner, or a refusal if the runner is unknown, lost or has another incarnation. */
export function currentAllocation(state: ClusterState, { runner, incarnation }: Placement): Allocation | Refusal {
  const allocation = state.allocations.get(runner);
  if (allocation === undefined) return unknownRunner(runner);
  const { record } = allocation;
  if (record.incarnation !== incarnation || record.state === 'lost') return staleRunner(runner);
  return allocation;
}

export function unknownRunner(runner: NodeId): Refusal {
  return refuse('unknownRunner', `no runner has the id ${runner}`);
}

export function staleRunner(runner: NodeId): Refusal {
  return refuse('staleRunner', `the runner ${runner} is lost or has been restarted`);
}
