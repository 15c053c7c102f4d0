import { z } from 'zod';
import type { Sees } from '../../access/grants.ts';
import { Rejection } from '../../base/errors.ts';
import { shortText } from '../../base/fields.ts';
import type { GroupId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { formatDuration } from '../../base/units.ts';
import type { Group } from '../../jobs/group.ts';
import { labelsSchema } from '../../jobs/spec.ts';
import { type ClusterState, type RecordListing, matchesId, narrowToSimilarId } from '../../state/index.ts';
import {
  consistency,
  durationMs,
  groupParams,
  keyHeaders,
  pageSchema,
  pageQuery,
  projectField,
  readQuery,
  searchField,
  waitQuery,
} from '../fields/fields.ts';
import { groupLeaseView, groupView, toGroupView } from '../views/group-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import { submission } from './jobs.ts';

const group = { 200: { description: 'The group.', schema: groupView } };

export const groupBody = z.strictObject({
  name: shortText.min(1).optional(),
  project: projectField,
  labels: labelsSchema.optional(),
  maxRunning: z
    .int()
    .min(1)
    .max(LIMITS.groupRunningMax)
    .optional()
    .describe('The maximum number of jobs of the group that are queued or running at a time. Default: no limit.'),
  failFast: z
    .boolean()
    .optional()
    .describe('Whether the first job that fails, times out, is lost or expires cancels the others.'),
  lease: durationMs
    .pipe(
      z
        .number()
        .min(LIMITS.groupLeaseMinMs, `must be at least ${formatDuration(LIMITS.groupLeaseMinMs)}`)
        .max(LIMITS.groupLeaseMaxMs, `must be at most ${formatDuration(LIMITS.groupLeaseMaxMs)}`),
    )
    .optional()
    .describe('The group is cancelled if it is not renewed for this long, such as "30s". Default: no lease.'),
});

export const createGroup = endpoint({
  method: 'POST',
  path: '/v1/groups',
  scope: 'jobs:write',
  own: 'new',
  summary: 'Create a group: a set of jobs that accepts more until it is closed',
  body: jsonBody(groupBody, { types: 'orUntyped' }),
  headers: keyHeaders,
  responses: {
    201: { description: 'The new group, stored by a quorum.', schema: groupView },
    200: { description: 'The group that was created earlier with this idempotency key.', schema: groupView },
  },
  command({ body }, { newId, idempotencyOf }) {
    const { name = null, project, labels = {}, maxRunning = null, failFast = false, lease: leaseMs } = body;
    const spec = { name, project, labels, maxRunning, onFailure: failFast ? 'cancel' : 'continue' } as const;
    const lease = leaseMs === undefined ? {} : { leaseMs };
    const idempotency = idempotencyOf({ ...spec, ...lease });
    return { kind: 'createGroup', id: newId() as GroupId, spec, idempotency, ...lease };
  },
  answer: (state, _input, { result }) => toGroupView(findGroup(state, result.group)),
  location: ({ id }) => `/v1/groups/${id}`,
});

export const listGroups = endpoint({
  method: 'GET',
  path: '/v1/groups',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List groups, newest first',
  query: z.strictObject({ ...pageQuery, search: searchField, consistency }),
  responses: { 200: { description: 'One page of the list.', schema: pageSchema(groupView) } },
});

/** Describes how to find the groups that a query of `listGroups` selects and that the caller may see. */
export function groupListing(
  { groups: { by } }: ClusterState,
  { cursor, search }: z.output<NonNullable<typeof listGroups.query>>,
  sees: Sees,
): RecordListing<Group> {
  // Ids come from the clocks of different nodes, so the order of creation may differ from the order of ids.
  return {
    by,
    sees,
    project: undefined,
    narrowings: [search === undefined ? undefined : [...narrowToSimilarId(by, search), by.name.of(search)]],
    matches: ({ id, name }) => search === undefined || name === search || matchesId(id, search),
    before: ({ id }) => cursor === undefined || id < cursor,
  };
}

export const getGroup = endpoint({
  method: 'GET',
  path: '/v1/groups/:id',
  scope: 'jobs:read',
  own: 'group',
  summary: 'Get a group, with the number of its jobs in each state',
  params: groupParams,
  query: readQuery,
  responses: group,
  answer: (state, { params }) => toGroupView(findGroup(state, params.id)),
});

export const submitToGroup = endpoint({
  method: 'POST',
  path: '/v1/groups/:id/jobs',
  scope: 'jobs:write',
  own: 'group',
  summary: 'Submit a job to a group',
  params: groupParams,
  ...submission,
});

export const closeGroup = endpoint({
  method: 'POST',
  path: '/v1/groups/:id/close',
  scope: 'jobs:write',
  own: 'group',
  summary: 'Close a group, so that it accepts no more jobs',
  params: groupParams,
  responses: group,
  command: ({ params }) => ({ kind: 'closeGroup', id: params.id }),
  answer: (state, { params }) => toGroupView(findGroup(state, params.id)),
});

export const cancelGroup = endpoint({
  method: 'POST',
  path: '/v1/groups/:id/cancel',
  scope: 'jobs:write',
  own: 'group',
  summary: 'Close a group and cancel its jobs',
  params: groupParams,
  responses: group,
  command: ({ params }) => ({ kind: 'cancelGroup', id: params.id }),
  answer: (state, { params }) => toGroupView(findGroup(state, params.id)),
});

export const renewGroup = endpoint({
  method: 'POST',
  path: '/v1/groups/:id/renew',
  scope: 'jobs:write',
  own: 'group',
  summary: 'Renew the lease of a group; it is safe to repeat, at any node',
  params: groupParams,
  responses: {
    200: { description: 'The group. Its lease starts again, unless it was already released.', schema: groupView },
  },
});

export const keepGroupAlive = endpoint({
  method: 'POST',
  path: '/v1/groups/:id/keep-alive',
  scope: 'jobs:write',
  own: 'group',
  summary: 'Keep renewing the lease of a group for as long as this connection stays open',
  params: groupParams,
  responses: {
    200: {
      description: 'One line after each renewal. The response ends when the lease is no longer held.',
      mediaType: 'application/x-ndjson',
      schema: groupLeaseView,
    },
  },
});

export const waitForGroup = endpoint({
  method: 'GET',
  path: '/v1/groups/:id/wait',
  scope: 'jobs:read',
  own: 'group',
  summary: 'Wait until a group is closed and all its jobs are final, or until the timeout',
  params: groupParams,
  query: waitQuery,
  responses: { 200: { description: 'The group, finished or as it was at the timeout.', schema: groupView } },
});

/**
 * Returns the group with this id.
 * @throws Rejection `unknownGroup`
 */
export function findGroup({ groups }: ClusterState, id: GroupId | undefined): Group {
  const found = id === undefined ? undefined : groups.get(id);
  if (found === undefined) throw new Rejection('unknownGroup', `no group has the id ${id ?? ''}`);
  return found;
}
