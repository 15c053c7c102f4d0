import { secretKey } from '../../access/secret.ts';
import type { GroupId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { createGroup } from '../../jobs/group.ts';
import { GROUP_LABELS, OWN_SECRET, type Pipeline, type PipelineSubject } from '../../pipelines/pipeline.ts';
import { ownerFor, permitWithAccess } from '../access/delegation.ts';
import type { Caller } from '../access/permissions.ts';
import { limitedRightsOf } from '../admission/limited-jobs.ts';
import {
  type Check,
  type ChecksOf,
  isKeyPart,
  isName,
  isNewGroupId,
  isNewJobId,
  listOf,
  orNull,
  shape,
} from '../checks/checks.ts';
import type { CommandResult } from '../checks/command-result.ts';
import { type Idempotency, isIdempotency, knownRequest, noteRequest, repeatedRequest } from '../jobs/idempotency.ts';
import { starterOf } from '../pipelines/lineage.ts';
import { roomForPipeline } from '../pipelines/pipeline-room.ts';
import { NOT_STARTED, removePipeline } from '../pipelines/pipelines.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';
import { isSealed } from './set-secret.ts';

/** Creates a pipeline together with its group and its secrets. */
export interface CreatePipelineCommand {
  readonly kind: 'createPipeline';
  readonly id: GroupId;
  readonly spec: PipelineSubject & Pick<Pipeline, 'project' | 'name' | 'record' | 'origin' | 'job'>;
  readonly secrets: readonly { readonly name: string; readonly sealed: string }[];
  readonly idempotency: Idempotency | null;
}

export const isOwnSecret: Check = (name) => typeof name === 'string' && OWN_SECRET.test(name);
export const SUBJECT_CHECKS = {
  commit: orNull(isName),
  ref: orNull(isName),
  source: orNull(isName),
} satisfies ChecksOf<PipelineSubject>;

export const createPipeline: CommandDefinition<CreatePipelineCommand> = {
  kind: 'createPipeline',
  feature: 'pipelines',
  isValid: fieldsOf<CreatePipelineCommand>({
    id: isNewGroupId,
    spec: shape({
      ...SUBJECT_CHECKS,
      project: isKeyPart,
      name: orNull(isName),
      record: isName,
      origin: orNull(isName),
      job: orNull(isNewJobId),
    } satisfies ChecksOf<CreatePipelineCommand['spec']>),
    secrets: listOf(LIMITS.jobSecrets, shape({ name: isOwnSecret, sealed: isSealed })),
    idempotency: orNull(isIdempotency),
  }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_, { spec }) => [spec.project],
  permitJob: permitWithAccess,
  audit: ({ id }) => ({ action: 'createPipeline', kind: 'pipeline', objects: [id], effect: 'createOnly' }),
  apply: create,
  repeat: (state, { id, idempotency }, by) => repeatedRequest(state, idempotency, by, { group: id }),
};

function create(changes: ChangeSet, command: CreatePipelineCommand, caller: Caller): CommandResult {
  const { state, now } = changes;
  const { id, spec, secrets, idempotency } = command;
  const { project, name, record, origin, commit, ref, source } = spec;
  const owner = ownerFor(state, caller);
  if ('code' in owner) return owner;
  const known = knownRequest(state, idempotency, caller, 'group');
  if (known !== null) return known;
  if (state.groups.has(id)) return refuse('conflict', 'the id is already in use');
  const taken = secrets.find((secret) => state.secrets.has(secretKey({ project, name: secret.name })));
  if (taken !== undefined) return refuse('conflict', `secrets: the name ${taken.name} is already in use`, 'secrets');
  const starter = starterOf(state, caller, spec.job);
  if ('code' in starter) return starter;
  const secretBytes = secrets.reduce((sum, { sealed }) => sum + sealed.length, 0);
  const removed = roomForPipeline(state, project, secretBytes);
  if ('code' in removed) return removed;
  const refusal = noteRequest(changes, idempotency, caller, { group: id }, project);
  if (refusal !== null) return refusal;

  for (const old of removed) removePipeline(changes, old.id);
  for (const { name: own, sealed } of secrets) {
    const secret = { project, name: own, sealed, createdAt: now.at, changedAt: now.at, partOf: 'pipeline' } as const;
    changes.put(state.secrets, secretKey(secret), secret);
  }
  const labels = { [GROUP_LABELS.record]: record, ...(origin !== null && { [GROUP_LABELS.origin]: origin }) };
  const group = createGroup(id, { name, project, labels, maxRunning: null, onFailure: 'continue' }, caller.id, now);
  const rights = limitedRightsOf(caller, project);
  changes.putGroup({ ...group, ...(rights && { rights }), pipeline: true });
  const described = { id, project, name, record, origin, commit, ref, source, ...starter };
  const created = { createdBy: caller.id, owner, createdAt: now.at };
  changes.putPipeline({ ...described, ...created, ...NOT_STARTED, secrets: secrets.map((secret) => secret.name) });
  return { ok: true, group: id };
}
