import type { JobId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { withPrecaution } from '../../jobs/interruptions.ts';
import {
  FINAL_STATES,
  type FinalJob,
  type FinalState,
  keptUntil,
  type ScheduleOrigin,
  type Shared,
} from '../../jobs/job.ts';
import { isMet, reviveJob, unmetReason } from '../../jobs/lifecycle.ts';
import { DEFAULT_NAME, type JobPlan } from '../../jobs/plan.ts';
import { isTraceparent } from '../../jobs/traceparent.ts';
import { submitterOf } from '../access/delegation.ts';
import { type Caller, NOT_OWN } from '../access/permissions.ts';
import { isolateForQueue } from '../admission/isolation.ts';
import { limitStoredJob, withoutPools } from '../admission/limited-jobs.ts';
import { planOrRefuse } from '../admission/plan-or-refuse.ts';
import { scopePriority } from '../admission/priority-scope.ts';
import { refuseMoreJobs } from '../admission/storage-limits.ts';
import { isPast } from '../checks/attempt-end-checks.ts';
import {
  type ChecksOf,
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
} from '../checks/checks.ts';
import type { CommandResult } from '../checks/command-result.ts';
import { isJobLimits, isSpec } from '../checks/field-checks.ts';
import { putStep } from '../jobs/job-steps.ts';
import { reopeningFor, reopenPipeline } from '../pipelines/pipelines.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { followUpKey } from '../tables/follow-up-key.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';
import { refuseIfPurgedSince } from './purge.ts';

/** Gives a final job another attempt. */
export interface RetryCommand {
  readonly kind: 'retry';
  readonly job: JobId;
  /** The job as its proposer read it with a linearizable read: final jobs are not in memory. */
  readonly record: FinalJob;
  /** How those jobs ended that it depends on and that are final, read in the same way. Expected from level 2 on. */
  readonly outcomes?: readonly DependencyOutcome[];
  /** The record was read when at least this entry was applied. Expected from level 3 on. */
  readonly readAt?: number;
}

export interface DependencyOutcome {
  readonly job: JobId;
  /** Null: the job is no longer kept. */
  readonly state: FinalState | null;
}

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
  traceparent: optional(isTraceparent),
  fromOtherProject: optional(oneOf(true)),
  precaution: optional(shape({ kind: oneOf('apart', 'newMachine') })),
  index: isCount,
  state: oneOf(...FINAL_STATES),
  finalAt: isTime,
});

export const retry: CommandDefinition<RetryCommand> = {
  kind: 'retry',
  featuresOfFields: ({ outcomes, record, readAt }) => [
    readAt !== undefined && 'jobDeletion',
    outcomes !== undefined && 'retryWithDependencies',
    record.fromOtherProject !== undefined && 'projectOfSubmitter',
  ],
  isValid: fieldsOf<RetryCommand>({
    job: isId,
    record: isFinalJob,
    readAt: optional(isCount),
    outcomes: optional(listOf(LIMITS.dependencies, shape({ job: isNewJobId, state: orNull(oneOf(...FINAL_STATES)) }))),
  }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_, { record }) => [record.spec.project ?? DEFAULT_NAME],
  permitJob: (_, caller, { record }) => (record.spec.parent === caller.job.id ? null : NOT_OWN),
  audit: ({ job }) => ({ action: 'retryJob', kind: 'job', objects: [job] }),
  // A job that was deleted meanwhile would return with outputs that its project is no longer charged for.
  apply: (changes, command, caller) =>
    refuseIfPurgedSince(changes.state, command.readAt ?? Infinity) ?? revive(changes, command, caller),
};

function revive(changes: ChangeSet, { job: id, record, outcomes = [] }: RetryCommand, caller: Caller): CommandResult {
  const { state, now } = changes;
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
  const limited = limitStoredJob(caller, withoutPools(record), written);
  if ('code' in limited) return limited;
  // A caller without limits leaves those of the job unchanged.
  const spec = isolateForQueue(state, limited.limits === undefined ? record.spec : limited.spec);
  if ('code' in spec) return spec;
  const plan = planOrRefuse(spec);
  if ('code' in plan) return plan;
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
  const missing = clusterHas(state, 'retryWithDependencies') ? missingOf(state, plan, outcomes) : null;
  if (missing !== null && 'code' in missing) return missing;
  const pipeline = reopeningFor(state, caller, plan);
  if (pipeline !== null && 'code' in pipeline) return pipeline;
  const sequence = cluster.submissions + 1;
  // The new plan needs the precaution too, because a member that reads the job from its disk puts it there.
  const cautious = final.precaution === undefined ? final : withPrecaution(final, final.precaution);
  const result = putStep(changes, final, reviveJob(cautious, sequence, missing, now));
  if (!result.ok) return result;
  state.cluster = { ...cluster, submissions: sequence };
  if (pipeline !== null) reopenPipeline(changes, pipeline.id, pipeline.owner);
  return result;
}

/**
 * Returns the jobs that the retried job waits for. It is refused if another of its dependencies is not met: it would run
 * without what that job was to produce. A dependency that is no longer kept cannot be retried and does not prevent it.
 */
function missingOf(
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

/** A job that has succeeded cannot be retried. */
function remedyFor(outcome: FinalState): string {
  return outcome === 'succeeded' ? '' : ': retry that job first';
}
