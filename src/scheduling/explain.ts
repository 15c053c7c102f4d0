import { unreachable } from '../base/errors.ts';
import type { JobId, NodeId } from '../base/ids.ts';
import { LIMITS } from '../base/limits.ts';
import type { Timestamp } from '../base/time.ts';
import type { EndedAttempt, LiveJob, QueuedJob, WaitingJob } from '../jobs/job.ts';
import { depthOf } from '../jobs/nesting.ts';
import { type JobPlan, mayOutrank, outranks } from '../jobs/plan.ts';
import { countPreemptions } from '../jobs/retry.ts';
import {
  resourceBounds,
  couldRun,
  demandsByResource,
  isOpenTo,
  attemptLimit,
  takesJobs,
} from '../matching/feasibility.ts';
import { meetsConstraint } from '../matching/device-choice.ts';
import { meetsPrecautions } from '../matching/precaution.ts';
import { hasTimeFor, servesProject } from '../matching/worker.ts';
import { pathOfShare, type ShareAccount } from '../queue/share-account.ts';
import { dominantShare, type LimitInTheWay, limitInTheWay, NO_USE } from '../queue/use.ts';
import { formatConstraint } from '../resources/constraint.ts';
import {
  countingOf,
  clusterHasLending,
  projectLimitInTheWay,
  roomFor,
  type PreemptionExemption,
  sparedBecause,
} from '../state/placement/index.ts';
import { type Allocation, type ClusterState, isLive, projectSettingsOf, queueSettingsOf } from '../state/index.ts';
import { Deadlocks } from './deadlocks.ts';
import { explainPools, type PoolExplanation } from './explain-pools.ts';
import { findObstacles, type RunnerObstacle } from './obstacles.ts';
import { isBlockedByParents } from './parents.ts';

/** Why a job is in its current state, as data. */
export type Explanation = StateExplanation & {
  /** Why the job cannot start as long as other jobs wait for their nested jobs. Absent if there is no such deadlock. */
  readonly deadlock?: string;
};

type StateExplanation =
  | {
      readonly state: 'waiting';
      readonly why: 'notBefore' | 'backoff';
      readonly until: Timestamp;
      /** Why the last attempt is repeated, if more is known than its outcome. */
      readonly reason?: string;
    }
  | { readonly state: 'waiting'; readonly why: 'dependencies'; readonly missing: readonly JobId[] }
  | {
      readonly state: 'waiting';
      readonly why: 'resourceGroup' | 'group';
      /**
       * `inside` counts the jobs of the resource group or group that are queued or running, and `ahead` those that wait
       * before the explained job.
       */
      readonly inside: number;
      readonly ahead: number;
    }
  | {
      readonly state: 'queued';
      /**
       * The number of jobs that certainly come first: those with a higher priority, and older ones of the same queue
       * and project.
       */
      readonly ahead: number;
      readonly runners: number;
      /**
       * The number of runners that could run the job if they were idle, including lost and draining ones. With 0, no
       * present runner can ever start it.
       */
      readonly able: number;
      /** The number of runners where the job fits now. */
      readonly fitting: number;
      readonly reasons: readonly Reason[];
      readonly obstacles: readonly RunnerObstacle[];
      /**
       * The numbers of workers that are excluded for reasons specific to workers, if there are any. These are not among
       * `reasons`, because programs of 0.2.0 fail on kinds of reasons that they do not know.
       */
      readonly workers?: { readonly otherProjects: number; readonly endingSoon: number; readonly precaution?: number };
      /** What the pools do for the job. Absent if no pool serves its project. */
      readonly pools?: readonly PoolExplanation[];
      readonly turn: TurnOfJob;
      /**
       * The runner at which attempts were preempted for the job, and how many of them are still stopping. It is null if
       * the job has no such claim.
       */
      readonly claim: { readonly runner: NodeId; readonly since: Timestamp; readonly stopping: number } | null;
      /** Live attempts with a lower priority. */
      readonly lower: LowerPriority;
      readonly preempted: Preempted;
    }
  | {
      readonly state: 'assigned' | 'running';
      readonly runner: NodeId;
      readonly attempt: number;
      /** The number of the job's unfinished nested jobs. Absent if the cluster's level lacks the feature `lending`. */
      readonly lendsTo?: number;
      /** The job for which this attempt is being preempted, or null if it is not being preempted. */
      readonly makesRoomFor: { readonly job: JobId; readonly priority: number; readonly since: Timestamp } | null;
      readonly preempted: Preempted;
    };

/** How often the job was preempted, and the maximum. */
export interface Preempted {
  readonly times: number;
  readonly most: number;
}

type QueuedExplanation = Extract<Explanation, { readonly state: 'queued' }>;

/**
 * The values that decide between jobs of the same priority. The queue with the smallest share for its weight comes
 * first, and within it the top-level project with the smallest share for its weight. A share is the dominant share (see
 * `dominantShare`) of the cluster that live attempts use. Queues without settings count as `default`.
 */
export interface TurnOfJob {
  readonly queue: string;
  readonly weight: number;
  readonly queueShare: number;
  readonly project: string;
  readonly projectWeight: number;
  readonly projectShare: number;
}

/**
 * A reason why a job does not start, with the number of `runners` that it excludes. A runner may be counted for several
 * reasons.
 */
export type Reason =
  /** `draining` includes paused ones. `executor`: hosted runners that run only jobs which ask for their executor. */
  | { readonly kind: 'lost' | 'draining' | 'executor' | 'attempts'; readonly runners: number }
  /**
   * Runners that are full of jobs with unfinished children. If these jobs wait for their children, nothing can make
   * progress. This occurs only while the cluster's level lacks the feature `lending`.
   */
  | { readonly kind: 'parents'; readonly runners: number }
  | { readonly kind: 'paused'; readonly queue: string; readonly runners: number }
  | ({
      readonly kind: 'limit';
      /** Whether the limit is that of the queue, or that of each project in it. */
      readonly of: 'queue' | 'project';
      readonly name: string;
      /** Set if the limit is that of a project for its jobs in all queues together. */
      readonly queues?: 'all';
      readonly runners: number;
    } & LimitInTheWay)
  | { readonly kind: 'constraint'; readonly constraint: string; readonly runners: number }
  | {
      readonly kind: 'resource';
      /** A field of `Resources`, or the name of a custom resource. The amounts are in its units. */
      readonly resource: string;
      readonly wanted: number;
      /** The largest free amount, and the largest total, of any ready runner. */
      readonly mostFree: number;
      readonly mostTotal: number;
      readonly runners: number;
    };

/** Live attempts with a lower priority than a job, by whether they may be preempted for it. */
interface LowerPriority {
  /** The number that may be preempted. */
  readonly preemptible: number;
  /**
   * The others, by the reason: preemption is off in their queue, `retry: never`, they were preempted as often as
   * allowed, or they are already ending.
   */
  readonly spared: Readonly<Record<PreemptionExemption, number>>;
}

/** Explains why a job is in its current state. Returns null for a job that is final or unknown. */
export function explainJobState(
  state: ClusterState,
  id: JobId,
  now: Timestamp = state.cluster?.clock ?? 0,
): Explanation | null {
  const job = state.jobs.get(id);
  switch (job?.state) {
    case undefined:
      return null;
    case 'waiting':
      return { ...explainWaiting(state, job), ...explainDeadlock(state, job) };
    case 'assigned':
    case 'running':
      return { ...explainLive(job), ...(clusterHasLending(state) && { lendsTo: state.nested.below(id).size }) };
    case 'queued':
      return { ...explainQueued(state, job, now), ...explainDeadlock(state, job) };
  }
}

function explainDeadlock(state: ClusterState, job: QueuedJob | WaitingJob): Pick<Explanation, 'deadlock'> {
  const deadlock = depthOf(job) === 0 ? null : new Deadlocks(state, 'presumed').describe(job);
  return deadlock === null ? {} : { deadlock };
}

function explainLive({
  state,
  current,
  preempt,
  past,
}: LiveJob): Extract<StateExplanation, { readonly attempt: number }> {
  const { runner, attempt } = current;
  const makesRoomFor =
    preempt === undefined ? null : { job: preempt.by, priority: preempt.priority, since: preempt.at };
  return { state, runner, attempt, makesRoomFor, preempted: explainPreemptions(past) };
}

function explainPreemptions(past: readonly EndedAttempt[]): Preempted {
  return { times: countPreemptions(past), most: LIMITS.preemptions };
}

function explainWaiting({ relations }: ClusterState, job: WaitingJob): Explanation {
  const { state } = job;
  switch (job.why) {
    case 'notBefore':
      return { state, why: job.why, until: job.until };
    case 'backoff': {
      const reason = job.past.at(-1)?.reason ?? null;
      return { state, why: job.why, until: job.until, ...(reason === null ? {} : { reason }) };
    }
    case 'dependencies':
      return { state, why: job.why, missing: job.missing };
    case 'reuse':
      return { state, why: 'dependencies', missing: [] };
    case 'resourceGroup':
    case 'group': {
      const semaphore = relations.semaphoreOf(job);
      return { state, why: job.why, inside: semaphore?.inside ?? 0, ahead: semaphore?.ahead(job) ?? 0 };
    }
    default:
      return unreachable(job);
  }
}

function explainQueued(state: ClusterState, job: QueuedJob, now: Timestamp): Explanation {
  const { plan } = job;
  const runners = Array.from(state.allocations.values(), (allocation) => ({
    ...allocation,
    free: roomFor(job, allocation),
  }));
  const open = runners.filter(({ record }) => takesJobs(record) && isOpenTo(record, plan));
  const serving = open.filter(({ record }) => servesProject(record, plan.project));
  const lasting = serving.filter(({ record }) => hasTimeFor(record, plan, now));
  const ready = lasting.filter((allocation) => meetsPrecautions(allocation, plan));
  const workers = {
    otherProjects: open.length - serving.length,
    endingSoon: serving.length - lasting.length,
    ...(ready.length < lasting.length && { precaution: lasting.length - ready.length }),
  };
  const restrictions = queueReasons(state, plan, runners.length);
  const reasons: Reason[] = [
    ...restrictions,
    countExcluded('lost', runners, ({ record }) => record.state === 'lost'),
    countExcluded('draining', runners, ({ record }) => record.state !== 'lost' && !takesJobs(record)),
    countExcluded('executor', runners, ({ record }) => takesJobs(record) && !isOpenTo(record, plan)),
    countExcluded('attempts', ready, isFull),
    ...constraintReasons(plan, ready),
    ...resourceReasons(plan, ready),
    parentsReason(state, plan, ready),
  ].filter((reason) => reason.runners > 0 || restrictions.includes(reason));
  const obstacles = findObstacles(state, runners, plan, now);
  const fitting =
    restrictions.length > 0 ? 0 : obstacles.reduce((left, obstacle) => left - obstacle.runners, runners.length);
  const ahead = state.queue.ahead(job);
  const pools = explainPools(state, plan, restrictions.length > 0 ? 'blocks' : 'admits', now);
  return {
    state: 'queued',
    ahead,
    runners: runners.length,
    able: runners.filter(({ record }) => couldRun(record, plan)).length,
    fitting,
    reasons,
    obstacles,
    ...(ready.length < open.length && { workers }),
    ...(pools.length > 0 && { pools }),
    turn: explainTurn(state, plan),
    claim: explainClaim(state, job),
    lower: lowerPriority(state, plan),
    preempted: explainPreemptions(job.past),
  };
}

function explainClaim({ allocations, jobs }: ClusterState, { id, claim }: QueuedJob): QueuedExplanation['claim'] {
  if (claim === undefined) return null;
  let stopping = 0;
  for (const held of allocations.get(claim.runner)?.jobs ?? []) {
    const job = jobs.get(held);
    if (job !== undefined && isLive(job) && job.preempt?.by === id) stopping += 1;
  }
  return { runner: claim.runner, since: claim.at, stopping };
}

function explainTurn(state: ClusterState, plan: JobPlan): TurnOfJob {
  const { use } = state;
  const [queue = '', project = ''] = pathOfShare(state, plan.queue, plan.project);
  const ofQueue = use.shares.below.get(queue);
  const shareOf = (share: ShareAccount | undefined) => dominantShare(share?.use ?? NO_USE, use.capacity);
  return {
    queue,
    weight: queueSettingsOf(state, queue).weight,
    queueShare: shareOf(ofQueue),
    project,
    projectWeight: projectSettingsOf(state, project).weight,
    projectShare: shareOf(ofQueue?.below.get(project)),
  };
}

/** Returns the pause and the limits that keep a job from starting on any runner. */
export function queueReasons(state: ClusterState, plan: JobPlan, runners: number): Reason[] {
  const { queue, project, demand } = plan;
  const settings = queueSettingsOf(state, queue);
  const reasons: Reason[] = settings.state === 'paused' ? [{ kind: 'paused', queue, runners }] : [];
  const ofQueue = limitInTheWay(state.use.useOf(queue), settings.limits, demand, countingOf(state));
  if (ofQueue !== null) reasons.push({ kind: 'limit', of: 'queue', name: queue, ...ofQueue, runners });
  const ofProject = limitInTheWay(state.use.useOfProject(plan), settings.projectLimits, demand, countingOf(state));
  if (ofProject !== null) reasons.push({ kind: 'limit', of: 'project', name: project, ...ofProject, runners });
  const ofAll = projectLimitInTheWay(state, plan);
  if (ofAll !== null) {
    const { project: name, ...limit } = ofAll;
    reasons.push({ kind: 'limit', of: 'project', name, queues: 'all', ...limit, runners });
  }
  return reasons;
}

function isFull({ record, jobs }: Allocation): boolean {
  return jobs.size >= attemptLimit(record);
}

function countExcluded(
  kind: 'lost' | 'draining' | 'executor' | 'attempts',
  runners: readonly Allocation[],
  isExcluded: (allocation: Allocation) => boolean,
): Reason {
  return { kind, runners: runners.filter(isExcluded).length };
}

function parentsReason(state: ClusterState, plan: JobPlan, ready: readonly Allocation[]): Reason {
  const isFullOfParents = (allocation: Allocation): boolean =>
    demandsByResource(plan).some(({ of, wanted }) => wanted > of(allocation.free)) &&
    isBlockedByParents(state, allocation);
  return { kind: 'parents', runners: clusterHasLending(state) ? 0 : ready.filter(isFullOfParents).length };
}

function constraintReasons(plan: JobPlan, ready: readonly Allocation[]): Reason[] {
  return plan.constraints.map((constraint) => ({
    kind: 'constraint',
    constraint: formatConstraint(constraint),
    runners: ready.filter(({ record }) => !meetsConstraint(record, plan, constraint)).length,
  }));
}

function resourceReasons(plan: JobPlan, ready: readonly Allocation[]): Reason[] {
  const counted = ready.filter(({ record }) => resourceBounds(record) === record.total);
  return demandsByResource(plan).map(({ resource, wanted, of }) => ({
    kind: 'resource',
    resource,
    wanted,
    mostFree: Math.max(0, ...counted.map(({ free }) => of(free))),
    mostTotal: Math.max(0, ...counted.map(({ record }) => of(record.total))),
    runners: ready.filter(({ free }) => of(free) < wanted).length,
  }));
}

function lowerPriority(state: ClusterState, plan: JobPlan): LowerPriority {
  const spared: Record<PreemptionExemption, number> = { queue: 0, retryNever: 0, preemptions: 0, ending: 0 };
  let preemptible = 0;
  if (!runsLower(state, plan)) return { preemptible, spared };
  for (const { jobs } of state.allocationList) {
    for (const id of jobs) {
      const job = state.jobs.get(id);
      if (job === undefined || !isLive(job) || !outranks(plan, job.plan)) continue;
      const because = sparedBecause(state, job);
      if (because === null) preemptible += 1;
      else spared[because] += 1;
    }
  }
  return { preemptible, spared };
}

/**
 * Whether an attempt is live that the job may outrank. The counts per priority answer that without a scan of the
 * attempts.
 */
function runsLower({ use }: ClusterState, plan: JobPlan): boolean {
  for (const { livePriorities } of use.queues.values()) {
    for (const live of livePriorities.keys()) if (mayOutrank(plan, live)) return true;
  }
  return false;
}
