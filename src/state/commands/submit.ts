import type { Moment } from '../../base/time.ts';
import type { JobId } from '../../base/ids.ts';
import { GITLAB_JOB_LABEL } from '../../gitlab/job/ci-job.ts';
import type { Author } from '../../jobs/group.ts';
import { isolationOf } from '../../jobs/isolation.ts';
import { FINAL_STATES, type FinalState, type Job, type LiveJob, type Placement } from '../../jobs/job.ts';
import { compactSpec } from '../../jobs/compact-job.ts';
import { assignJob, meetDependency, submitJob } from '../../jobs/lifecycle.ts';
import { DEFAULT_NAME, type JobPlan } from '../../jobs/plan.ts';
import { featuresOfSpec } from '../../jobs/spec-level.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { isTraceparent } from '../../jobs/traceparent.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { type Infeasible, whyInfeasible } from '../../matching/infeasible.ts';
import { LIFETIME_MARGIN_MS, outlasts } from '../../matching/pool-fit.ts';
import { scopePriority } from '../admission/priority-scope.ts';
import { type BatchKey, isBatchKey, lineUnderKey, noteLine, repeatedLine } from '../jobs/batch-keys.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { isId, isNewJobId, listOf, oneOf, optional, orNull, shape } from '../checks/checks.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { CommandResult } from '../checks/command-result.ts';
import { isPlacement, isSpec } from '../checks/field-checks.ts';
import { keyOwnerOf, permitGroupKey } from '../jobs/group-keys.ts';
import {
  type Idempotency,
  isIdempotency,
  type KeyOwner,
  knownRequest,
  noteRequest,
  repeatedRequest,
} from '../jobs/idempotency.ts';
import { isJob } from '../jobs/job-steps.ts';
import { type Caller, isLimited, mayIn, type JobCaller } from '../access/permissions.ts';
import { submitterOf } from '../access/delegation.ts';
import { checkPlacement, nothingWaitsAhead } from '../placement/placement.ts';
import { avoidRunners } from '../admission/avoid-runners.ts';
import { demandOverLimit } from '../admission/demand-over-limit.ts';
import { isolateForQueue, isolateChild } from '../admission/isolation.ts';
import { checkSecrets, refusePrivateSecrets, secretsOf } from '../tables/secrets.ts';
import { joinShared, repeatedShare } from '../jobs/shared-jobs.ts';
import { refuseMoreJobs } from '../admission/storage-limits.ts';
import { someRunnerCouldHold } from '../admission/some-runner.ts';
import { planOrRefuse } from '../admission/plan-or-refuse.ts';
import { limitJobOf } from '../admission/limited-jobs.ts';
import type { ClusterState } from '../tables/state.ts';
import { findTies, type KnownOutcome } from '../admission/ties.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

export interface SubmitCommand {
  readonly kind: 'submit';
  readonly id: JobId;
  readonly spec: JobSpec;
  /**
   * The runner that the proposer chose. Used if the job still fits and no queued job comes first; otherwise it is
   * queued.
   */
  readonly placement: Placement | null;
  readonly idempotency: Idempotency | null;
  /** The key of `idempotency` belongs to the group of the job. Absent: to the proposer. */
  readonly keyScope?: 'group';
  /** Replaces `idempotency` for a line of a batch that is sent under one key. */
  readonly batch?: BatchKey;
  /** How those jobs ended that it depends on and that are final. */
  readonly outcomes?: readonly KnownOutcome[];
  /** Names equal work: if an unfinished job was submitted under the same key, the proposer gets that job. */
  readonly shareKey?: string;
  /** As in `Job`. */
  readonly traceparent?: string;
}

export const submit: CommandDefinition<SubmitCommand> = {
  kind: 'submit',
  featuresOfFields: ({ spec, keyScope, traceparent }) => [
    ...featuresOfSpec(spec),
    keyScope !== undefined && 'idempotencyPerGroup',
    traceparent !== undefined && 'traces',
  ],
  isValid: fieldsOf<SubmitCommand>({
    id: isNewJobId,
    spec: isSpec,
    placement: orNull(isPlacement),
    idempotency: orNull(isIdempotency),
    keyScope: optional(oneOf('group')),
    batch: optional(isBatchKey),
    outcomes: optional(listOf(LIMITS.dependencies, shape({ job: isNewJobId, state: oneOf(...FINAL_STATES) }))),
    shareKey: optional(isId),
    traceparent: optional(isTraceparent),
  }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_, { spec }) => [spec.project ?? DEFAULT_NAME],
  permitJob: permitChild,
  audit: ({ id }) => ({ action: 'submitJob', kind: 'job', objects: [id], effect: 'createOnly' }),
  apply(changes, command, caller) {
    const limited =
      permitGroupKey(changes.state, command, caller) ??
      limitJobOf(authorOf(changes.state, command), caller, command.spec);
    if ('code' in limited) return limited;
    const { spec: wanted, ...origin } = limited;
    if (caller.kind !== 'job') return submitAs(changes, { ...command, spec: wanted }, caller, origin);
    const spec = isolateChild({ ...caller.job.spec, isolation: isolationOf(caller.job.spec) }, wanted);
    if ('code' in spec) return spec;
    const isMarked = clusterHas(changes.state, 'projectOfSubmitter') && isFromOtherProject(caller.job, spec);
    return submitAs(changes, { ...command, spec }, caller, { ...origin, ...(isMarked && { fromOtherProject: true }) });
  },
  repeat(state, command, by) {
    const { id, idempotency, batch, shareKey } = command;
    if (shareKey !== undefined) return repeatedShare(state, shareKey, id);
    if (batch !== undefined) return repeatedLine(state, batch, id, by);
    return repeatedRequest(state, idempotency, keyOwnerOf(command, by), { job: id });
  },
};

/** A job under a key of its group continues the work of the group's creator, as the jobs of a pipeline do. */
function authorOf(
  { groups, pipelines }: ClusterState,
  { keyScope, spec: { group } }: SubmitCommand,
): Author | undefined {
  if (keyScope === undefined || group === undefined) return undefined;
  const author = groups.get(group)?.rights;
  if (author?.job === undefined) return author;
  const secrets = [...(author.job.secrets ?? []), ...(pipelines.get(group)?.secrets ?? [])];
  return { ...author, job: { ...author.job, secrets } };
}

export function submitAs(
  changes: ChangeSet,
  command: SubmitCommand,
  by: Caller,
  origin: Pick<Job, 'schedule' | 'fromOtherProject' | 'limits'> = {},
): CommandResult {
  const { state, now } = changes;
  const { cluster } = state;
  if (cluster === null) return refuse('wrongState', 'the cluster has not been created yet');
  const known = knownSubmission(state, command, by);
  if (typeof known !== 'string') return known;
  const id = known;
  const joined = joinShared(changes, command.shareKey);
  if (joined !== null) return joined;
  const tooMany = refuseMoreJobs(state, command.spec);
  if (tooMany !== null) return tooMany;
  const enclosed = isolateForQueue(state, command.spec);
  if ('code' in enclosed) return enclosed;
  const isolated = avoidRunners(state, enclosed);
  if ('code' in isolated) return isolated;
  const plan = planOrRefuse(isolated);
  if ('code' in plan) return plan;
  const unknown = checkSecrets(state, plan.project, isolated);
  if (unknown !== null) return unknown;
  const infeasible =
    isolated.infeasible === 'refuse' ? (whyNoMachine(state, plan) ?? demandOverLimit(state, plan)) : null;
  if (infeasible !== null) return refuse('infeasible', infeasible.message, infeasible.field ?? undefined);
  const spec = compactSpec(isolated);
  const sequence = cluster.submissions + 1;
  const ties = findTies(state, plan, command.outcomes, {
    by: by.id,
    may: (scope, project) => mayIn(by, scope, project),
    projects: isLimited(by) ? 'some' : 'all',
  });
  if ('code' in ties) return ties;
  const { missing, outcomes } = ties;
  // Otherwise pipelines that start each other would never end.
  const depth = Math.max(ties.depth, (authorOf(state, command)?.job?.depth ?? -1) + 1);
  if (depth > LIMITS.childDepth) {
    return refuse('childLimit', `group: jobs start pipelines at most ${LIMITS.childDepth} deep (childDepth)`, 'group');
  }
  const shared = command.shareKey === undefined ? {} : { shared: { key: command.shareKey, holders: 1 } };
  const scoped = scopePriority(state, plan, origin.limits);
  const fresh = submitJob(
    {
      id,
      spec,
      ...scoped,
      submittedBy: by.id,
      sequence,
      depth,
      missing,
      ...origin,
      ...shared,
      ...submitterOf(state, by, spec),
      ...(spec.access === 'project' && isInCi(command, by) && { inCi: true }),
      ...(command.traceparent !== undefined && { traceparent: command.traceparent }),
    },
    now,
  );
  const job = meetDependencies(fresh, outcomes, now);
  const noted = noteKey(changes, command, by, job);
  if (noted !== null) return noted;
  state.cluster = { ...cluster, submissions: sequence };
  changes.putJob(null, placeAtOnce(changes, changes.admit(null, job), command.placement));
  return { ok: true, job: id };
}

/** Pipelines submit under the keys of their group. A client that imitates these signs only restricts its job. */
function isInCi({ spec, keyScope }: SubmitCommand, by: Caller): boolean {
  return (
    keyScope === 'group' || spec.labels?.[GITLAB_JOB_LABEL] !== undefined || (by.kind === 'job' && by.job.inCi === true)
  );
}

/** Answers a submission that the state knows already, by its id or its key. @returns the id of a new one */
function knownSubmission(state: ClusterState, command: SubmitCommand, by: KeyOwner): JobId | CommandResult {
  const { id: given, idempotency, batch } = command;
  const id = batch === undefined ? given : lineUnderKey(state, batch, by);
  if (typeof id !== 'string') return id;
  const live = state.jobs.get(id);
  if (live !== undefined) {
    return live.submittedBy === by.id
      ? { ok: true, job: id, existed: true }
      : refuse('conflict', 'the id is already in use');
  }
  return knownRequest(state, idempotency, keyOwnerOf(command, by), 'job') ?? id;
}

function noteKey(changes: ChangeSet, command: SubmitCommand, by: KeyOwner, { id, plan }: Job): Refusal | null {
  if (command.batch !== undefined) return noteLine(changes, command.batch, by, plan.project);
  return noteRequest(changes, command.idempotency, keyOwnerOf(command, by), { job: id }, plan.project);
}

function meetDependencies(job: Job, outcomes: ReadonlyMap<JobId, FinalState>, now: Moment): Job {
  let met = job;
  for (const [on, outcome] of outcomes) if (met.state === 'waiting') met = meetDependency(met, on, outcome, now);
  return met;
}

/** Assigns the job to the runner that its proposer chose, if the job may still start there now. */
function placeAtOnce({ state, now }: ChangeSet, job: Job, placement: Placement | null): Job {
  if (job.state !== 'queued' || placement === null || !nothingWaitsAhead(state, job.plan)) return job;
  if (checkPlacement(state, job, placement) !== null) return job;
  const placed = assignJob(job, 1, { placement, takesOverFrom: null }, now);
  return isJob(placed) ? placed : job;
}

/** A job submits its own children, to its own group or to one that it created. */
function permitChild(state: ClusterState, caller: JobCaller, { spec: given }: SubmitCommand): Refusal | null {
  const { limits, plan } = caller.job;
  const spec = limits === undefined ? given : { project: plan.project, ...given };
  if (spec.parent !== caller.job.id) return refuse('forbidden', 'a job can submit only its own children', 'parent');
  const { group } = spec;
  const mayJoin =
    group === undefined || group === caller.job.plan.group || state.groups.get(group)?.createdBy === caller.id;
  if (!mayJoin) return refuse('forbidden', 'a job can submit only to its own group or to one that it created', 'group');
  if (caller.access?.state === 'granted')
    return refusePrivateSecrets({ ...caller.job.spec, inCi: caller.job.inCi }, spec);
  if (!sharesSecrets(caller.job, spec)) {
    return refuse(
      'forbidden',
      'a job can pass on only secrets that it has itself, unless its access is "project"',
      'secrets',
    );
  }
  if (spec.caches === undefined || !isFromOtherProject(caller.job, spec)) return null;
  return refuse('forbidden', 'caches: a job cannot use those of another project through its children', 'caches');
}

/** Caches are what later jobs of a project run. Without the ancestors, a child could get them for its own children. */
function isFromOtherProject({ plan, fromOtherProject }: LiveJob, child: JobSpec): boolean {
  return fromOtherProject === true || projectOf(child) !== plan.project;
}

function projectOf({ project = DEFAULT_NAME }: JobSpec): string {
  return project;
}

/** A job passes on only secrets that it has itself: a child must not give it those of other jobs of its project. */
function sharesSecrets({ plan, spec }: LiveJob, child: JobSpec): boolean {
  const named = secretsOf(child);
  const own: readonly string[] = spec.secrets ?? [];
  return named.length === 0 || (projectOf(child) === plan.project && named.every(({ name }) => own.includes(name)));
}

function whyNoMachine(state: ClusterState, plan: JobPlan): Infeasible | null {
  const marginMs = clusterHas(state, 'lifetimeMargin') ? LIFETIME_MARGIN_MS : 0;
  const isInTime = marginMs === 0 || state.pools.values().every((pool) => outlasts(pool, plan));
  if (isInTime && someRunnerCouldHold(state, plan)) return null;
  return whyInfeasible(state.runners.values(), plan, state.pools.values(), marginMs);
}
