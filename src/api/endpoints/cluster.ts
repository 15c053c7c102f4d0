import { z } from 'zod';
import { checkInput } from '../../base/check-input.ts';
import { LIMITS } from '../../base/limits.ts';
import { VOTER_COUNTS } from '../../state/cluster/policies.ts';
import { durationMs, nodeId, nodeParams, readQuery } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { clusterView, statsView, toStatsView } from '../views/cluster-view.ts';
import { issuer as issuerUrl } from '../views/identity-provider-view.ts';
import { invitation } from '../views/token-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';

const DEFAULT_INVITATION_TTL_MS = 60 * 60 * 1000;

const cluster = { 200: { description: 'The cluster.', schema: clusterView } };
const DURATION = 'a duration such as "90s", "10m" or "1h"';
const FORCE = 'Make the change even if no majority of the voters would be alive.';

export const getStats = endpoint({
  method: 'GET',
  path: '/v1/stats',
  scope: 'jobs:read',
  summary: 'Get the number of jobs by state, and totals since the cluster was created',
  query: readQuery,
  responses: { 200: { description: 'Statistics of the whole cluster.', schema: statsView } },
  answer: (state, _input, { index }) => toStatsView(state, index),
});

export const makeBackup = endpoint({
  method: 'GET',
  path: '/v1/cluster/backup',
  scope: 'admin',
  summary: 'Download a consistent backup of the replicated state, for `quorate restore`',
  responses: { 200: { description: 'The backup.', mediaType: 'application/octet-stream' } },
});

export const getCluster = endpoint({
  method: 'GET',
  path: '/v1/cluster',
  scope: 'cluster:read',
  summary: 'Get the members, roles, leader, log positions and warnings of the cluster',
  query: readQuery,
  responses: cluster,
});

const memberRole = z.strictObject({
  id: nodeId,
  role: z
    .enum(['voter', 'learner', 'automatic'])
    .default('voter')
    .describe(
      '`voter` promotes a learner, `learner` demotes a voter permanently, `automatic` lets the leader decide again.',
    ),
  force: z.boolean().default(false).describe(FORCE),
});
const newMachine = z.strictObject({
  ttl: durationMs
    .pipe(z.number().max(LIMITS.joinTokenTtlMaxMs, 'must be at most 30 days'))
    .default(DEFAULT_INVITATION_TTL_MS)
    .describe('How long the join token is valid. Default: 1h.'),
});

/** Changes the role of a member if the body has an id, and otherwise invites a new machine. */
export const addMember = endpoint({
  method: 'POST',
  path: '/v1/cluster/members',
  scope: 'cluster:write',
  summary: 'Change the role of a member, or create a single-use join token for a new machine',
  body: jsonBody(z.union([memberRole, newMachine]), {
    // The errors of a union name no field, so the body is checked against the one schema that applies.
    check: (value) => (hasId(value) ? checkInput(memberRole, value) : checkInput(newMachine, value)),
  }),
  responses: {
    ...cluster,
    201: {
      description: 'A join token, which is returned only once, and the command to run on the new machine.',
      schema: invitation,
    },
  },
});

export const removeMember = endpoint({
  method: 'DELETE',
  path: '/v1/cluster/members/:id',
  scope: 'cluster:write',
  summary: 'Remove a member permanently',
  params: nodeParams,
  query: z.strictObject({
    force: z
      .enum(['true', 'false'])
      .default('false')
      .transform((text) => text === 'true')
      .describe(FORCE),
  }),
  responses: cluster,
});

export const transferLeadership = endpoint({
  method: 'POST',
  path: '/v1/cluster/transfer',
  scope: 'cluster:write',
  summary: 'Transfer leadership to a voter, and wait until it is the leader',
  body: jsonBody(z.strictObject({ to: nodeId })),
  responses: cluster,
});

export const upgradeCluster = endpoint({
  method: 'POST',
  path: '/v1/cluster/upgrade',
  scope: 'cluster:write',
  summary: 'Raise the cluster to the highest level that all members support; this rules out a downgrade',
  responses: cluster,
});

export const rotatedKey = z.object({
  keyId: z.string().describe('An id that identifies the new key without revealing it.'),
  members: z.array(z.string()).readonly().describe('The members that have the new key.'),
});
export type RotatedKey = Wire<typeof rotatedKey>;

export const rotateClusterKey = endpoint({
  method: 'POST',
  path: '/v1/cluster/rotate-key',
  scope: 'cluster:write',
  summary: 'Replace the cluster key, encrypt all secrets with the new one, and revoke all join tokens',
  responses: {
    200: { description: 'The key was replaced, and every member refuses the old one.', schema: rotatedKey },
  },
});

const voters = z.union(
  VOTER_COUNTS.map((count) => z.literal(count)),
  `must be ${VOTER_COUNTS.join(', ')}`,
);

export const setVoterPolicy = endpoint({
  method: 'PUT',
  path: '/v1/cluster/settings',
  scope: 'cluster:write',
  summary: 'Change settings of the cluster; omitted fields are unchanged',
  body: jsonBody(
    z.strictObject({
      voters: voters.optional(),
      replaceDeadAfter: z
        .union([z.enum(['automatic', 'never']), durationMs], `must be "automatic", "never" or ${DURATION}`)
        .describe(
          'When a dead voter is replaced: a duration, `never`, or `automatic` (10m with more than three voters, otherwise never).',
        )
        .optional(),
      upgradeAfter: z
        .union([z.literal('never'), durationMs], `must be "never" or ${DURATION}`)
        .describe(
          'How long after the upgrade of the last member the level is raised automatically, or `never`. Initially 24h.',
        )
        .optional(),
      issuerUrl: issuerUrl
        .nullable()
        .describe(
          'The URL at which other systems find the keys for identity tokens of jobs. Null disables these tokens.',
        )
        .optional(),
    }),
  ),
  responses: cluster,
});

function hasId(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'id' in value;
}
