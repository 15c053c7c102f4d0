import type { Principal } from '../../access/auth.ts';
import { secretKey } from '../../access/secrets/secret.ts';
import type { GroupId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { expiryOfPipeline, GROUP_LABELS, type PipelineSubject, wokenPipeline } from '../../pipelines/pipeline.ts';
import { ownerFor } from '../access/delegation.ts';
import { type Caller, mayIn } from '../access/permissions.ts';
import { projectsOfGroup } from '../access/projects.ts';
import { refuseOverShare } from '../admission/shared-limits.ts';
import { isId, listOf, oneOf, shape } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { permitOwnGroup } from '../jobs/groups.ts';
import { roomForPipeline } from '../pipelines/pipeline-room.ts';
import { NOT_STARTED, refuseReopening, removePipeline, reopenPipeline } from '../pipelines/pipelines.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { isOwnSecret, SUBJECT_CHECKS } from './create-pipeline.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/**
 * Makes the caller the owner of a pipeline. A group that version 0.2 created for a pipeline becomes one. Playing a job is
 * this command and a submission to the group. Retrying jobs is this command and their `retry`, which reopens the pipeline.
 */
export interface ResumePipelineCommand {
  readonly kind: 'resumePipeline';
  readonly id: GroupId;
  /** `reopen`: it runs again although it has ended, so that jobs start which a cancellation has kept from it. */
  readonly ifEnded: 'keep' | 'reopen';
  /** What the record of a pipeline of version 0.2 says. Absent: it is not known. */
  readonly adopt?: PipelineSubject & { readonly secrets: readonly string[] };
}

const isAdoption = shape({ ...SUBJECT_CHECKS, secrets: listOf(LIMITS.jobSecrets, isOwnSecret) });

export const resumePipeline: CommandDefinition<ResumePipelineCommand> = {
  kind: 'resumePipeline',
  level: 3,
  isValid: fieldsOf<ResumePipelineCommand>({
    id: isId,
    ifEnded: oneOf('keep', 'reopen'),
    adopt: (value) => value === undefined || isAdoption(value),
  }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfGroup,
  permitJob: (state, caller, { id }) => permitOwnGroup(state, caller, id),
  audit: ({ id }) => ({ action: 'resumePipeline', kind: 'pipeline', objects: [id] }),
  apply: resume,
};

function resume(changes: ChangeSet, command: ResumePipelineCommand, caller: Caller): CommandResult {
  const { state } = changes;
  const { id, ifEnded } = command;
  const owner = ownerFor(state, caller);
  if ('code' in owner) return owner;
  const known = state.pipelines.get(id);
  const wakes = ifEnded === 'reopen' && known !== undefined && known.status !== 'running';
  const refusal =
    (ifEnded === 'reopen' ? refuseReopening(state, id) : null) ??
    (wakes ? refuseOverShare(state, 'runningPipelines', [known.project, 1]) : null) ??
    (known === undefined ? adopt(changes, command, caller, owner) : null);
  if (refusal !== null) return refusal;
  if (ifEnded === 'reopen') reopenPipeline(changes, id, owner);
  else if (known?.status === 'running') changes.putPipeline({ ...wokenPipeline(known), owner });
  else if (known !== undefined) changes.putPipeline({ ...known, owner });
  return DONE;
}

/** It begins as `running`, also if its group has finished: only the driver can compute its status. */
function adopt(changes: ChangeSet, command: ResumePipelineCommand, caller: Caller, owner: Principal): Refusal | null {
  const { state, now } = changes;
  const { id, adopt: { commit = null, ref = null, source = null, secrets: names = [] } = {} } = command;
  const group = state.groups.get(id);
  const record = group?.labels[GROUP_LABELS.record];
  if (group === undefined || record === undefined) return refuse('notFound', `no pipeline has the id ${id}`);
  if (expiryOfPipeline(group) <= now.at) return refuse('gone', 'the pipeline has expired (pipelineTtlMs)');
  const { project, name, createdBy, createdAt, labels } = group;
  // They are removed with the pipeline, so the caller must be allowed to delete them.
  const secrets = (mayIn(caller, 'secrets:write', project) && caller.kind !== 'job' ? [...new Set(names)] : [])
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
