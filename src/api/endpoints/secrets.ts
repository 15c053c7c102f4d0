import { z } from 'zod';
import { secretKey, secretName, secretValue } from '../../access/secret.ts';
import { Rejection } from '../../base/errors.ts';
import { identifier } from '../../base/fields.ts';
import { SINGLE_TERM } from '../../state/index.ts';
import { consistency, pageSchema, projectField as project } from '../fields/fields.ts';
import { secretView, toSecretView } from '../views/secret-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';

/** No response about secrets contains their values. */
export const listSecrets = endpoint({
  method: 'GET',
  path: '/v1/secrets',
  scope: 'secrets:read',
  own: 'project',
  summary: 'List the names of secrets; only jobs get their values',
  query: z.strictObject({ project: identifier.optional(), consistency }),
  responses: { 200: { description: 'The secrets, without their values.', schema: pageSchema(secretView) } },
  answer({ secrets }, { query }, { sees }) {
    const wanted = secrets.by.ordinary
      .of(SINGLE_TERM)
      .from()
      .filter(({ project: own }) => sees(own) && (query.project === undefined || own === query.project))
      .toArray();
    return { items: wanted.map(toSecretView), nextCursor: null };
  },
});

export const setSecret = endpoint({
  method: 'POST',
  path: '/v1/secrets',
  scope: 'secrets:write',
  project: 'each',
  summary: 'Create or replace a secret',
  body: jsonBody(z.strictObject({ name: secretName, project, value: secretValue })),
  responses: {
    200: { description: 'The secret was replaced.', schema: secretView },
    201: { description: 'The secret was created.', schema: secretView },
  },
  command: ({ body: { value, ...secret } }, { seal }) => ({
    kind: 'setSecret',
    ...secret,
    sealed: seal(secret, value),
  }),
  answer({ secrets }, { body }) {
    const secret = secrets.get(secretKey(body));
    if (secret === undefined) throw new Rejection('notFound', `the secret ${body.name} was deleted meanwhile`);
    return toSecretView(secret);
  },
});

export const deleteSecret = endpoint({
  method: 'DELETE',
  path: '/v1/secrets/:name',
  scope: 'secrets:write',
  project: 'each',
  summary: 'Delete a secret; jobs that name it and have not started fail',
  params: z.strictObject({ name: secretName }),
  query: z.strictObject({ project }),
  responses: { 204: { description: 'The secret was deleted.' } },
  command: ({ params, query }) => ({ kind: 'deleteSecret', project: query.project, name: params.name }),
});
