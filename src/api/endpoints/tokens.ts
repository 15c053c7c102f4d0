import { z } from 'zod';
import { identifier } from '../../base/fields.ts';
import type { TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import { anyId, lifetimeMs, pageOf } from '../fields/fields.ts';
import {
  createdJoinToken,
  createdToken,
  grant,
  runnerTerms,
  scope,
  tokenView,
  toTokenView,
} from '../views/token-view.ts';

const DEFAULT_JOIN_TTL_MS = 60 * 60 * 1000;
const PRINTABLE = /^\P{Cc}*$/u;

export const listTokens = endpoint({
  method: 'GET',
  path: '/v1/tokens',
  scope: 'tokens:write',
  summary: 'List tokens; their secrets are not kept',
  responses: { 200: { description: 'All of them.', schema: pageOf(tokenView) } },
  answer: ({ tokens }) => ({ items: [...tokens.values()].map(toTokenView), nextCursor: null }),
});

export const createToken = endpoint({
  method: 'POST',
  path: '/v1/tokens',
  scope: 'tokens:write',
  summary: 'Make a token that holds no more than its maker does',
  body: jsonBody(
    z.strictObject({
      name: z.string().min(1).max(LIMITS.nameLength).regex(PRINTABLE, 'must not contain control characters'),
      scopes: z.array(scope).default([]).meta({ description: 'What it may do in the whole cluster.' }),
      grants: z.array(grant).max(LIMITS.grants).default([]).meta({ description: 'What it may do in some projects.' }),
      ttl: lifetimeMs.optional().meta({ description: 'A duration; for ever when left out.' }),
      runners: runnerTerms.optional().meta({ description: 'Makes a token for runners, which has no other rights.' }),
    }),
  ),
  responses: { 201: { description: 'The token, shown this once.', schema: createdToken } },
});

export const canI = endpoint({
  method: 'GET',
  path: '/v1/tokens/can-i',
  scope: 'anyToken',
  summary: 'Whether the token of this request has a scope',
  query: z.strictObject({
    scope,
    project: identifier.optional().meta({ description: 'In this project; in the whole cluster when left out.' }),
  }),
  responses: { 200: { description: 'Yes or no.', schema: z.object({ allowed: z.boolean() }) } },
});

export const exchangeToken = endpoint({
  method: 'POST',
  path: '/v1/tokens/exchange',
  scope: 'public',
  summary: 'Exchange an identity token of another system for a token of this cluster',
  body: jsonBody(
    z.strictObject({
      token: z
        .string()
        .max(LIMITS.identityTokenLength)
        .meta({ description: 'A JSON Web Token from an identity provider that the cluster knows.' }),
    }),
    { limit: 'publicBodyBytes' },
  ),
  responses: { 200: { description: 'The same token for the same identity token.', schema: createdToken } },
});

export const recoverToken = endpoint({
  method: 'POST',
  path: '/v1/tokens/recover',
  scope: 'public',
  summary: 'For `quorate token recover`: make a token with all rights, with a signature by the key of this node',
  body: jsonBody(
    z.strictObject({
      id: z
        .string()
        .regex(/^[0-9a-f]{16}$/)
        .transform((id) => id as TokenId),
      hash: z.string().regex(/^[0-9a-f]{64}$/),
      at: z.int().nonnegative(),
      signature: z.string().max(LIMITS.nameLength),
    }),
    { limit: 'publicBodyBytes' },
  ),
  responses: { 204: { description: 'The token is valid.' } },
});

export const createJoinToken = endpoint({
  method: 'POST',
  path: '/v1/tokens/join',
  scope: 'cluster:write',
  summary: 'Make a token that lets nodes join',
  body: jsonBody(
    z.strictObject({
      uses: z.int().min(1).max(LIMITS.joinTokenUses).default(1),
      ttl: lifetimeMs
        .pipe(z.number().max(LIMITS.joinTokenTtlMaxMs, 'must be at most 30 days'))
        .default(DEFAULT_JOIN_TTL_MS)
        .meta({ description: 'A duration; 1h when left out.' }),
    }),
  ),
  responses: { 201: { description: 'The token, shown this once.', schema: createdJoinToken } },
});

export const revokeOwnToken = endpoint({
  method: 'DELETE',
  path: '/v1/tokens/self',
  scope: 'anyToken',
  summary: 'Revoke the token of this request, and those that were created with it',
  responses: { 204: { description: 'They are revoked.' } },
});

export const revokeToken = endpoint({
  method: 'DELETE',
  path: '/v1/tokens/:id',
  scope: 'tokens:write',
  summary: 'Revoke a token',
  params: z.strictObject({ id: anyId.transform((id) => id as TokenId) }),
  query: z.strictObject({
    created: z
      .enum(['keep', 'revoke'])
      .default('keep')
      .meta({ description: 'What happens to tokens created with it.' }),
  }),
  responses: { 204: { description: 'It is revoked.' } },
  command: ({ params, query }) => ({
    kind: 'revokeToken',
    id: params.id,
    ...(query.created === 'revoke' && { created: query.created }),
  }),
});
