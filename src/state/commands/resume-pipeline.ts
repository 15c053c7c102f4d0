import type { Principal } from '../../access/auth.ts';
import { secretKey } from '../../access/secret.ts';
import type { GroupId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { expiryOfPipeline, GROUP_LABELS, type PipelineSubject, wokenPipeline } from '../../pipelines/pipeline.ts';
import { ownerFor } from '../access/delegation.ts';
import { type Caller, mayIn } from '../access/permissions.ts';
import { projectsOfGroup } from '../access/projects.ts';
import { isId, isName, listOf, oneOf, optional, orNull, shape } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { permitOwnGroup } from '../jobs/groups.ts';
import { roomForPipeline } from '../pipelines/pipeline-room.ts';
import { NOT_STARTED, refuseReopening, refuseWaking, removePipeline, reopenPipeline } from '../pipelines/pipelines.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import type { ClusterState } from '../tables/state.ts';
import { isOwnSecret, SUBJECT_CHECKS } from './create-pipeline.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Makes the caller the owner of a pipeline. A group that version 0.2 created for a pipeline becomes one. */
export interface ResumePipelineCommand {
  readonly kind: 'resumePipeline';
  readonly id: GroupId;
  /** `reopen`: it runs again although it has ended, so that jobs start which a cancellation has kept from it. */
  readonly ifEnded: 'keep' | 'reopen';
  /**
   * Plays or retries jobs: the label `pipeline.decisions` of the group changes to another digest, and the pipeline runs
   * again. It is refused with `conflict` if the label has changed meanwhile. With `keep`, the group must be open.
   */
  readonly decisions?: { readonly from: string | null; readonly to: string };
  /** What the record of a pipeline of version 0.2 says. Absent: it is not known. */
  readonly adopt?: PipelineSubject & { readonly secrets: readonly string[] };
}

const isAdoption = shape({ ...SUBJECT_CHECKS, secrets: listOf(LIMITS.jobSecrets, isOwnSecret) });

export const resumePipeline: CommandDefinition<ResumePipelineCommand> = {
  kind: 'resumePipeline',
  feature: 'pipelines',
  isValid: fieldsOf<ResumePipelineCommand>({
    id: isId,
    ifEnded: oneOf('keep', 'reopen'),
    decisions: optional(shape({ from: orNull(isName), to: isName })),
    adopt: optional(isAdoption),
  }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfGroup,
  permitJob: (state, caller, { id }) => permitOwnGroup(state, caller, id),
  audit: (command) => ({ action: actionOf(command), kind: 'pipeline', objects: [command.id] }),
  apply: resume,
};

function actionOf({ decisions, ifEnded }: ResumePipelineCommand): string {
  if (decisions === undefined) return 'resumePipeline';
  return ifEnded === 'reopen' ? 'retryPipeline' : 'playPipeline';
}

function resume(changes: ChangeSet, command: ResumePipelineCommand, caller: Caller): CommandResult {
  const { state, now } = changes;
  const { id, ifEnded, decisions } = command;
  const owner = ownerFor(state, caller);
  if ('code' in owner) return owner;
  const known = state.pipelines.get(id);
  const runs = ifEnded === 'reopen' || decisions !== undefined || known?.status === 'running';
  const refusal =
    refuseDecisions(state, command) ??
    (ifEnded === 'reopen' ? refuseReopening(state, id) : null) ??
    (runs ? refuseWaking(state, id) : null) ??
    (known === undefined ? adopt(changes, command, caller, owner) : null);
  if (refusal !== null) return refusal;
  const group = state.groups.get(id);
  if (group !== undefined && decisions !== undefined)
    changes.putGroup({
      ...group,
      labels: { ...group.labels, [GROUP_LABELS.decisions]: decisions.to },
      index: now.index,
    });
  if (ifEnded === 'reopen') reopenPipeline(changes, id, owner);
  else if (known !== undefined) changes.putPipeline({ ...(runs ? wokenPipeline(known) : known), owner });
  return DONE;
}

function refuseDecisions({ groups }: ClusterState, { id, ifEnded, decisions }: ResumePipelineCommand): Refusal | null {
  const group = groups.get(id);
  if (group === undefined || decisions === undefined) return null;
  if ((group.labels[GROUP_LABELS.decisions] ?? null) !== decisions.from)
    return refuse('conflict', 'other jobs of the pipeline were played or retried meanwhile; try again');
  return ifEnded === 'reopen' || group.state === 'open' ? null : refuse('wrongState', 'the pipeline has ended');
}

/** It begins as `running`, also if its group has finished: only the controller can compute its status. */
function adopt(changes: ChangeSet, command: ResumePipelineCommand, caller: Caller, owner: Principal): Refusal | null {
  const { state, now } = changes;
  const { id, adopt: { commit = null, ref = null, source = null, secrets: names = [] } = {} } = command;
  const group = state.groups.get(id);
  const record = group?.labels[GROUP_LABELS.record];
  if (group === undefined || record === undefined) return refuse('notFound', `no pipeline has the id ${id}`);
  // It would start a pipeline that is not counted as one of its own.
  if (caller.kind === 'job') return refuse('forbidden', 'a job cannot make a pipeline of a group');
  if (expiryOfPipeline(group) <= now.at) return refuse('gone', 'the pipeline has expired (pipelineTtlMs)');
  const { project, name, createdBy, createdAt, labels } = group;
  // They are removed with the pipeline, so the caller must be allowed to delete them.
  const secrets = (mayIn(caller, 'secrets:write', project) ? [...new Set(names)] : [])
    .flatMap((own) => state.secrets.get(secretKey({ project, name: own })) ?? [])
    .filter(({ partOf }) => partOf === undefined);
  const secretBytes = secrets.reduce((sum, { sealed }) => sum + (sealed?.length ?? 0), 0);
  const removed = roomForPipeline(state, project, secretBytes);
  if ('code' in removed) return removed;

  for (const old of removed) removePipeline(changes, old.id);
  for (const secret of secrets) changes.put(state.secrets, secretKey(secret), { ...secret, partOf: 'pipeline' });
  changes.putGroup({ ...group, pipeline: true, index: now.index });
  const described = { id, project, name, record, origin: labels[GROUP_LABELS.origin] ?? null, commit, ref, source };
  const created = { job: null, createdBy, owner, createdAt };
  changes.putPipeline({ ...described, ...created, ...NOT_STARTED, secrets: secrets.map((secret) => secret.name) });
  return null;
}
