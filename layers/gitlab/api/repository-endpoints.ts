import { z } from 'zod';
import type { Sees } from '../../../src/access/grants.ts';
import { endpoint, jsonBody, type StateMoment } from '../../../src/api/endpoints/endpoint.ts';
import { anyId, consistency, pageQuery, pageSchema, readQuery } from '../../../src/api/fields/fields.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { identifier, jobReference, shortText, textWithoutNul } from '../../../src/base/fields.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { compareText } from '../../../src/base/text.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import { FULL_REF, type Repository } from '../rules/forges/repository.ts';
import { GitlabTables } from '../state/tables.ts';
import {
  connectedRepositoryView,
  deploymentView,
  repositoryEventView,
  type RepositoryEventView,
  repositoryRequest,
  repositoryView,
  toDeploymentView,
  toRepositoryEventView,
  toRepositoryView,
} from './repository-view.ts';

// These endpoints manage the repositories of forges whose changes start pipelines. No response contains a forge's token.

const params = z.strictObject({ id: anyId });
const event = { 200: { description: 'The event.', schema: repositoryEventView } };

export const connectRepository = endpoint({
  method: 'POST',
  path: '/v1/repositories',
  scope: 'secrets:write',
  project: 'each',
  summary: 'Connect a repository and create its webhook, or replace the token and settings of its connection',
  body: jsonBody(repositoryRequest),
  responses: { 200: { description: 'The connection.', schema: connectedRepositoryView } },
});

export const listRepositories = endpoint({
  method: 'GET',
  path: '/v1/repositories',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List the connected repositories',
  query: z.strictObject({ project: identifier.optional(), consistency }),
  responses: { 200: { description: 'All repositories that the caller may see.', schema: pageSchema(repositoryView) } },
  answer(state, { query }, { sees }) {
    const all = state.of(GitlabTables).repositories.values();
    const views = all
      .filter(({ project }) => sees(project) && (query.project ?? project) === project)
      .map((repository) => toRepositoryView(state, repository));
    return { items: views.toArray().toSorted((a, b) => compareText(a.url, b.url)), nextCursor: null };
  },
});

export const disconnectRepository = endpoint({
  method: 'DELETE',
  path: '/v1/repositories/:id',
  scope: 'secrets:write',
  project: 'each',
  summary: 'Disconnect a repository and delete its webhook; its pipelines continue',
  params,
  query: z.strictObject({
    force: z
      .enum(['true', 'false'])
      .optional()
      .describe('Whether to disconnect although the forge lacks statuses, which then stay pending.'),
  }),
  responses: {
    200: {
      description: 'The repository is disconnected.',
      schema: z.object({ webhookProblem: z.string().nullable().describe('Why its webhook remains, or null.') }),
    },
  },
});

export const listRepositoryEvents = endpoint({
  method: 'GET',
  path: '/v1/repositories/:id/events',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List the latest deliveries and other events of a repository, and what each has started',
  params,
  query: z.strictObject({ limit: pageQuery.limit, consistency }),
  responses: { 200: { description: 'The events, newest first.', schema: pageSchema(repositoryEventView) } },
  answer(state, { params: { id }, query: { limit } }, { sees }) {
    readRepository(state, id, sees);
    const events = state.of(GitlabTables).repositoryEvents.by.repository.of(id).before();
    return { items: events.take(limit).map(toRepositoryEventView).toArray(), nextCursor: null };
  },
});

export const runRepository = endpoint({
  method: 'POST',
  path: '/v1/repositories/:id/events',
  scope: 'jobs:write',
  own: 'project',
  summary: 'Start a pipeline for the commit at which a branch or tag of a repository is now',
  params,
  body: jsonBody(
    z.strictObject({
      id: jobReference.describe('A new UUID for the event. A request that is repeated with it starts nothing more.'),
      ref: shortText.regex(FULL_REF, 'must be the full name of a ref').describe('The ref, such as `refs/heads/main`.'),
      variables: z
        .record(z.string().regex(/^\w+$/, 'must be a name of letters, digits and _'), textWithoutNul)
        .refine(
          (variables) => JSON.stringify(variables).length <= LIMITS.repositoryVariablesLength,
          `must have at most ${LIMITS.repositoryVariablesLength} characters (repositoryVariablesLength)`,
        )
        .default({}),
    }),
  ),
  responses: event,
  command: ({ params: { id }, body: { id: own, ...request } }) => ({
    kind: 'runRepository',
    id,
    event: own,
    ...request,
  }),
  answer: (state, { body }, moment) => readEvent(state, body.id, moment),
});

export const getRepositoryEvent = endpoint({
  method: 'GET',
  path: '/v1/repository-events/:id',
  scope: 'jobs:read',
  own: 'project',
  summary: 'Get an event of a repository',
  params,
  query: readQuery,
  responses: event,
  answer: (state, { params: { id } }, moment) => readEvent(state, id, moment),
});

export const approveRepositoryEvent = endpoint({
  method: 'POST',
  path: '/v1/repository-events/:id/approve',
  scope: 'secrets:write',
  project: 'each',
  summary: 'Let the commit of a pull request from a fork run',
  params,
  responses: event,
  command: ({ params: { id } }) => ({ kind: 'approveRepositoryEvent', event: id }),
  answer: (state, { params: { id } }, moment) => readEvent(state, id, moment),
});

export const retryRepositoryEvent = endpoint({
  method: 'POST',
  path: '/v1/repository-events/:id/retry',
  scope: 'jobs:write',
  project: 'each',
  summary: 'Try again to start the pipeline of an event that has failed',
  params,
  responses: event,
  command: ({ params: { id } }) => ({ kind: 'retryRepositoryEvent', event: id }),
  answer: (state, { params: { id } }, moment) => readEvent(state, id, moment),
});

export const cancelRepositoryEvent = endpoint({
  method: 'POST',
  path: '/v1/repository-events/:id/cancel',
  scope: 'jobs:write',
  own: 'project',
  summary: 'Cancel a manual run that has no pipeline yet',
  params,
  responses: event,
  command: ({ params: { id } }) => ({ kind: 'cancelRepositoryEvent', event: id }),
  answer: (state, { params: { id } }, moment) => readEvent(state, id, moment),
});

export const listDeployments = endpoint({
  method: 'GET',
  path: '/v1/deployments',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List the last successful deployment of each environment',
  query: z.strictObject({
    project: identifier.optional(),
    repository: shortText.optional(),
    limit: pageQuery.limit,
    consistency,
  }),
  responses: { 200: { description: 'The deployments, newest first.', schema: pageSchema(deploymentView) } },
  answer(state, { query: { project, repository, limit } }, { sees }) {
    const { by } = state.of(GitlabTables).deployments;
    const projects = project === undefined ? by.project.terms().map(String).toArray() : [project];
    const newest = projects.filter(sees).flatMap((one) =>
      by.project
        .of(one)
        .before()
        .filter((deployment) => repository === undefined || deployment.repository === repository)
        .take(limit)
        .toArray(),
    );
    const items = newest.toSorted((a, b) => b.endedAt - a.endedAt || compareText(a.project, b.project)).slice(0, limit);
    return { items: items.map(toDeploymentView), nextCursor: null };
  },
});

/** @throws Rejection `notFound` */
export function readRepository(state: ClusterState, id: string, sees: Sees): Repository {
  const found = state.of(GitlabTables).repositories.get(id);
  if (found !== undefined && sees(found.project)) return found;
  throw new Rejection('notFound', `no repository has the id ${id}`);
}

function readEvent(state: ClusterState, id: string, { sees }: StateMoment): RepositoryEventView {
  const found = state.of(GitlabTables).repositoryEvents.get(id);
  if (found !== undefined && sees(found.project)) return toRepositoryEventView(found);
  throw new Rejection('notFound', `no event has the id ${id}`);
}
