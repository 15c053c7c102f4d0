import {
  type Check,
  type Checked,
  type ChecksOf,
  isAnyJobId,
  isCount,
  isId,
  isName,
  isNewJobId,
  isPositive,
  isString,
  isTime,
  listOf,
  oneOf,
  optional,
  orNull,
  shape,
} from '../../base/checks.ts';
import type { JobId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import { specWithRaisedMemory } from '../../jobs/more-memory.ts';
import { withPrecaution } from '../../jobs/interruptions.ts';
import {
  FINAL_STATES,
  type FinalJob,
  type FinalState,
  keptUntil,
  type ScheduleOrigin,
  type Shared,
} from '../../jobs/job.ts';
import { cancelJob, isMet, reviveJob, unmetReason } from '../../jobs/lifecycle.ts';
import { DEFAULT_NAME, type JobPlan } from '../../jobs/plan.ts';
import { REF_TRUSTS } from '../../jobs/ref-trust.ts';
import { isTraceparent } from '../../jobs/traceparent.ts';
import { ownerFor, submitterOf } from '../access/delegation.ts';
import { type Caller, ONLY_OWN_CHILDREN_REFUSAL } from '../access/permissions.ts';
import { projectsOfJob } from '../access/projects.ts';
import { isJobLimits, isPast, isSpec } from '../admission/field-checks.ts';
import { limitStoredJob, scopePriority, withoutPoolConstraint } from '../admission/limited-jobs.ts';
import { isolateForQueue, planOrRefuse } from '../admission/planning.ts';
import { refuseMoreJobs } from '../admission/quotas.ts';
import { refuseUnverifiedRetry } from '../admission/verified-refs.ts';
import { cancelWithChildren } from '../jobs/follow-ups.ts';
import { DONE } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { hooksOf, type PreparedChange } from '../tables/layer-hooks.ts';
import { followUpKey } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import { findJob, isJob, putStep } from './attempts.ts';
import { defineLogCommand, contentKeptBySpec } from './definition.ts';
import { refuseIfPurgedSince } from './purge.ts';

export const cancel = defineLogCommand({
  kind: 'cancel',
  fields: { job: isAnyJobId, mode: oneOf('any', 'queued') },
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfJob,
  permitJob: ({ jobs }, caller, { job }) =>
    jobs.get(job)?.plan.parent === caller.job.id ? null : ONLY_OWN_CHILDREN_REFUSAL,
  audit: ({ job }) => ({ action: 'cancelJob', kind: 'job', objects: [job] }),
  /** Cancels the job and its children. The children are cancelled even if the job is already final. */
  apply(changes, { job: id, mode }, { id: by }) {
    const { relations } = changes.state;
    const job = findJob(changes, id);
    if (!isJob(job) && (mode === 'queued' || relations.childrenOf(id).size === 0)) return job;
    if (isJob(job)) {
      const next = cancelJob(job, mode, by, changes.now);
      if (!isJob(next)) return next;
    }
    cancelWithChildren(changes, id, by);
    return DONE;
  },
});

const isDependencyOutcome = shape({
  job: isNewJobId,
  /** The final state of the job, or null if the job is no longer kept. */
  state: orNull(oneOf(...FINAL_STATES)),
});
export type DependencyOutcome = Checked<typeof isDependencyOutcome>;

/** Checks the record of a final job. The plan is not checked, because a retry derives a new one. */
const isFinalJob = shape({
  id: isNewJobId,
  spec: isSpec,
  submittedBy: isString,
  submittedAt: isTime,
  sequence: isCount,
  past: isPast,
  depth: optional(isCount),
  revivals: optional(isCount),
  schedule: optional(shape({ name: isName, due: orNull(isTime) } satisfies ChecksOf<ScheduleOrigin>)),
  shared: optional(shape({ key: isId, holders: isPositive } satisfies ChecksOf<Shared>)),
  limits: optional(isJobLimits),
  submitterToken: optional(isId),
  inCi: optional(oneOf(true)),
  hasProtectedResults: optional(oneOf(true)),
  belowReusableJob: optional(oneOf(true)),
  belowProtectedRef: optional(oneOf(true)),
  deploymentAbove: optional(isString),
  keepsResourceGroup: optional(oneOf(true)),
  trust: optional(oneOf(...REF_TRUSTS)),
  traceparent: optional(isTraceparent),
  fromOtherProject: optional(oneOf(true)),
  precaution: optional(shape({ kind: oneOf('apart', 'newMachine') })),
  index: isCount,
  state: oneOf(...FINAL_STATES),
  finalAt: isTime,
}) as Check<FinalJob>;

/** Gives a final job another attempt. */
export const retry = defineLogCommand({
  kind: 'retry',
  fields: {
    job: isAnyJobId,
    /** The job as its proposer read it with a linearizable read: final jobs are not in memory. */
    record: isFinalJob,
    /** The log index that had at least been applied when the record was read. It is expected from level 3 on. */
    readAt: optional(isCount),
    /** The outcomes of the job's final dependencies, read in the same way. They are expected from level 2 on. */
    outcomes: optional(listOf(LIMITS.dependencies, isDependencyOutcome)),
  },
  featuresOfFields: ({ outcomes, record, readAt }) => [
    readAt !== undefined && 'jobDeletion',
    outcomes !== undefined && 'retryWithDependencies',
    record.fromOtherProject !== undefined && 'projectOfSubmitter',
  ],
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_, { record }) => [record.spec.project ?? DEFAULT_NAME],
  permitJob: (_, caller, { record }) => (record.spec.parent === caller.job.id ? null : ONLY_OWN_CHILDREN_REFUSAL),
  audit: ({ job }) => ({ action: 'retryJob', kind: 'job', objects: [job] }),
  keeps: ({ record }) => contentKeptBySpec(record.spec),
  apply(changes, { job: id, record, outcomes = [], readAt = Infinity }, caller) {
    const { state, now } = changes;
    // The job may have been deleted since it was read. It would return with outputs that its project is no longer
    // charged for, so the retry is refused.
    const outdated = refuseIfPurgedSince(state, readAt);
    if (outdated !== null) return outdated;
    const { cluster } = state;
    if (cluster === null) return refuse('wrongState', 'there is no cluster yet');
    if (record.id !== id) return refuse('invalidRequest', 'the record belongs to another job');
    const live = state.jobs.get(id);
    if (live !== undefined)
      return refuse('wrongState', `the job is ${live.state}: only a job that has ended can be retried`);
    const lastFinal = state.revived.get(id)?.index ?? 0;
    if (state.followUps.has(followUpKey('dependents', record.id))) {
      return refuse('wrongState', 'the jobs that depend on it are still being updated; try again');
    }
    if (record.index < lastFinal) return refuse('wrongState', 'the job has been retried since it was read');

    const tooMany = refuseMoreJobs(state, record.spec);
    if (tooMany !== null) return tooMany;
    const written = clusterHas(state, 'keptJobLimits') ? record.limits : undefined;
    const limited = limitStoredJob(caller, withoutPoolConstraint(record), written);
    if (isRefusal(limited)) return limited;
    // A caller without limits leaves those of the job unchanged.
    const spec = isolateForQueue(state, limited.limits === undefined ? record.spec : limited.spec);
    if (isRefusal(spec)) return spec;
    const plan = planOrRefuse(specWithRaisedMemory(spec, record.past));
    if (isRefusal(plan)) return plan;
    const unverified = refuseUnverifiedRetry(state, record);
    if (unverified !== null) return unverified;
    const { limits = record.limits } = limited;
    const { priorityScope: _, ...kept } = record;
    const final: FinalJob = {
      ...kept,
      spec,
      ...scopePriority(state, plan, limits),
      ...(limits && { limits }),
      ...submitterOf(state, caller, spec),
    };
    if (keptUntil(final) <= now.at) return refuse('notFound', 'the retention time of the job has passed');
    const missing = clusterHas(state, 'retryWithDependencies') ? findMissingDependencies(state, plan, outcomes) : null;
    if (isRefusal(missing)) return missing;
    const ofLayers = prepareLayers(state, plan, caller);
    if (isRefusal(ofLayers)) return ofLayers;

    const sequence = cluster.submissions + 1;
    // The new plan needs the precaution too, because a member that loads the job from its disk adds it to the plan.
    const cautious = final.precaution === undefined ? final : withPrecaution(final, final.precaution);
    const result = putStep(changes, final, reviveJob(cautious, sequence, missing, now));
    if (!result.ok) return result;
    state.cluster = { ...cluster, submissions: sequence };
    for (const change of ofLayers) change.carryOut(changes);
    return result;
  },
});

/** Returns what the layers change when a job is retried, or the first refusal of one. */
function prepareLayers(state: ClusterState, plan: JobPlan, caller: Caller): readonly PreparedChange[] | Refusal {
  const prepared: PreparedChange[] = [];
  for (const layer of hooksOf(state)) {
    const change = layer.prepareRetry?.(state, plan, ownerFor(state, caller)) ?? null;
    if (change === null) continue;
    if (isRefusal(change)) return change;
    prepared.push(change);
  }
  return prepared;
}

/**
 * Returns the jobs that a retried job has to wait for. Refuses the retry if a final dependency is not met, because the
 * job would run without what that dependency was to produce. A dependency that is no longer kept cannot be retried, and
 * does not prevent the retry.
 */
function findMissingDependencies(
  state: ClusterState,
  { dependsOn }: JobPlan,
  outcomes: readonly DependencyOutcome[],
): readonly JobId[] | Refusal {
  const known = new Map(outcomes.map((outcome) => [outcome.job, outcome.state]));
  const missing: JobId[] = [];
  for (const dependency of dependsOn) {
    const { job } = dependency;
    if (state.jobs.has(job)) {
      missing.push(job);
      continue;
    }
    const outcome = known.get(job);
    if (outcome === undefined) return refuse('conflict', `the job ${job}, which it depends on, has just ended`);
    if (outcome !== null && !isMet(dependency, outcome)) {
      return refuse('wrongState', `${unmetReason(job, outcome)}${remedyFor(outcome)}`);
    }
  }
  return missing;
}

/**
 * Returns the advice for an unmet dependency. There is none if the dependency succeeded, because such a job cannot be
 * retried.
 */
function remedyFor(outcome: FinalState): string {
  return outcome === 'succeeded' ? '' : ': retry that job first';
}
