import { jobPrincipalId } from '../../access/auth.ts';
import { type Checked, isNewJobId, oneOf, shape } from '../../base/checks.ts';
import type { JobId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { refuseIfExpired } from '../../jobs/group.ts';
import { FINAL_STATES, type FinalState, type UnfinishedJob } from '../../jobs/job.ts';
import { depthOf } from '../../jobs/nesting.ts';
import type { JobPlan } from '../../jobs/plan.ts';
import { type Caller, isTokenLimitedToProjects, mayIn } from '../access/permissions.ts';
import { followUpKey } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';

/** How a job ended, as the proposer of a command read it: final jobs are not in memory. */
export const isKnownOutcome = shape({ job: isNewJobId, state: oneOf(...FINAL_STATES) });
export type KnownOutcome = Checked<typeof isKnownOutcome>;

/** What follows for a new job from the other jobs that its spec names. */
export interface RelatedJobs {
  /** The number of the job's ancestors. */
  readonly depth: number;
  /** The jobs that the new job depends on. */
  readonly missing: readonly JobId[];
  /** The outcomes of those jobs in `missing` that are already final. */
  readonly outcomes: ReadonlyMap<JobId, FinalState>;
}

/** Finds the parent, the group and the dependencies of a new job, or refuses the job for one of them. */
export function findRelatedJobs(
  state: ClusterState,
  plan: JobPlan,
  known: readonly KnownOutcome[] | undefined,
  by: Caller,
): RelatedJobs | Refusal {
  const belowParent = depthBelow(state, plan.parent, by);
  if (typeof belowParent === 'object') return belowParent;
  const belowWaiter = depthBelowWaiter(state, plan, by);
  if (typeof belowWaiter === 'object') return belowWaiter;
  const depth = Math.max(belowParent, belowWaiter);
  const closed = checkGroup(state, plan, by);
  if (closed !== null) return closed;
  const submittingJob = plan.parent !== null && by.id === jobPrincipalId(plan.parent) ? plan.parent : null;
  const maySee = (project: string): boolean => mayIn(by, 'jobs:read', project) || mayIn(by, 'jobs:write', project);
  const outcomes = new Map<JobId, FinalState>();
  for (const { job } of plan.dependsOn) {
    const live = state.jobs.get(job);
    const seesAll = submittingJob === null && !isTokenLimitedToProjects(by);
    const outcome = live === undefined ? findOutcome(state, job, known, seesAll) : null;
    const isInFamily = submittingJob === null || job === submittingJob || live?.plan.parent === submittingJob;
    const isKnown = live === undefined ? outcome !== null : maySee(live.plan.project) && isInFamily;
    if (!isKnown) {
      const next = 'submit it first, or leave it out; a final job is known until it is purged';
      return refuse('unknownDependency', `dependsOn: no job has the id ${job}: ${next}`, 'dependsOn');
    }
    if (outcome !== null) outcomes.set(job, outcome);
  }
  return { depth, missing: plan.dependsOn.map(({ job }) => job), outcomes };
}

/**
 * Returns the outcome of a job that is not in memory, or null if it is unknown. For a submitter that does not see all
 * jobs, only the outcomes that the proposer read are used, because the proposer knows which jobs the submitter may see.
 */
function findOutcome(
  state: ClusterState,
  job: JobId,
  known: readonly KnownOutcome[] | undefined,
  seesAll: boolean,
): FinalState | null {
  const followUp = seesAll ? state.followUps.get(followUpKey('dependents', job)) : undefined;
  if (followUp?.kind === 'dependents') return followUp.outcome;
  return known?.find((outcome) => outcome.job === job)?.state ?? null;
}

function depthBelow(state: ClusterState, parent: JobId | null, by: Caller): number | Refusal {
  if (parent === null) return 0;
  const job = state.jobs.get(parent);
  if (job === undefined || !mayIn(by, 'jobs:write', job.plan.project))
    return refuse('unknownParent', `parent: the job ${parent} is final or does not exist`, 'parent');
  if ('cancel' in job && job.cancel !== null) {
    return refuse('wrongState', `the parent ${parent} is being cancelled`, 'parent');
  }
  // The job has no record yet that could say that its key does not cover this child.
  if (job.spec.reuse !== undefined && job.reuse === undefined)
    return refuse('wrongState', `the parent ${parent} asks for reuse, and has not been queued yet`, 'parent');
  const depth = (job.depth ?? 0) + 1;
  if (depth > LIMITS.childDepth) {
    return refuse('childLimit', `parent: jobs submit jobs at most ${LIMITS.childDepth} deep (childDepth)`, 'parent');
  }
  if (countNested(state, parent) >= LIMITS.liveChildren) {
    return refuse('childLimit', `parent: it has ${LIMITS.liveChildren} children (liveChildren)`, 'parent');
  }
  return depth;
}

/**
 * Returns the depth of a job below the job in its `awaitedBy`. A waiting job that has ended is ignored, because what it
 * started may continue without it.
 */
function depthBelowWaiter(state: ClusterState, plan: JobPlan, by: Caller): number | Refusal {
  const waiter = plan.awaitedBy === undefined ? undefined : state.jobs.get(plan.awaitedBy);
  if (waiter === undefined) return 0;
  const field = 'awaitedBy';
  if (plan.parent !== null && by.id === jobPrincipalId(plan.parent) && waiter.id !== plan.parent)
    return refuse('forbidden', 'awaitedBy: with its own token, a job can name only itself', field);
  if (!mayIn(by, 'jobs:write', waiter.plan.project))
    return refuse('forbidden', `awaitedBy: this needs jobs:write in the project of the job ${waiter.id}`, field);
  const depth = depthOf(waiter) + 1;
  if (depth > LIMITS.childDepth)
    return refuse('childLimit', `awaitedBy: jobs can be nested at most ${LIMITS.childDepth} deep (childDepth)`, field);
  if (countNested(state, waiter.id) >= LIMITS.liveChildren)
    return refuse('childLimit', `awaitedBy: it waits for ${LIMITS.liveChildren} jobs (liveChildren)`, field);
  return checkWaiters(state, plan, waiter) ?? depth;
}

function countNested({ relations, nested }: ClusterState, id: JobId): number {
  return Math.max(relations.countChildrenOf(id), nested.below(id).size);
}

/** Refuses a job that could start only after the end of a job that waits for it, directly or through others. */
function checkWaiters({ jobs }: ClusterState, plan: JobPlan, first: UnfinishedJob): Refusal | null {
  let waiter: UnfinishedJob | undefined = first;
  for (let steps = 0; waiter !== undefined && steps < LIMITS.childDepth; steps += 1) {
    const { id, plan: above }: UnfinishedJob = waiter;
    if (plan.resourceGroup !== null && above.resourceGroup === plan.resourceGroup && above.project === plan.project) {
      const what = `the job ${id} holds the resource group ${plan.resourceGroup} while it waits for this one`;
      return refuse('infeasible', `resourceGroup: ${what}: use another one, or none`, 'resourceGroup');
    }
    if (plan.dependsOn.some(({ job }) => job === id))
      return refuse('infeasible', `dependsOn: the job ${id} waits for this one, so it cannot end first`, 'dependsOn');
    waiter = above.awaitedBy === undefined ? undefined : jobs.get(above.awaitedBy);
  }
  return null;
}

function checkGroup(state: ClusterState, { group: id, project }: JobPlan, by: Caller): Refusal | null {
  if (id === null) return null;
  const group = state.groups.get(id);
  if (group === undefined || !mayIn(by, 'jobs:write', group.project))
    return refuse('unknownGroup', `group: no group has the id ${id}`, 'group');
  const expired = refuseIfExpired(group);
  if (expired !== null) return expired;
  if (group.state !== 'open') {
    const next = 'create another group, or submit the job without one';
    return refuse('groupClosed', `group: the group ${id} is ${group.state} and accepts no more jobs: ${next}`, 'group');
  }
  if (group.project === project) return null;
  const which = `the group ${id} belongs to the project ${group.project} and the job to ${project}`;
  return refuse('wrongProject', `project: ${which}: specify the project of the group`, 'project');
}
