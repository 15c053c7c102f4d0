import type { Principal } from '../../../src/access/auth.ts';
import { secretKey } from '../../../src/access/secret.ts';
import {
  type ChecksOf,
  eachOf,
  isAnyGroupId,
  isCount,
  isKeyPart,
  isName,
  isNewGroupId,
  isNewJobId,
  listOf,
  matching,
  oneOf,
  optional,
  orNull,
  partialShape,
  shape,
  textUpTo,
} from '../../../src/base/checks.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../../src/base/refusal.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { nameKey, PIPELINE_SPACE } from '../../../src/content/content-name.ts';
import { closeGroup, createGroup } from '../../../src/jobs/group.ts';
import {
  expiryOfPipeline,
  GROUP_LABELS,
  isFinished,
  isStuck,
  isUnderWay,
  OWN_SECRET,
  type Pipeline,
  type PipelineSubject,
  wokenPipeline,
} from '../rules/pipelines/pipeline.ts';
import { PIPELINE_JOB_STATUSES, PIPELINE_STATUSES } from '../rules/pipelines/statuses.ts';
import {
  type AuditedCommand,
  type CommandOf,
  defineLogCommand,
  DONE,
  isIdempotency,
  isSealed,
  knownRequest,
  limitedRightsOf,
  noteRequest,
  ownerFor,
  permitOwnGroup,
  permitWithAccess,
  projectsOfGroup,
  repeatedRequest,
} from '../../../src/state/layer.ts';
import {
  type Caller,
  type ChangeSet,
  type ClusterState,
  type CommandResult,
  identify,
  mayIn,
} from '../../../src/state/index.ts';
import { notePipelineResult } from './alerts.ts';
import { putEvent, reportAgain, withdrawTrustIfDisconnected } from './repository-events.ts';
import { findPipelineOrigin } from './pipeline-origin.ts';
import {
  assignNumber,
  findPipeline,
  linkToStarter,
  NOT_STARTED,
  playedPipeline,
  putPipeline,
  refuseDisconnected,
  refuseReopening,
  refuseWaking,
  removePipeline,
  reopenPipeline,
  roomForPipeline,
} from './pipelines.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { GitlabTables } from './tables.ts';

const isOwnSecret = matching(OWN_SECRET);
const SUBJECT_FIELDS = {
  commit: orNull(isName),
  ref: orNull(isName),
  source: orNull(isName),
} satisfies ChecksOf<PipelineSubject>;

/** Creates a pipeline together with its group and its secrets. */
export const createPipeline = defineLogCommand({
  kind: 'createPipeline',
  fields: {
    id: isNewGroupId,
    spec: shape({
      ...SUBJECT_FIELDS,
      project: isKeyPart,
      name: orNull(isName),
      record: isName,
      origin: orNull(isName),
      job: orNull(isNewJobId),
    }),
    secrets: listOf(LIMITS.jobSecrets, shape({ name: isOwnSecret, sealed: isSealed })),
    idempotency: orNull(isIdempotency),
    title: optional(isName),
    sources: optional(listOf(LIMITS.namesAtOnce, isName)),
    repository: optional(isName),
    localChanges: optional(oneOf(true)),
    /** The event of a connected repository that the calling job prepares. */
    event: optional(isKeyPart),
  },
  feature: 'pipelines',
  featuresOfFields: ({ title, sources, repository, localChanges, event }) => [
    title !== undefined && 'pipelineNumbers',
    sources !== undefined && 'pipelineSources',
    (repository ?? localChanges ?? event) !== undefined && 'repositories',
  ],
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_, { spec }) => [spec.project],
  permitJob: permitWithAccess,
  audit: ({ id }) => ({ action: 'createPipeline', kind: 'pipeline', objects: [id], effect: 'createOnly' }),
  keeps: ({ spec, sources }) =>
    sources === undefined ? null : { kind: 'trees', project: spec.project, digests: sources },
  addsHistory: () => true,
  apply(changes, command, caller) {
    const { state, now } = changes;
    const { id, spec, secrets, idempotency, title, sources, repository, localChanges, event } = command;
    const { project, name, record, origin, commit, ref, source } = spec;
    const owner = ownerFor(state, caller);
    if (isRefusal(owner)) return owner;
    const known = knownRequest(state, idempotency, caller, 'group');
    if (known !== null) return known;
    const ofEvent = event === undefined ? null : findPipelineOrigin(changes, caller, event, spec);
    if (isRefusal(ofEvent)) return ofEvent;
    if (ofEvent?.kind === 'existing') return { ok: true, group: ofEvent.pipeline, existed: true };
    if (state.groups.has(id)) return refuse('conflict', 'the id is already in use');
    const taken = secrets.find((secret) => state.secrets.has(secretKey({ project, name: secret.name })));
    if (taken !== undefined) return refuse('conflict', `secrets: the name ${taken.name} is already in use`, 'secrets');
    const starter = linkToStarter(state, caller, spec.job);
    if (isRefusal(starter)) return starter;
    const secretBytes = secrets.reduce((sum, { sealed }) => sum + sealed.length, 0);
    const removed = roomForPipeline(state, project, secretBytes);
    if (isRefusal(removed)) return removed;
    const refusal = noteRequest(changes, idempotency, caller, { group: id }, project);
    if (refusal !== null) return refusal;

    for (const old of removed) removePipeline(changes, old.id);
    for (const { name: own, sealed } of secrets) {
      const secret = { project, name: own, sealed, createdAt: now.at, changedAt: now.at, partOf: 'pipeline' } as const;
      changes.put(state.secrets, secretKey(secret), secret);
    }
    const labels = { [GROUP_LABELS.record]: record, ...(origin !== null && { [GROUP_LABELS.origin]: origin }) };
    const group = createGroup(id, { name, project, labels, maxRunning: null, onFailure: 'continue' }, caller.id, now);
    const rights = limitedRightsOf(changes.state, caller, project);
    changes.putGroup({ ...group, ...(rights && { rights }), ...ofEvent?.group, pipeline: true });
    if (ofEvent !== null) putEvent(changes, { ...ofEvent.event, stage: { kind: 'started', pipeline: id } });
    const described = {
      id,
      project,
      name,
      record,
      origin,
      commit,
      ref,
      source,
      ...starter,
      ...(title && { title }),
      ...(sources && { sources }),
      ...(repository && { repository }),
      ...((localChanges || rights?.job?.hasLocalChanges) && { localChanges: true as const }),
      ...(event && { event }),
      ...(ofEvent?.group.trust === 'fork' && { fromFork: true as const }),
      ...(ofEvent && { sequence: ofEvent.event.sequence }),
    };
    const created = { createdBy: caller.id, owner, createdAt: now.at, ...assignNumber(changes, project) };
    // A content name has protected the plan since its upload. From now on the pipeline protects it.
    const plan = nameKey({ space: PIPELINE_SPACE, project, name: record });
    if (clusterHas(state, 'pipelineSources') && state.names.has(plan)) changes.put(state.names, plan, null);
    putPipeline(changes, { ...described, ...created, ...NOT_STARTED, secrets: secrets.map((secret) => secret.name) });
    return { ok: true, group: id };
  },
  repeat: (state, { id, idempotency }, by) => repeatedRequest(state, idempotency, by, { group: id }),
});
export type CreatePipelineCommand = CommandOf<typeof createPipeline>;

/**
 * Stores the summary of a running pipeline, which its controller has computed. A final status also closes the group,
 * unless a job can still be played. The controller must not close the group itself, because a late request would cancel
 * a pipeline that was retried.
 *
 * For a cancelled pipeline, the command replaces only the estimated counts, once, and must repeat the status. To report
 * only a problem, repeat the other fields of the stored pipeline.
 *
 * An outdated summary is refused with `conflict`. The controller then reads the pipeline, its group and its jobs again,
 * in this order.
 */
export const notePipeline = defineLogCommand({
  kind: 'notePipeline',
  fields: {
    id: isAnyGroupId,
    /** The epoch of the pipeline, which was read before its group and its jobs. */
    epoch: isCount,
    /**
     * The log index up to which the controller knows all changes of the jobs. This is the `index` of the group, if that
     * was read before the jobs. It must not decrease. Any status but `running` needs the present `index` of the group
     * or a later one.
     */
    asOf: isCount,
    status: oneOf(...PIPELINE_STATUSES),
    counts: partialShape(eachOf(PIPELINE_JOB_STATUSES, isCount)),
    allowedFailures: optional(isCount),
    problem: orNull(textUpTo(LIMITS.pipelineProblemLength)),
  },
  feature: 'pipelines',
  featuresOfFields: ({ allowedFailures }) => [allowedFailures !== undefined && 'repositories'],
  scope: null,
  system: 'may',
  apply(changes, { id, epoch, asOf, status, counts, allowedFailures, problem }) {
    const { state, now } = changes;
    const found = findPipeline(state, id);
    if (isRefusal(found)) return found;
    const {
      pipeline: { isEstimate, allowedFailures: _, ...pipeline },
      group,
    } = found;
    const isExpected = isEstimate ? status === pipeline.status : pipeline.status === 'running';
    const isCurrent = isExpected && epoch === pipeline.epoch && asOf >= pipeline.asOf;
    if (!isCurrent || (status !== 'running' && asOf < group.index))
      return refuse('conflict', 'the pipeline has changed since this summary was computed');
    const counted = { ...pipeline, counts, ...(allowedFailures !== undefined && { allowedFailures }), asOf };
    if (isEstimate) {
      putPipeline(changes, counted);
      if (status === 'canceled') notePipelineResult(changes, counted);
    } else {
      const hasEnded = isFinished({ status });
      const next = { ...counted, status, problem, finishedAt: hasEnded ? now.at : null };
      putPipeline(changes, next);
      notePipelineResult(changes, next);
      if (hasEnded && (counts.manual ?? 0) === 0 && group.state === 'open') changes.putGroup(closeGroup(group, now));
    }
    if (!isUnderWay({ status, problem })) withdrawTrustIfDisconnected(changes, pipeline);
    return DONE;
  },
});
export type NotePipelineCommand = CommandOf<typeof notePipeline>;

/** Ends a pipeline and cancels its jobs. This works without a controller. */
export const cancelPipeline = defineLogCommand({
  kind: 'cancelPipeline',
  fields: { id: isAnyGroupId },
  feature: 'pipelines',
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfGroup,
  permitJob: (state, caller, { id }) => permitOwnGroup(state, caller, id),
  audit: ({ id }) => ({ action: 'cancelPipeline', kind: 'pipeline', objects: [id] }),
  apply(changes, { id }, { id: by }) {
    const found = findPipeline(changes.state, id);
    if (isRefusal(found)) return found;
    const { pipeline, group } = found;
    if (!isFinished(pipeline) || group.state !== 'finished') changes.cancelGroup(group, by);
    else if (group.cancelled === null) return refuse('alreadyFinal', `the pipeline has ended: ${pipeline.status}`);
    return DONE;
  },
});

const isAdoption = shape({ ...SUBJECT_FIELDS, secrets: listOf(LIMITS.jobSecrets, isOwnSecret) });

const isChangeOfDecisions = shape({ from: orNull(isName), to: isName });

/**
 * Makes the caller the owner of a pipeline, unless it `needsNoNewOwner`. A group that version 0.2 created for a pipeline
 * becomes one.
 */
export const resumePipeline = defineLogCommand({
  kind: 'resumePipeline',
  fields: {
    id: isAnyGroupId,
    /**
     * With `reopen`, a pipeline that has ended runs again, so jobs that a cancellation has prevented can start.
     */
    ifEnded: oneOf('keep', 'reopen'),
    /**
     * Plays or retries jobs: the label `pipeline.decisions` of the group changes to another digest, and the pipeline
     * runs again. The command is refused with `conflict` if the label is no longer `from`. With `keep`, the group must
     * be open.
     */
    decisions: optional(isChangeOfDecisions),
    /** The facts from the record of a pipeline of version 0.2, if they are known. */
    adopt: optional(isAdoption),
  },
  feature: 'pipelines',
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfGroup,
  permitJob: (state, caller, { id }) => permitOwnGroup(state, caller, id),
  audit: (command): AuditedCommand => ({ action: auditedAction(command), kind: 'pipeline', objects: [command.id] }),
  apply(changes, command, caller): CommandResult {
    const { state, now } = changes;
    const { id, ifEnded, decisions } = command;
    const owner = ownerFor(state, caller);
    if (isRefusal(owner)) return owner;
    const known = state.of(GitlabTables).pipelines.get(id);
    const runs = ifEnded === 'reopen' || decisions !== undefined || known?.status === 'running';
    const refusal =
      refuseDecisions(state, command) ??
      (decisions === undefined ? null : refuseDisconnected(state, id)) ??
      (ifEnded === 'reopen' ? refuseReopening(state, id) : null) ??
      (runs ? refuseWaking(state, id) : null) ??
      (known === undefined ? adoptGroup(changes, command, caller, owner) : null);
    if (refusal !== null) return refusal;
    const group = state.groups.get(id);
    if (group !== undefined && decisions !== undefined)
      changes.putGroup({
        ...group,
        labels: { ...group.labels, [GROUP_LABELS.decisions]: decisions.to },
        index: now.index,
      });
    if (ifEnded === 'reopen') reopenPipeline(changes, id, owner);
    else if (known !== undefined && decisions !== undefined)
      putPipeline(changes, { ...playedPipeline(state, known), owner });
    else if (known !== undefined) {
      const keepsOwner = needsNoNewOwner(state, known, now.at);
      putPipeline(changes, { ...(runs ? wokenPipeline(known) : known), owner: keepsOwner ? known.owner : owner });
    }
    return DONE;
  },
});
export type ResumePipelineCommand = CommandOf<typeof resumePipeline>;

/** Whether a connected repository's pipeline is in order, so that watching it must not add the limits of a caller. */
function needsNoNewOwner(state: ClusterState, pipeline: Pipeline, at: Timestamp): boolean {
  return pipeline.event !== undefined && !isStuck(pipeline) && !isRefusal(identify(state, pipeline.owner, at));
}

function auditedAction({ decisions, ifEnded }: ResumePipelineCommand): string {
  if (decisions === undefined) return 'resumePipeline';
  return ifEnded === 'reopen' ? 'retryPipeline' : 'playPipeline';
}

/** Gives a pipeline the decisions in which a newer commit has superseded some of its jobs. The leader proposes this. */
export const supersedeJobs = defineLogCommand({
  kind: 'supersedeJobs',
  fields: { id: isAnyGroupId, decisions: isChangeOfDecisions },
  feature: 'repositories',
  scope: null,
  system: 'may',
  apply(changes, { id, decisions }): CommandResult {
    const found = findPipeline(changes.state, id);
    if (isRefusal(found)) return found;
    const refusal = refuseDecisions(changes.state, { id, decisions, ifEnded: 'keep' });
    if (refusal !== null) return refusal;
    const { group, pipeline } = found;
    const labels = { ...group.labels, [GROUP_LABELS.decisions]: decisions.to };
    changes.putGroup({ ...group, labels, index: changes.now.index });
    // `putPipeline` would set `epochIndex`, which spares the pipeline from the pushes that have already arrived.
    changes.put(changes.state.of(GitlabTables).pipelines, id, { ...wokenPipeline(pipeline), index: changes.now.index });
    reportAgain(changes, pipeline);
    return DONE;
  },
});

function refuseDecisions(
  { groups }: ClusterState,
  { id, ifEnded, decisions }: Pick<ResumePipelineCommand, 'id' | 'ifEnded' | 'decisions'>,
): Refusal | null {
  const group = groups.get(id);
  if (group === undefined || decisions === undefined) return null;
  if ((group.labels[GROUP_LABELS.decisions] ?? null) !== decisions.from)
    return refuse('conflict', 'other jobs of the pipeline were played or retried meanwhile; try again');
  return ifEnded === 'reopen' || group.state === 'open' ? null : refuse('wrongState', 'the pipeline has ended');
}

/**
 * Makes a pipeline of a group that version 0.2 created. The pipeline begins as `running` even if its group has
 * finished, because only the controller can compute its status.
 */
function adoptGroup(
  changes: ChangeSet,
  command: ResumePipelineCommand,
  caller: Caller,
  owner: Principal,
): Refusal | null {
  const { state, now } = changes;
  const { id, adopt: { commit = null, ref = null, source = null, secrets: names = [] } = {} } = command;
  const group = state.groups.get(id);
  const record = group?.labels[GROUP_LABELS.record];
  if (group === undefined || record === undefined) return refuse('notFound', `no pipeline has the id ${id}`);
  // A job may not adopt a group, because it could then evade the limits on the pipelines that jobs start.
  if (caller.kind === 'job') return refuse('forbidden', 'a job cannot make a pipeline of a group');
  if (expiryOfPipeline(group) <= now.at) return refuse('gone', 'the pipeline has expired (pipelineTtlMs)');
  const { project, name, createdBy, createdAt, labels } = group;
  // The secrets are removed with the pipeline, so they are adopted only if the caller may delete them.
  const secrets = (mayIn(caller, 'secrets:write', project) ? [...new Set(names)] : [])
    .flatMap((own) => state.secrets.get(secretKey({ project, name: own })) ?? [])
    .filter(({ partOf }) => partOf === undefined);
  const secretBytes = secrets.reduce((sum, { sealed }) => sum + (sealed?.length ?? 0), 0);
  const removed = roomForPipeline(state, project, secretBytes);
  if (isRefusal(removed)) return removed;

  for (const old of removed) removePipeline(changes, old.id);
  for (const secret of secrets) changes.put(state.secrets, secretKey(secret), { ...secret, partOf: 'pipeline' });
  changes.putGroup({ ...group, pipeline: true, index: now.index });
  const described = { id, project, name, record, origin: labels[GROUP_LABELS.origin] ?? null, commit, ref, source };
  const created = { job: null, createdBy, owner, createdAt };
  putPipeline(changes, { ...described, ...created, ...NOT_STARTED, secrets: secrets.map((secret) => secret.name) });
  return null;
}
