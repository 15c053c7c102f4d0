import { z } from 'zod';
import { workerIdOf } from '../../access/worker-credential.ts';
import { identifier, shortText, textWithoutNul } from '../../base/fields.ts';
import type { TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { anyId, lifetimeMs, nodeId, pageSchema } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import {
  callerView,
  compareTokens,
  createdJoinToken,
  createdToken,
  grant,
  runnerTerms,
  scope,
  tokenUsesView,
  tokenView,
  toTokenView,
  workerTerms,
} from '../views/token-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';

const DEFAULT_JOIN_TTL_MS = 60 * 60 * 1000;
const PRINTABLE = /^\P{Cc}*$/u;

const tokenParams = z.strictObject({ id: anyId.transform((id) => id as TokenId) });
const revocationQuery = z.strictObject({
  created: z
    .enum(['keep', 'revoke'])
    .default('keep')
    .describe('Whether to keep or revoke the tokens that this token created.'),
});

export const listTokens = endpoint({
  method: 'GET',
  path: '/v1/tokens',
  scope: 'tokens:write',
  summary: 'List tokens; their values are not stored',
  responses: { 200: { description: 'All tokens, by name.', schema: pageSchema(tokenView) } },
  answer: ({ tokens }) => ({ items: [...tokens.values()].toSorted(compareTokens).map(toTokenView), nextCursor: null }),
});

export const createToken = endpoint({
  method: 'POST',
  path: '/v1/tokens',
  scope: 'tokens:write',
  summary: "Create a token with a subset of the caller's permissions",
  body: jsonBody(
    z.strictObject({
      name: shortText.min(1).regex(PRINTABLE, 'must not contain control characters'),
      scopes: z.array(scope).default([]).describe('The permissions of the token in the whole cluster.'),
      grants: z
        .array(grant)
        .max(LIMITS.grants)
        .default([])
        .describe('The permissions of the token in specific projects.'),
      ttl: lifetimeMs.optional().describe('How long the token is valid. Default: no expiry.'),
      runners: runnerTerms.optional().describe('Creates a token for hosted runners, which has no other permissions.'),
      workers: workerTerms.optional().describe('Creates the token of a pool, which can only register workers.'),
    }),
  ),
  responses: { 201: { description: 'The new token. Its value is returned only once.', schema: createdToken } },
});

export const canI = endpoint({
  method: 'GET',
  path: '/v1/tokens/can-i',
  scope: 'anyToken',
  summary: "Check whether the caller's token has a scope",
  query: z.strictObject({
    scope,
    project: identifier.optional().describe('The project to check. Default: the whole cluster.'),
  }),
  responses: {
    200: {
      description: 'Whether the token has the scope.',
      schema: z.object({
        allowed: z.boolean(),
        defaultProject: z
          .exactOptional(z.string())
          .describe('The project of requests with this token that specify none. Absent means `default`.'),
      }),
    },
  },
});

export const exchangeToken = endpoint({
  method: 'POST',
  path: '/v1/tokens/exchange',
  scope: 'public',
  summary: 'Exchange an identity token of another system for a token of this cluster',
  body: jsonBody(
    z.strictObject({
      token: textWithoutNul
        .max(LIMITS.identityTokenLength)
        .describe('A JSON Web Token from an identity provider that the cluster knows.'),
    }),
    { limit: 'publicBodyBytes' },
  ),
  responses: {
    200: {
      description: 'A token of the cluster. The same identity token always yields the same one.',
      schema: createdToken,
    },
  },
});

export const recoverToken = endpoint({
  method: 'POST',
  path: '/v1/tokens/recover',
  scope: 'public',
  summary: 'Create an admin token from a request signed with the key of this node, for `quorate token recover`',
  body: jsonBody(
    z.strictObject({
      id: z
        .string()
        .regex(/^[0-9a-f]{16}$/)
        .transform((id) => id as TokenId),
      hash: z.string().regex(/^[0-9a-f]{64}$/),
      at: z.int().nonnegative(),
      signature: shortText,
    }),
    { limit: 'publicBodyBytes' },
  ),
  responses: { 204: { description: 'The token was created.' } },
});

export const createJoinToken = endpoint({
  method: 'POST',
  path: '/v1/tokens/join',
  scope: 'cluster:write',
  summary: 'Create a join token for new nodes',
  body: jsonBody(
    z.strictObject({
      uses: z.int().min(1).max(LIMITS.joinTokenUses).default(1),
      ttl: lifetimeMs
        .pipe(z.number().max(LIMITS.joinTokenTtlMaxMs, 'must be at most 30 days'))
        .default(DEFAULT_JOIN_TTL_MS)
        .describe('How long the token is valid. Default: 1h.'),
    }),
  ),
  responses: { 201: { description: 'The new token. Its value is returned only once.', schema: createdJoinToken } },
});

export const getOwnToken = endpoint({
  method: 'GET',
  path: '/v1/tokens/self',
  scope: 'anyToken',
  summary: "Get the name and the permissions of the caller's token",
  responses: {
    200: {
      description: 'The caller.',
      schema: z.object({
        ...callerView.shape,
        clusterLevel: z.int().optional().describe('The level of the cluster. Absent before version 0.5.'),
      }),
    },
  },
});

export const revokeOwnToken = endpoint({
  method: 'DELETE',
  path: '/v1/tokens/self',
  scope: 'anyToken',
  summary: "Revoke the caller's token, and the tokens that were created with it",
  responses: { 204: { description: 'The tokens were revoked.' } },
});

export const getTokenUses = endpoint({
  method: 'GET',
  path: '/v1/tokens/:id/uses',
  scope: 'tokens:write',
  summary: 'List what would stop if a token were revoked',
  params: tokenParams,
  query: revocationQuery,
  responses: { 200: { description: 'Everything that depends on the rights of the token.', schema: tokenUsesView } },
});

export const rotateToken = endpoint({
  method: 'POST',
  path: '/v1/tokens/:id/rotate',
  scope: 'tokens:write',
  summary: 'Replace a token with one of the same name and rights; its schedules and connections continue',
  params: tokenParams,
  body: jsonBody(
    z.strictObject({
      ttl: lifetimeMs.optional().describe('How long the new token is valid. Default: until the old one would expire.'),
      grace: lifetimeMs
        .pipe(z.number().max(LIMITS.tokenGraceMaxMs, 'must be at most 30 days'))
        .optional()
        .describe('How long the old token stays valid. Default: it is revoked.'),
    }),
  ),
  responses: { 201: { description: 'The new token. Its value is returned only once.', schema: createdToken } },
});

export const revokeToken = endpoint({
  method: 'DELETE',
  path: '/v1/tokens/:id',
  scope: 'tokens:write',
  summary: 'Revoke a token; the caller must have all of its rights',
  params: tokenParams,
  query: revocationQuery,
  responses: { 204: { description: 'The token was revoked.' } },
  command: ({ params, query }) => ({
    kind: 'revokeToken',
    id: params.id,
    ...(query.created === 'revoke' && { created: query.created }),
  }),
});

export const admittedWorker = z.object({
  id: z.string(),
  clusterId: z.string(),
  pool: z.string(),
  projects: z.exactOptional(z.array(z.string())).describe('The projects whose jobs the worker runs. Absent means all.'),
});
export type AdmittedWorker = Wire<typeof admittedWorker>;

export const admitWorker = endpoint({
  method: 'POST',
  path: '/v1/workers',
  // The handler checks the token itself, because every other endpoint refuses the token of a pool or machine.
  scope: 'public',
  summary:
    'Register the credential of a new worker, for `quorate worker`; needs the token of a pool or machine as bearer token',
  body: jsonBody(
    z
      .strictObject({
        id: nodeId.describe('The id of the worker: `w-` and the first 20 digits of `hash`.'),
        hash: z
          .string()
          .regex(/^[0-9a-f]{64}$/)
          .describe("The SHA-256 of the worker's own token, which is `qw_` and 64 random hexadecimal digits."),
        name: shortText
          .min(1)
          .regex(PRINTABLE, 'must not contain control characters')
          .describe('The display name of the worker, such as its host name.'),
        addresses: z
          .exactOptional(z.array(z.union([z.ipv4(), z.ipv6()])).max(LIMITS.machineAddresses))
          .describe("The IP addresses of the worker's machine, by which a managed pool recognises the machine."),
      })
      .refine(({ id, hash }) => id === workerIdOf(hash), { path: ['id'], error: 'must follow from the hash' }),
    { limit: 'publicBodyBytes' },
  ),
  responses: {
    200: {
      description:
        "The worker's token is now valid. A repeated request gets the same response, and does not count as another use of the pool's token.",
      schema: admittedWorker,
    },
  },
});
