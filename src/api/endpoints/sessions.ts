import { z } from 'zod';
import { text } from '../../base/fields.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import { callerView, sessionView } from '../views/session-view.ts';

/** Logins of browsers (ADR 87). */

const key = z
  .string()
  .regex(/^qkey_[0-9a-f]{64}$/, 'must be "qkey_" and 64 hexadecimal digits')
  .describe('A random key that encrypts the cookie. Later requests send it as their bearer token, with the cookie.');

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
  body: jsonBody(z.strictObject({ key, token: text }), { limit: 'publicBodyBytes' }),
  responses: { 200: { description: 'The cookie is set.', schema: callerView } },
});

export const deleteSession = endpoint({
  method: 'DELETE',
  path: '/v1/session',
  scope: 'public',
  summary: 'Log a browser out: remove its cookie; the token stays valid',
  responses: { 204: { description: 'The cookie is removed.' } },
});
