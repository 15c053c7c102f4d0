import type { z } from 'zod';
import { Rejection } from '../../../src/base/errors.ts';
import { runnerTokenName } from '../rules/connection.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import { type EndpointCommandContext, endpoint, jsonBody } from '../../../src/api/endpoints/endpoint.ts';
import { nameParams, pageSchema, readQuery } from '../../../src/api/fields/fields.ts';
import { GitlabTables } from '../state/tables.ts';
import {
  gitlabConnectionSettings,
  gitlabConnectionView,
  type GitlabConnectionView,
  toGitlabConnectionView,
} from './gitlab-view.ts';

// These endpoints manage the GitLab servers for which the cluster acts as a runner.

export const listGitlabConnections = endpoint({
  method: 'GET',
  path: '/v1/gitlab-connections',
  scope: 'admin',
  summary: 'List the GitLab servers whose jobs the cluster runs',
  query: readQuery,
  responses: { 200: { description: 'All connections.', schema: pageSchema(gitlabConnectionView) } },
  answer: (state) => ({
    items: [...state.of(GitlabTables).gitlab.connections.keys()].toSorted().map((name) => readConnection(state, name)),
    nextCursor: null,
  }),
});

export const setGitlabConnection = endpoint({
  method: 'PUT',
  path: '/v1/gitlab-connections/:name',
  scope: 'admin',
  summary: 'Connect a GitLab server, or replace the settings of its connection',
  params: nameParams,
  body: jsonBody(gitlabConnectionSettings),
  responses: {
    200: { description: 'The connection was updated.', schema: gitlabConnectionView },
    201: { description: 'The connection was created.', schema: gitlabConnectionView },
  },
  command: connectionCommand,
  answer: (state, { params: { name } }) => readConnection(state, name),
});

export interface ConnectionRequest {
  readonly params: { readonly name: string };
  readonly body: z.output<typeof gitlabConnectionSettings>;
}

/** Builds the log command that stores a connection, with its runner token encrypted. */
export function connectionCommand(
  { params: { name }, body: { token, job, ...settings } }: ConnectionRequest,
  { seal }: EndpointCommandContext,
) {
  const sealed = seal(runnerTokenName(name), token);
  return { kind: 'setGitlabConnection', name, ...settings, sealed, template: job } as const;
}

export const deleteGitlabConnection = endpoint({
  method: 'DELETE',
  path: '/v1/gitlab-connections/:name',
  scope: 'admin',
  summary: 'Disconnect a GitLab server; running jobs continue',
  params: nameParams,
  responses: { 204: { description: 'The cluster requests no further jobs from the server.' } },
  command: ({ params: { name } }) => ({ kind: 'deleteGitlabConnection', name }),
});

function readConnection(state: ClusterState, name: string): GitlabConnectionView {
  const { gitlab } = state.of(GitlabTables);
  const known = gitlab.connections.get(name);
  if (known === undefined) throw new Rejection('notFound', `the connection ${name} was deleted meanwhile`);
  return toGitlabConnectionView(known, gitlab.jobsOf(name).length);
}
