import { z } from 'zod';
import { secretValue, unmaskedSecretValue } from '../../../src/access/secret.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { shortText, textWithoutNul } from '../../../src/base/fields.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import {
  ALL_ENVIRONMENTS,
  idOfVariable,
  secretOfVariable,
  VARIABLE_KEY,
} from '../rules/pipelines/pipeline-settings.ts';
import { consistency, projectField as project } from '../../../src/api/fields/fields.ts';
import { pipelineSettingsView, toPipelineSettingsView } from './pipeline-view.ts';
import { clusterUrlField } from './repository-view.ts';
import { notifySecretsName } from '../rules/pipelines/alert.ts';
import { endpoint, jsonBody } from '../../../src/api/endpoints/endpoint.ts';

// These endpoints manage the settings that all pipelines of a project get. No response contains a private value.

const settings = { 200: { description: 'The settings.', schema: pipelineSettingsView } };

const variableName = z.strictObject({
  key: z.string().regex(VARIABLE_KEY, 'must be a name of at most 90 letters, digits and _'),
  scope: shortText
    .min(1)
    .default(ALL_ENVIRONMENTS)
    .describe('The environments whose jobs get the variable, such as `review/*`.'),
});

const variable = variableName
  .extend({
    value: textWithoutNul,
    private: z
      .boolean()
      .optional()
      .describe(
        'Whether the value is encrypted and never shown. Its lines of 8 bytes or more are masked in logs. Default: true if `protected` or `file` is set.',
      ),
    protected: z.boolean().default(false).describe('Whether only pipelines of protected refs get the variable.'),
    file: z
      .boolean()
      .default(false)
      .describe('Whether jobs get the path of a file that contains the value, instead of the value.'),
    raw: z.boolean().default(false).describe('Whether references to other variables in the value are left unexpanded.'),
  })
  .superRefine((given, context) => {
    // As in GitLab, a protected variable or a file can be too short to be masked.
    const schema = given.protected || given.file ? unmaskedSecretValue : secretValue;
    const [issue] = isPrivate(given) ? (schema.safeParse(given.value).error?.issues ?? []) : [];
    if (issue !== undefined)
      context.addIssue({ code: 'custom', path: ['value'], message: `is private, so it ${issue.message}` });
  });

const host = z
  .string()
  .max(LIMITS.nameLength)
  .regex(/^(?:[\w.-]+|\[[\da-fA-F:.]+\])(?::\d{1,5})?$/, 'must be a host, with or without a port');

const notifyTarget = z.strictObject({
  url: textWithoutNul
    .max(LIMITS.forgeSecretLength)
    .refine((text) => {
      const url = URL.parse(text);
      return url !== null && /^https?:$/.test(url.protocol) && url.username + url.password === '';
    }, 'must be an http or https URL without a user or password')
    .describe('The URL, which is kept secret.'),
  secret: z
    .string()
    .max(LIMITS.forgeSecretLength)
    .regex(/^whsec_[A-Za-z0-9+/]{32,}={0,2}$/, 'must be whsec_ and at least 24 bytes in base64')
    .describe('The key that signs the requests, as in the specification Standard Webhooks.'),
  clusterUrl: clusterUrlField.describe('The URL at which users reach the cluster, for the links in messages.'),
});

export const getPipelineSettings = endpoint({
  method: 'GET',
  path: '/v1/pipeline-settings',
  scope: 'jobs:read',
  own: 'project',
  summary: 'Get the variables, allowed includes and default image of the pipelines of a project',
  query: z.strictObject({ project, consistency }),
  responses: settings,
  answer(state, { query }, { sees }) {
    if (sees(query.project)) return toPipelineSettingsView(state, query.project);
    throw new Rejection('forbidden', `this needs the scope jobs:read in the project ${query.project}`);
  },
});

export const changePipelineSettings = endpoint({
  method: 'PATCH',
  path: '/v1/pipeline-settings',
  scope: 'secrets:write',
  project: 'each',
  summary: 'Change the pipeline settings of a project; omitted fields are unchanged',
  body: jsonBody(
    z
      .strictObject({
        project,
        setVariables: z.array(variable).max(LIMITS.pipelineVariables).default([]),
        removeVariables: z.array(variableName).max(LIMITS.pipelineVariables).default([]),
        allowIncludes: z
          .array(host)
          .max(LIMITS.pipelineIncludes)
          .optional()
          .describe('Replaces the hosts that `include` may fetch from. Adding one needs the scope `admin`.'),
        defaultImage: shortText
          .min(1)
          .nullable()
          .optional()
          .describe('The image for jobs that specify none. Null removes the default image.'),
        allowHosts: z
          .array(host)
          .max(LIMITS.pipelineIncludes)
          .optional()
          .describe(
            'Replaces the hosts that members may contact for repositories and notifications. Adding one needs the scope `admin`.',
          ),
        protectedBy: z
          .enum(['anyone', 'forge'])
          .optional()
          .describe(
            'Who says that a ref is protected: `anyone` who starts a pipeline, or only the `forge` of a connected repository.',
          ),
        notify: notifyTarget
          .nullable()
          .optional()
          .describe('Where to report that a pipeline or a scheduled job has failed or recovered. Null removes it.'),
      })
      .refine(({ setVariables, removeVariables }) => {
        const ids = [...setVariables, ...removeVariables].map(idOfVariable);
        return new Set(ids).size === ids.length;
      }, 'must not name a variable twice with the same scope'),
  ),
  responses: settings,
  command: (
    {
      body: {
        project: own,
        setVariables,
        removeVariables,
        allowIncludes,
        defaultImage,
        allowHosts,
        protectedBy,
        notify,
      },
    },
    { seal },
  ) => ({
    kind: 'setPipelineSettings',
    project: own,
    set: setVariables.map((given) => {
      const { private: _, value, ...rest } = given;
      if (!isPrivate(given)) return { ...rest, value };
      return { ...rest, value: null, sealed: seal({ project: own, name: secretOfVariable(rest) }, value) };
    }),
    remove: removeVariables,
    ...(allowIncludes !== undefined && { allowIncludes }),
    ...(defaultImage !== undefined && { defaultImage }),
    ...(allowHosts !== undefined && { allowHosts }),
    ...(protectedBy !== undefined && { protectedBy }),
    ...(notify !== undefined && {
      notify: notify && {
        sealed: seal(notifySecretsName(own), JSON.stringify({ url: notify.url, secret: notify.secret })),
        host: new URL(notify.url).host,
        clusterUrl: notify.clusterUrl,
      },
    }),
  }),
  answer: (state, { body }) => toPipelineSettingsView(state, body.project),
});

export const deletePipelineSettings = endpoint({
  method: 'DELETE',
  path: '/v1/pipeline-settings',
  scope: 'secrets:write',
  project: 'each',
  summary: 'Delete the pipeline settings of a project; jobs that need a private variable and have not started fail',
  query: z.strictObject({ project }),
  responses: { 204: { description: 'The project has no settings besides `allowHosts` and `protectedBy`.' } },
  command: ({ query }) => ({ kind: 'deletePipelineSettings', project: query.project }),
});

/**
 * Returns whether a variable is stored as a secret. An empty value never is: it has nothing to hide, and the `rules` of
 * a pipeline must be able to see that it is empty.
 */
function isPrivate(given: {
  readonly value: string;
  readonly private?: boolean | undefined;
  readonly protected: boolean;
  readonly file: boolean;
}): boolean {
  return given.value !== '' && (given.private ?? (given.protected || given.file));
}
