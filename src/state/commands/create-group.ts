import type { GroupId } from '../../base/ids.ts';
import { createGroup as newGroup, type GroupSpec } from '../../jobs/group.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { limitedRightsOf } from '../admission/limited-jobs.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { refuseOverShare } from '../admission/shared-limits.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type ChecksOf, isName, isNewGroupId, oneOf, optional, orNull, positiveUpTo, shape } from '../checks/checks.ts';
import type { CommandResult } from '../checks/command-result.ts';
import { isLabels } from '../checks/field-checks.ts';
import { type Idempotency, isIdempotency, knownRequest, noteRequest, repeatedRequest } from '../jobs/idempotency.ts';
import type { Caller } from '../access/permissions.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

export interface CreateGroupCommand {
  readonly kind: 'createGroup';
  readonly id: GroupId;
  readonly spec: GroupSpec;
  /** Absent: none. */
  readonly idempotency?: Idempotency | null;
}

const isGroupSpec = shape({
  name: orNull(isName),
  project: isName,
  labels: isLabels,
  maxRunning: orNull(positiveUpTo(LIMITS.groupRunningMax)),
  onFailure: oneOf('continue', 'cancel'),
} satisfies ChecksOf<GroupSpec>);

export const createGroup: CommandDefinition<CreateGroupCommand> = {
  kind: 'createGroup',
  isValid: fieldsOf<CreateGroupCommand>({
    id: isNewGroupId,
    spec: isGroupSpec,
    idempotency: optional(orNull(isIdempotency)),
  }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_, { spec }) => [spec.project],
  permitJob(_, { job: { limits, plan } }, { spec }) {
    if (limits === undefined || spec.project === plan.project) return null;
    return refuse(
      'forbidden',
      `project: this job can create groups only in its own project ${plan.project}`,
      'project',
    );
  },
  audit: ({ id }) => ({ action: 'createGroup', kind: 'group', objects: [id], effect: 'createOnly' }),
  apply: create,
  repeat: (state, { id, idempotency = null }, by) => repeatedRequest(state, idempotency, by, { group: id }),
};

function create(changes: ChangeSet, command: CreateGroupCommand, by: Caller): CommandResult {
  const { id, spec, idempotency = null } = command;
  const { groups } = changes.state;
  const known = knownRequest(changes.state, idempotency, by, 'group');
  if (known !== null) return known;
  if (groups.has(id)) return refuse('conflict', 'the id is already in use');
  const refusal =
    refuseOverShare(changes.state, 'groups', [spec.project, 1]) ??
    noteRequest(changes, idempotency, by, { group: id }, spec.project);
  if (refusal !== null) return refusal;
  const { name, project, labels, maxRunning, onFailure } = spec;
  const group = newGroup(id, { name, project, labels, maxRunning, onFailure }, by.id, changes.now);
  const rights = clusterHas(changes.state, 'keptJobLimits') ? limitedRightsOf(by, project) : undefined;
  changes.putGroup({ ...group, ...(rights && { rights }) });
  return { ok: true, group: id };
}
