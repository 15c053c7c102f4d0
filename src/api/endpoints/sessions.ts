import { z } from 'zod';
import { identifier, textWithoutNul } from '../../base/fields.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import type { Wire } from '../fields/wire.ts';
import { callerView } from '../views/token-view.ts';

/** These endpoints log browsers in and out (docs/internals/formats.md#tokens). */

const key = z
  .string()
  .regex(/^qkey_[0-9a-f]{64}$/, 'must be "qkey_" and 64 hexadecimal digits')
  .describe('A random key that encrypts the cookie. Later requests send it as their bearer token, with the cookie.');

const sessionView = z.object({
  session: z
    .object({
      caller: callerView,
      leader: z.string().nullable().describe('The id of the leader, or null if this node knows of none.'),
      quorumLost: z
        .exactOptional(z.literal(true))
        .describe('Present if this node has no contact with a majority of the voters.'),
      index: z.int().describe('The log index that this node has applied, for `after` of `GET /v1/events`.'),
      others: z
        .array(z.object({ url: z.string(), isAlive: z.boolean() }))
        .describe('The other members, which accept the same login.'),
    })
    .nullable()
    .describe('The login of the browser, or null if the request has no valid token.'),
});
export type SessionView = NonNullable<Wire<typeof sessionView>['session']>;

export const getSession = endpoint({
  method: 'GET',
  path: '/v1/session',
  scope: 'public',
  summary: 'Check whether a browser is logged in, and where it can continue if this node fails',
  responses: { 200: { description: 'The login, if there is one.', schema: sessionView } },
});

export const createSession = endpoint({
  method: 'POST',
  path: '/v1/session',
  scope: 'public',
  summary: 'Log a browser in: keep a token in a cookie that scripts cannot read',
  body: jsonBody(z.strictObject({ key, token: textWithoutNul }), { limit: 'publicBodyBytes' }),
  responses: { 200: { description: 'The cookie is set.', schema: callerView } },
});

export const startSingleSignOn = endpoint({
  method: 'POST',
  path: '/v1/session/sso',
  scope: 'public',
  summary: 'Start the login of a browser at an identity provider, which sends it back to `/ui/login`',
  body: jsonBody(z.strictObject({ key, provider: identifier }), { limit: 'publicBodyBytes' }),
  responses: {
    200: { description: 'The URL to which the browser must navigate.', schema: z.object({ url: z.string() }) },
  },
});

export const finishSingleSignOn = endpoint({
  method: 'POST',
  path: '/v1/session/sso/finish',
  scope: 'public',
  summary: 'Finish the login of a browser that has returned from an identity provider',
  body: jsonBody(z.strictObject({ key, query: textWithoutNul.describe("The query of the provider's redirect.") }), {
    limit: 'publicBodyBytes',
  }),
  responses: { 200: { description: 'The cookie is set.', schema: callerView } },
});

export const deleteSession = endpoint({
  method: 'DELETE',
  path: '/v1/session',
  scope: 'public',
  summary: 'Log a browser out: remove its cookie; the token stays valid',
  responses: { 204: { description: 'The cookie is removed.' } },
});
