import {
  type ChecksOf,
  isAnyGroupId,
  isName,
  isNewGroupId,
  oneOf,
  optional,
  orNull,
  positiveUpTo,
  shape,
} from '../../base/checks.ts';
import type { GroupId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import {
  createGroup as newGroup,
  endLease,
  heldLeaseMs,
  LEASE_EXPIRY,
  type Group,
  type GroupSpec,
} from '../../jobs/group.ts';
import { type JobCaller, ONLY_OWN_CHILDREN_REFUSAL } from '../access/permissions.ts';
import { projectsOfGroup } from '../access/projects.ts';
import { isLabels } from '../admission/field-checks.ts';
import { limitedRightsOf } from '../admission/limited-jobs.ts';
import { refuseOverShare } from '../admission/quotas.ts';
import { isIdempotency, knownRequest, noteRequest, repeatedRequest } from '../jobs/idempotency.ts';
import { DONE } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { ClusterState } from '../tables/state.ts';
import { defineLogCommand } from './definition.ts';

const isGroupSpec = shape({
  name: orNull(isName),
  project: isName,
  labels: isLabels,
  maxRunning: orNull(positiveUpTo(LIMITS.groupRunningMax)),
  onFailure: oneOf('continue', 'cancel'),
} satisfies ChecksOf<GroupSpec>);

export const createGroup = defineLogCommand({
  kind: 'createGroup',
  fields: {
    id: isNewGroupId,
    spec: isGroupSpec,
    idempotency: optional(orNull(isIdempotency)),
    /** The duration of the group's lease. It is absent if the group has no lease. */
    leaseMs: optional(positiveUpTo(LIMITS.groupLeaseMaxMs)),
  },
  featuresOfFields: ({ leaseMs }) => [leaseMs !== undefined && 'groupLeases'],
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
  addsHistory: () => true,
  apply(changes, command, by) {
    const { id, spec, idempotency = null, leaseMs } = command;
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
    const rights = clusterHas(changes.state, 'keptJobLimits') ? limitedRightsOf(changes.state, by, project) : undefined;
    const lease = leaseMs === undefined ? undefined : ({ durationMs: leaseMs, state: 'held' } as const);
    changes.putGroup({ ...group, ...(rights && { rights }), ...(lease && { lease }) });
    return { ok: true, group: id };
  },
  repeat: (state, { id, idempotency = null }, by) => repeatedRequest(state, idempotency, by, { group: id }),
});

export const closeGroup = defineLogCommand({
  kind: 'closeGroup',
  fields: { id: isAnyGroupId },
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfGroup,
  permitJob: (state, caller, { id }) => permitOwnGroup(state, caller, id),
  audit: ({ id }) => ({ action: 'closeGroup', kind: 'group', objects: [id] }),
  apply(changes, { id }) {
    const group = findGroup(changes.state, id);
    if (isRefusal(group)) return group;
    changes.closeGroup(group);
    return DONE;
  },
});

export const cancelGroup = defineLogCommand({
  kind: 'cancelGroup',
  fields: { id: isAnyGroupId },
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfGroup,
  permitJob: (state, caller, { id }) => permitOwnGroup(state, caller, id),
  audit: ({ id }) => ({ action: 'cancelGroup', kind: 'group', objects: [id] }),
  apply(changes, { id }, { id: by }) {
    const group = findGroup(changes.state, id);
    if (isRefusal(group)) return group;
    if (group.state === 'finished') return refuse('alreadyFinal', 'the group has already finished');
    changes.cancelGroup(group, by);
    return DONE;
  },
});

/** Cancels a group whose lease has expired. The leader proposes this, because only it knows the renewals. */
export const expireGroupLease = defineLogCommand({
  kind: 'expireGroupLease',
  fields: { id: isAnyGroupId },
  feature: 'groupLeases',
  scope: null,
  system: 'may',
  apply(changes, { id }) {
    const group = changes.state.groups.get(id);
    // The group may have finished since the leader decided.
    if (group === undefined || heldLeaseMs(group) === null) return DONE;
    changes.cancelGroup(endLease(group, 'expired'), LEASE_EXPIRY);
    return DONE;
  },
});

function findGroup({ groups }: ClusterState, id: GroupId): Group | Refusal {
  return groups.get(id) ?? refuse('unknownGroup', `no group has the id ${id}`);
}

/** Refuses a job that wants to change a group which it did not create. */
export function permitOwnGroup({ groups }: ClusterState, caller: JobCaller, id: GroupId): Refusal | null {
  return groups.get(id)?.createdBy === caller.id ? null : ONLY_OWN_CHILDREN_REFUSAL;
}
