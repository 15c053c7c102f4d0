import { z } from 'zod';
import { valuesByKey } from '../../base/by-key.ts';
import { Rejection } from '../../base/errors.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import { nameParams, pageSchema, readQuery } from '../fields/fields.ts';
import {
  identityProviderSettings,
  identityProviderView,
  loginView,
  toIdentityProviderView,
} from '../views/identity-provider-view.ts';

export const listIdentityProviders = endpoint({
  method: 'GET',
  path: '/v1/identity-providers',
  scope: 'admin',
  summary: 'List the identity providers whose tokens the cluster accepts, with their rules, by name',
  query: readQuery,
  responses: { 200: { description: 'The identity providers.', schema: pageSchema(identityProviderView) } },
  answer: ({ identityProviders }) => ({
    items: valuesByKey(identityProviders).map(toIdentityProviderView),
    nextCursor: null,
  }),
});

export const setIdentityProvider = endpoint({
  method: 'PUT',
  path: '/v1/identity-providers/:name',
  scope: 'admin',
  summary: 'Add an identity provider, or replace its settings and rules',
  params: nameParams,
  body: jsonBody(identityProviderSettings),
  responses: {
    200: { description: 'The identity provider was updated.', schema: identityProviderView },
    201: { description: 'The identity provider was added.', schema: identityProviderView },
  },
  command: ({ params: { name }, body: { ttl, keys, ...settings } }) => ({
    kind: 'setIdentityProvider',
    name,
    ...settings,
    ...(keys && { keys: JSON.stringify(keys) }),
    ttlMs: ttl,
  }),
  answer({ identityProviders }, { params: { name } }) {
    const provider = identityProviders.get(name);
    if (provider === undefined) throw new Rejection('notFound', `the identity provider ${name} was deleted meanwhile`);
    return toIdentityProviderView(provider);
  },
});

export const deleteIdentityProvider = endpoint({
  method: 'DELETE',
  path: '/v1/identity-providers/:name',
  scope: 'admin',
  summary: 'Delete an identity provider, and revoke the tokens of its users',
  params: nameParams,
  responses: { 204: { description: 'The identity provider was deleted.' } },
  command: ({ params: { name } }) => ({ kind: 'deleteIdentityProvider', name }),
});

const loginProvider = z.object({ name: z.string(), issuer: z.string(), ...loginView.shape });
export type LoginProvider = z.output<typeof loginProvider>;

/** `quorate login` calls this endpoint before it has a token, so it is public. */
export const listLogins = endpoint({
  method: 'GET',
  path: '/v1/login',
  scope: 'public',
  summary: 'List the identity providers with which users can log in',
  responses: {
    200: {
      description: 'The identity providers.',
      schema: pageSchema(loginProvider),
    },
  },
});
