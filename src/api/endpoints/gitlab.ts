import { Rejection } from '../../base/errors.ts';
import { runnerTokenName } from '../../gitlab/connection.ts';
import type { ClusterState } from '../../state/tables/state.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import { nameParams, pageOf, readQuery } from '../fields/fields.ts';
import {
  gitlabConnectionSettings,
  gitlabConnectionView,
  type GitlabConnectionView,
  toGitlabConnectionView,
} from '../views/gitlab-view.ts';

/** The GitLab servers that the cluster is a runner of. */

export const listGitlabConnections = endpoint({
  method: 'GET',
  path: '/v1/gitlab-connections',
  scope: 'admin',
  summary: 'List the GitLab servers that the cluster takes jobs from',
  query: readQuery,
  responses: { 200: { description: 'All of them.', schema: pageOf(gitlabConnectionView) } },
  answer: (state) => ({
    items: [...state.gitlab.connections.keys()].toSorted().map((name) => viewOf(state, name)),
    nextCursor: null,
  }),
});

export const setGitlabConnection = endpoint({
  method: 'PUT',
  path: '/v1/gitlab-connections/:name',
  scope: 'admin',
  summary: 'Take jobs from a GitLab server, or replace the settings for one',
  params: nameParams,
  body: jsonBody(gitlabConnectionSettings),
  responses: {
    200: { description: 'It has other settings now.', schema: gitlabConnectionView },
    201: { description: 'The cluster takes jobs from it.', schema: gitlabConnectionView },
  },
  command: ({ params: { name }, body: { token, job, ...settings } }, { seal }) => ({
    kind: 'setGitlabConnection',
    name,
    ...settings,
    sealed: seal(runnerTokenName(name), token),
    template: job,
  }),
  answer: (state, { params: { name } }) => viewOf(state, name),
});

export const deleteGitlabConnection = endpoint({
  method: 'DELETE',
  path: '/v1/gitlab-connections/:name',
  scope: 'admin',
  summary: 'Take no further jobs from a GitLab server; those that run continue',
  params: nameParams,
  responses: { 204: { description: 'It takes none.' } },
  command: ({ params: { name } }) => ({ kind: 'deleteGitlabConnection', name }),
});

function viewOf({ gitlab }: ClusterState, name: string): GitlabConnectionView {
  const known = gitlab.connections.get(name);
  if (known === undefined) throw new Rejection('notFound', `the connection ${name} was deleted meanwhile`);
  return toGitlabConnectionView(known, gitlab.jobsOf(name).length);
}
