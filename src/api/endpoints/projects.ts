import { z } from 'zod';
import { Rejection } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import { parseSize } from '../../base/units.ts';
import { resourcesSchema } from '../../jobs/spec.ts';
import { DECLARED_SIZES, type ProjectLimits } from '../../projects/project-settings.ts';
import { clusterHas } from '../../state/tables/cluster-level.ts';
import {
  changeQuery,
  lifetimeMs,
  limitsBody,
  nameParams,
  namesQuery,
  pageSchema,
  paginateNames,
  readQuery,
  toLimits,
} from '../fields/fields.ts';
import { projectNames, projectView, toProjectView } from '../views/project-view.ts';
import { toUsageViews } from '../views/usage-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';

const project = { 200: { description: 'The project.', schema: projectView } };

const size = resourcesSchema.shape.memory.unwrap();

/** The body that changes the settings of a project. Omitted fields are unchanged. */
export const projectBody = z.strictObject({
  weight: z
    .int()
    .min(1)
    .max(LIMITS.projectWeightMax)
    .optional()
    .describe(
      'The relative share of the project: at equal priority, a project with twice the weight gets twice the resources.',
    ),
  limits: limitsBody
    .extend({
      queued: z.int().min(0).nullable().optional(),
      storage: size.nullable().optional(),
      logs: size.nullable().optional(),
      requests: z
        .int()
        .min(1)
        .nullable()
        .optional()
        .describe('The maximum number of HTTP requests per second, at each node.'),
    })
    .optional()
    .describe(
      'Limits for the jobs of the project and its subprojects, in all queues together. A value of null means no limit.',
    ),
  imageTtl: lifetimeMs
    .nullable()
    .optional()
    .describe(
      'The duration after which images of the project, even tagged ones, are deleted if they were neither pushed nor pulled. With null, the setting of the parent project applies, or else images do not expire. Needs cluster level 5.',
    ),
  declaredSizes: z
    .enum(DECLARED_SIZES)
    .optional()
    .describe(
      "With `use`, the `KUBERNETES_*` variables of a pipeline's job, and BuildBuddy's properties of an action, set its requests and limits. Default: as in the parent project, or else `ignore`. Needs cluster level 6.",
    ),
});

export const listProjects = endpoint({
  method: 'GET',
  path: '/v1/projects',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List the projects that have settings or jobs that are not final, by name',
  query: namesQuery,
  responses: { 200: { description: 'One page of the list.', schema: pageSchema(projectView) } },
  answer: (state, { query }, { sees }) =>
    paginateNames(projectNames(state).filter(sees), query, (name) => toProjectView(state, name)),
});

export const getProject = endpoint({
  method: 'GET',
  path: '/v1/projects/:name',
  scope: 'jobs:read',
  own: 'project',
  summary: 'Get the settings and the usage of a project',
  params: nameParams,
  query: readQuery,
  responses: project,
  answer(state, { params: { name } }, { sees }) {
    // Every name is a valid project, so this refusal does not reveal whether the project is in use.
    if (!sees(name)) throw new Rejection('forbidden', 'this needs the scope jobs:read in that project');
    const usage = clusterHas(state, 'projectUsage') && { usage: toUsageViews(state, name) };
    return { ...toProjectView(state, name), ...usage };
  },
});

export const setProject = endpoint({
  method: 'PUT',
  path: '/v1/projects/:name',
  scope: 'cluster:write',
  summary: 'Change the settings of a project; omitted fields are unchanged',
  params: nameParams,
  query: changeQuery,
  body: jsonBody(projectBody),
  responses: project,
  command({ params, query: { ifIndex }, body: { weight, limits, imageTtl, declaredSizes } }) {
    const change = {
      ...(weight === undefined ? {} : { weight }),
      ...(limits === undefined ? {} : { limits: toProjectLimits(limits) }),
      ...(imageTtl === undefined ? {} : { imageTtlMs: imageTtl }),
      ...(declaredSizes === undefined ? {} : { declaredSizes }),
    };
    return { kind: 'setProject', name: params.name, change, ...(ifIndex !== undefined && { ifIndex }) };
  },
  answer: (state, { params }) => toProjectView(state, params.name),
});

export const deleteProject = endpoint({
  method: 'DELETE',
  path: '/v1/projects/:name',
  scope: 'cluster:write',
  summary: 'Delete the settings of a project; its jobs are kept',
  params: nameParams,
  responses: project,
  command: ({ params }) => ({ kind: 'deleteProject', name: params.name }),
  answer: (state, { params }) => toProjectView(state, params.name),
});

export const discardBuildCache = endpoint({
  method: 'DELETE',
  path: '/v1/projects/:name/build-cache',
  scope: 'secrets:write',
  project: 'each',
  summary: "Discard a project's results of jobs and of Bazel, and its build cache; needs cluster level 6",
  params: nameParams,
  responses: { 204: { description: 'No member returns the results any more.' } },
});

function toProjectLimits(body: NonNullable<z.output<typeof projectBody>['limits']>): Partial<ProjectLimits> {
  const { queued, storage, logs, requests, ...limits } = body;
  return {
    ...(queued === undefined ? {} : { queued }),
    ...(storage === undefined ? {} : { storageBytes: storage === null ? null : parseSize(storage) }),
    ...(logs === undefined ? {} : { logBytes: logs === null ? null : parseSize(logs) }),
    ...(requests === undefined ? {} : { requests }),
    ...toLimits(limits),
  };
}
