import { isId, isNewJobId, listOf, oneOf, optional, orNull } from '../../base/checks.ts';
import type { JobId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import type { Moment } from '../../base/time.ts';
import type { Author } from '../../jobs/group.ts';
import { isolationOf } from '../../jobs/isolation.ts';
import { isOfProtectedRef } from '../../jobs/caches.ts';
import { deploymentAround } from '../../jobs/debug-copy.ts';
import type { FinalState, Job, Placement } from '../../jobs/job.ts';
import { KEEPS_RESOURCE_GROUP_LABEL } from '../../jobs/kept-resource-group.ts';
import { assignJob, meetDependency, type Submission, submitJob } from '../../jobs/lifecycle.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import { hasLocalChanges } from '../../jobs/ref-trust.ts';
import { isWithinReusableJob } from '../../jobs/reusable-job.ts';
import { featuresOfSpec } from '../../jobs/spec-level.ts';
import { isTraceparent } from '../../jobs/traceparent.ts';
import { submitterOf } from '../access/delegation.ts';
import type { Caller } from '../access/permissions.ts';
import { isFromOtherProject, isolateChild, permitChild } from '../admission/child-jobs.ts';
import { isPlacement, isSpec } from '../admission/field-checks.ts';
import { limitAuthoredJob, type LimitedJob, scopePriority } from '../admission/limited-jobs.ts';
import { planSubmission } from '../admission/planning.ts';
import { isUnprotectedCaller, limitProtection } from '../admission/protected-refs.ts';
import { refuseMoreJobs } from '../admission/quotas.ts';
import { findRelatedJobs, isKnownOutcome } from '../admission/related-jobs.ts';
import { limitToTrust, mayUseProtection } from '../admission/verified-refs.ts';
import {
  chooseKeyOwner,
  isBatchKey,
  isIdempotency,
  type KeyOwner,
  knownRequest,
  lineUnderKey,
  noteLine,
  noteRequest,
  permitGroupKey,
  repeatedLine,
  repeatedRequest,
} from '../jobs/idempotency.ts';
import { accountForChild, accountForStranger, withImagesOfParent } from '../jobs/reusable-parents.ts';
import { devicesFor } from '../placement/held-devices.ts';
import { checkPlacement, nothingWaitsAhead } from '../placement/placement.ts';
import type { ChangeSet, CommandResult } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { hooksOf, ownerOfGroup } from '../tables/layer-hooks.ts';
import { withoutPastRestarts } from '../tables/restarting-workers.ts';
import type { ClusterState } from '../tables/state.ts';
import { isJob, runnerNamesAt } from './attempts.ts';
import { type CommandOf, defineLogCommand, contentKeptBySpec } from './definition.ts';
import { joinShared, repeatedShare } from './shared-jobs.ts';

/** Creates a job, and assigns it at once if its proposer has found room for it. */
export const submit = defineLogCommand({
  kind: 'submit',
  fields: {
    id: isNewJobId,
    spec: isSpec,
    /**
     * The runner that the proposer chose. It is used if the job still fits there and no queued job comes first.
     * Otherwise the job is queued.
     */
    placement: orNull(isPlacement),
    idempotency: orNull(isIdempotency),
    /** With `group`, the key of `idempotency` belongs to the job's group. By default it belongs to the proposer. */
    keyScope: optional(oneOf('group')),
    /** Replaces `idempotency` for a line of a batch that is sent under one key. */
    batch: optional(isBatchKey),
    /** The outcomes of the job's dependencies that are already final. */
    outcomes: optional(listOf(LIMITS.dependencies, isKnownOutcome)),
    /** A key for deduplication: if an unfinished job was submitted under the same key, the proposer gets that job. */
    shareKey: optional(isId),
    /** See `Job.traceparent`. */
    traceparent: optional(isTraceparent),
    /** Set if a thread of the proposing member submits the job to a group that has a `RefTrust`. */
    byCluster: optional(oneOf(true)),
  },
  featuresOfFields: ({ spec, keyScope, traceparent, byCluster }) => [
    ...featuresOfSpec(spec),
    keyScope !== undefined && 'idempotencyPerGroup',
    traceparent !== undefined && 'traces',
    byCluster !== undefined && 'repositories',
  ],
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_, { spec }) => [spec.project ?? DEFAULT_NAME],
  permitJob: permitChild,
  audit: ({ id }) => ({ action: 'submitJob', kind: 'job', objects: [id], effect: 'createOnly' }),
  keeps: ({ spec }) => contentKeptBySpec(spec),
  apply(changes, command, caller): CommandResult {
    const limited = limitSubmission(changes.state, command, caller);
    if (isRefusal(limited)) return limited;
    const { spec, ...origin } = limited;
    return submitAs(changes, { ...command, spec }, caller, origin);
  },
  repeat(state, command, by) {
    const { id, idempotency, batch, shareKey } = command;
    if (shareKey !== undefined) return repeatedShare(state, shareKey, id);
    if (batch !== undefined) return repeatedLine(state, batch, id, by);
    return repeatedRequest(state, idempotency, chooseKeyOwner(command, by), { job: id });
  },
});
export type SubmitCommand = CommandOf<typeof submit>;

/** The fields in which a job records where it came from. */
type Origin = Pick<Job, 'schedule' | 'fromOtherProject' | 'limits' | 'trust'>;

/**
 * Creates the job of a caller whose rights have been checked. Schedules and layers also submit through
 * this. The order of the refusals must stay, because a schedule stores the one that it gets.
 */
export function submitAs(changes: ChangeSet, command: SubmitCommand, by: Caller, origin: Origin): CommandResult {
  const { state } = changes;
  const { cluster } = state;
  if (cluster === null) return refuse('wrongState', 'the cluster has not been created yet');
  const id = newIdOrExistingJob(changes, command, by);
  if (typeof id !== 'string') return id;

  const trusted = limitToTrust(state, command, by, origin.trust);
  if (isRefusal(trusted)) return trusted;
  const { spec, trust } = trusted;
  const planned = refuseMoreJobs(state, spec) ?? planSubmission(state, spec, changes.now.at);
  if (isRefusal(planned)) return planned;
  const numbered = { id, sequence: cluster.submissions + 1, ...planned };
  const job = createJob(changes, command, by, numbered, trust === undefined ? origin : { ...origin, trust });
  if (isRefusal(job)) return job;
  const tooManyKeys = noteKey(changes, command, by, job);
  if (tooManyKeys !== null) return tooManyKeys;

  state.cluster = { ...withoutPastRestarts(cluster, changes.now.at), submissions: job.sequence };
  const admitted = placeAtOnce(changes, changes.admit(null, job), command.placement);
  changes.putJob(null, admitted);
  accountForChild(changes, admitted);
  accountForStranger(changes, admitted);
  return { ok: true, job: id };
}

const HELPER_WITHOUT_SYSTEM = refuse(
  'invalidRequest',
  'reuse.system: a helper runs the programs of its machine, so give a name for what it uses there',
  'reuse.system',
);

/** Returns the record of a new job, which is queued unless it has to wait for other jobs or for a time. */
function createJob(
  { state, now }: ChangeSet,
  command: SubmitCommand,
  by: Caller,
  { id, sequence, spec, plan }: Pick<Job, 'id' | 'sequence' | 'spec' | 'plan'>,
  origin: Origin,
): Job | Refusal {
  // The helper of a pipeline's job only moves files.
  const hasOwnHelper = spec.helper !== undefined && !isOfPipeline(state, command);
  if (hasOwnHelper && spec.reuse !== undefined && spec.reuse.system === undefined) return HELPER_WITHOUT_SYSTEM;
  const related = findRelatedJobs(state, plan, command.outcomes, by);
  if (isRefusal(related)) return related;
  const depth = depthInPipeline(state, command, related.depth);
  if (typeof depth !== 'number') return depth;
  const { shareKey, traceparent } = command;
  const submission: Submission = {
    id,
    spec,
    ...scopePriority(state, plan, origin.limits),
    submittedBy: by.id,
    sequence,
    depth,
    missing: related.missing,
    ...origin,
    ...(shareKey !== undefined && { shared: { key: shareKey, holders: 1 } }),
    ...submitterOf(state, by, spec),
    ...(spec.access === 'project' && isInCi(state, command, by) && { inCi: true }),
    ...(spec.reuse !== undefined &&
      mayUseProtection(state, { ...origin, spec }) &&
      isTrustedByProtectedRefs(state, { ...command, spec }, by) && { hasProtectedResults: true }),
    ...(by.kind === 'job' && isWithinReusableJob(by.job) && { belowReusableJob: true }),
    ...marksFromAbove(state, plan),
    ...(keepsResourceGroup(state, spec) && { keepsResourceGroup: true }),
    ...(traceparent !== undefined && { traceparent }),
  };
  return meetDependencies(submitJob(submission, now), related.outcomes, now);
}

function keepsResourceGroup(state: ClusterState, { resourceGroup, labels }: Job['spec']): boolean {
  const isAsked = resourceGroup !== undefined && labels?.[KEEPS_RESOURCE_GROUP_LABEL] === 'true';
  return isAsked && clusterHas(state, 'keptResourceGroups');
}

function isOfPipeline({ groups }: ClusterState, { keyScope, spec: { group } }: SubmitCommand): boolean {
  return keyScope === 'group' && group !== undefined && groups.get(group)?.pipeline === true;
}

/** Returns what a job inherits from its parent, the job that waits for it, or the job that has started its pipeline. */
function marksFromAbove(
  state: ClusterState,
  { parent, awaitedBy, group }: Job['plan'],
): Pick<Job, 'deploymentAbove' | 'belowProtectedRef'> {
  if (!clusterHas(state, 'debugCopies')) return {};
  const id = parent ?? awaitedBy;
  const above = id === undefined ? undefined : state.jobs.get(id);
  const author = group === null ? undefined : state.groups.get(group)?.rights?.job;
  const environment = (above && deploymentAround(above)) ?? author?.deployment;
  const isBelowJob = above !== undefined && (above.belowProtectedRef === true || isOfProtectedRef(above.spec));
  const isBelowAuthor = author?.belowProtectedRef === true || author?.ofProtectedRef === true;
  return {
    ...(environment !== undefined && { deploymentAbove: environment }),
    ...((isBelowJob || isBelowAuthor) && { belowProtectedRef: true }),
  };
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
  const names = runnerNamesAt(state, placement, job);
  const devices = devicesFor(state, placement, job);
  const placed = assignJob(job, 1, { placement, takesOverFrom: null, names, devices }, now);
  return isJob(placed) ? placed : job;
}

// Special case: the same job is submitted again.

/** Returns the id for a new job, or the answer if one exists with this id, idempotency key or share key. */
function newIdOrExistingJob(changes: ChangeSet, command: SubmitCommand, by: KeyOwner): JobId | CommandResult {
  const { state } = changes;
  const { id: given, idempotency, batch } = command;
  const id = batch === undefined ? given : lineUnderKey(state, batch, by);
  if (typeof id !== 'string') return id;
  const live = state.jobs.get(id);
  if (live !== undefined) {
    return live.submittedBy === by.id
      ? { ok: true, job: id, existed: true }
      : refuse('conflict', 'the id is already in use');
  }
  return (
    knownRequest(state, idempotency, chooseKeyOwner(command, by), 'job') ?? joinShared(changes, command.shareKey) ?? id
  );
}

function noteKey(changes: ChangeSet, command: SubmitCommand, by: KeyOwner, { id, plan }: Job): Refusal | null {
  if (command.batch !== undefined) return noteLine(changes, command.batch, by, plan.project);
  return noteRequest(changes, command.idempotency, chooseKeyOwner(command, by), { job: id }, plan.project);
}

// Special case: the caller is a limited token, a job, or the owner of a group.

/** Returns the spec within the limits of those on whose behalf it is submitted. Without limits it is unchanged. */
function limitSubmission(state: ClusterState, command: SubmitCommand, caller: Caller): (LimitedJob & Origin) | Refusal {
  const author = findGroupAuthor(state, command);
  const given = permitGroupKey(state, command, caller) ?? limitProtection(state, caller, author, command);
  const limited = isRefusal(given) ? given : limitAuthoredJob(author, caller, given);
  if (isRefusal(limited) || caller.kind !== 'job') return limited;
  const spec = isolateChild({ ...caller.job.spec, isolation: isolationOf(caller.job.spec) }, limited.spec);
  if (isRefusal(spec)) return spec;
  const isMarked = clusterHas(state, 'projectOfSubmitter') && isFromOtherProject(caller.job, spec);
  return { ...limited, spec: withImagesOfParent(caller.job, spec), ...(isMarked && { fromOtherProject: true }) };
}

/**
 * Returns the rights of the group's creator for a job that is submitted under a key of its group. Such a job continues
 * the creator's work, as the jobs of a pipeline do.
 */
function findGroupAuthor(state: ClusterState, { keyScope, spec: { group } }: SubmitCommand): Author | undefined {
  if (keyScope === undefined || group === undefined) return undefined;
  const author = state.groups.get(group)?.rights;
  if (author?.job === undefined) return author;
  const secrets = [...(author.job.secrets ?? []), ...(ownerOfGroup(state, group)?.secrets ?? [])];
  return { ...author, job: { ...author.job, secrets } };
}

/**
 * Returns the depth of a job. The jobs of a pipeline are nested below the job that started it, so that pipelines cannot
 * start each other forever.
 */
function depthInPipeline(state: ClusterState, command: SubmitCommand, ownDepth: number): number | Refusal {
  const depth = Math.max(ownDepth, (findGroupAuthor(state, command)?.job?.depth ?? -1) + 1);
  if (depth <= LIMITS.childDepth) return depth;
  return refuse('childLimit', `group: jobs start pipelines at most ${LIMITS.childDepth} deep (childDepth)`, 'group');
}

/**
 * Returns whether a job belongs to a CI run: it is submitted under a key of its group (as the jobs of pipelines are),
 * its parent is in CI, or a layer says so. A client that fakes one of these conditions only restricts its own job.
 */
function isInCi(state: ClusterState, command: SubmitCommand, by: Caller): boolean {
  return (by.kind === 'job' && by.job.inCi === true) || hasOwnRef(state, command);
}

function hasOwnRef(state: ClusterState, { spec, keyScope }: SubmitCommand): boolean {
  return keyScope === 'group' || hooksOf(state).some((layer) => layer.isCiJob?.(spec) === true);
}

/** A job that has no ref of its own is trusted as far as its submitter is, as for the build cache. */
function isTrustedByProtectedRefs(state: ClusterState, command: SubmitCommand, by: Caller): boolean {
  if (hasLocalChanges(command.spec)) return false;
  return isOfProtectedRef(command.spec) || !(hasOwnRef(state, command) || isUnprotectedCaller(state, by));
}
