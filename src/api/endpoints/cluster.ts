import { z } from 'zod';
import { LIMITS } from '../../base/limits.ts';
import { VOTER_COUNTS } from '../../state/cluster/voter-policy.ts';
import { checkInput } from '../check-input.ts';
import { issuer as issuerUrl } from '../views/identity-provider-view.ts';
import { clusterView } from '../views/cluster-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import { durationMs, nodeId, nodeParams, readQuery } from '../fields/fields.ts';
import { statsView, toStatsView } from '../views/stats-view.ts';
import { invitation } from '../views/token-view.ts';

const DEFAULT_INVITATION_TTL_MS = 60 * 60 * 1000;

const cluster = { 200: { description: 'The cluster.', schema: clusterView } };
const FORCE = { description: 'Even when no majority of the voters would be alive.' };

export const getStats = endpoint({
  method: 'GET',
  path: '/v1/stats',
  scope: 'jobs:read',
  summary: 'How many jobs are in which state, and what became of jobs so far',
  query: readQuery,
  responses: { 200: { description: 'Of the whole cluster.', schema: statsView } },
  answer: (state, _input, { index }) => toStatsView(state, index),
});

export const makeBackup = endpoint({
  method: 'GET',
  path: '/v1/cluster/backup',
  scope: 'admin',
  summary: 'The whole replicated state as of one moment, for `quorate restore`',
  responses: { 200: { description: 'The backup.', mediaType: 'application/octet-stream' } },
});

export const getCluster = endpoint({
  method: 'GET',
  path: '/v1/cluster',
  scope: 'cluster:read',
  summary: 'Members, roles, leader, log positions and warnings',
  query: readQuery,
  responses: cluster,
});

const memberRole = z.strictObject({
  id: nodeId,
  role: z.enum(['voter', 'learner', 'automatic']).default('voter').meta({
    description:
      '`voter` promotes a learner, `learner` demotes a voter for good, `automatic` lets the leader decide again.',
  }),
  force: z.boolean().default(false).meta(FORCE),
});
const newMachine = z.strictObject({
  ttl: durationMs
    .pipe(z.number().max(LIMITS.joinTokenTtlMaxMs, 'must be at most 30 days'))
    .default(DEFAULT_INVITATION_TTL_MS)
    .meta({ description: 'How long the token is good for; 1h when left out.' }),
});

/** With an id a member gets another role; without one a machine that is no member yet is invited. */
export const addMember = endpoint({
  method: 'POST',
  path: '/v1/cluster/members',
  scope: 'cluster:write',
  summary: 'Give a member another role, or invite a machine with a join token for one use',
  body: jsonBody(z.union([memberRole, newMachine]), {
    // A union's own errors name no field.
    check: (value) => (hasId(value) ? checkInput(memberRole, value) : checkInput(newMachine, value)),
  }),
  responses: {
    ...cluster,
    201: { description: 'A join token, shown this once, and the command for the new machine.', schema: invitation },
  },
});

export const removeMember = endpoint({
  method: 'DELETE',
  path: '/v1/cluster/members/:id',
  scope: 'cluster:write',
  summary: 'Remove a member for good',
  params: nodeParams,
  query: z.strictObject({
    force: z
      .enum(['true', 'false'])
      .default('false')
      .transform((text) => text === 'true')
      .meta(FORCE),
  }),
  responses: cluster,
});

export const transferLeadership = endpoint({
  method: 'POST',
  path: '/v1/cluster/transfer',
  scope: 'cluster:write',
  summary: 'Hand leadership to a voter; answers once it leads',
  body: jsonBody(z.strictObject({ to: nodeId })),
  responses: cluster,
});

export const upgradeCluster = endpoint({
  method: 'POST',
  path: '/v1/cluster/upgrade',
  scope: 'cluster:write',
  summary: 'Use everything that the version of all members brings; then no member can be downgraded any more',
  responses: cluster,
});

const voters = z.union(
  VOTER_COUNTS.map((count) => z.literal(count)),
  `must be ${VOTER_COUNTS.join(', ')}`,
);

export const setVoterPolicy = endpoint({
  method: 'PUT',
  path: '/v1/cluster/settings',
  scope: 'cluster:write',
  summary: 'How many nodes vote, when a dead voter is replaced and an upgrade is used; what is left out stays',
  body: jsonBody(
    z.strictObject({
      voters: voters.optional(),
      replaceDeadAfter: z
        .union([z.enum(['automatic', 'never']), durationMs])
        .meta({ description: 'A duration, `never`, or `automatic`: 10m while more than three vote, else never.' })
        .optional(),
      upgradeAfter: z
        .union([z.literal('never'), durationMs])
        .meta({ description: 'Time from the upgrade of the last member until the cluster uses it, or `never`; 24h.' })
        .optional(),
      issuerUrl: issuerUrl
        .nullable()
        .meta({ description: 'The address at which other systems find the keys for identity tokens of jobs; or null.' })
        .optional(),
    }),
  ),
  responses: cluster,
});

function hasId(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'id' in value;
}
