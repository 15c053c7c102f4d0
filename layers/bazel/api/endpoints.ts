import { z } from 'zod';
import { jobOfPrincipal } from '../../../src/access/auth.ts';
import type { Sees } from '../../../src/access/grants.ts';
import { jobReference, shortText } from '../../../src/base/fields.ts';
import { INVOCATION_ID } from '../../../src/base/ids.ts';
import { harmlessPattern } from '../rules/harmless-text.ts';
import {
  BUILD_RESULT_KINDS,
  BUILD_RESULT_STATES,
  compareStarts,
  type Invocation,
  INVOCATION_STATES,
  invocationStart,
  invocationState,
  tieBreakerOf,
} from '../rules/invocation.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import {
  narrowToTerms,
  type ClusterState,
  idEndTerm,
  type RecordListing,
  matchesId,
} from '../../../src/state/index.ts';
import {
  consistency,
  pageSchema,
  pageQuery,
  projectOfName,
  readQuery,
  searchField,
  several,
} from '../../../src/api/fields/fields.ts';
import { BazelTables, startOfId } from '../state/tables.ts';
import { buildResultView, type InvocationView, invocationView, toInvocationView } from './invocation-view.ts';
import { endpoint } from '../../../src/api/endpoints/endpoint.ts';

// These endpoints read the builds that tools such as Bazel have reported.

const params = z.strictObject({ id: z.string().regex(INVOCATION_ID, 'must be the invocation id of a build') });
const cursor = shortText.optional().describe('The `nextCursor` of the previous page.');

/** The query of a request for one build. Its project may be any text, because build tools may report any. */
const buildQuery = readQuery.extend({ project: shortText.optional().describe(projectOfName.description ?? '') });

export const listInvocations = endpoint({
  method: 'GET',
  path: '/v1/invocations',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List builds, newest first',
  query: z.strictObject({
    ...pageQuery,
    cursor,
    project: shortText.optional(),
    id: shortText.optional().describe('Only builds with this invocation id: at most one in each project.'),
    state: z.enum(INVOCATION_STATES).optional(),
    job: jobReference.optional().describe('Only builds that this job has reported.'),
    search: searchField,
    consistency,
  }),
  responses: { 200: { description: 'One page of the list.', schema: pageSchema(invocationView) } },
});

/** Describes for `findRecords` which builds match a query, which indexes find them, and how they are ordered. */
export function invocationListing(
  state: ClusterState,
  query: z.output<NonNullable<typeof listInvocations.query>>,
  sees: Sees,
): RecordListing<Invocation> {
  const { by } = state.of(BazelTables).invocations;
  const { cursor: last, project, id, job, search } = query;
  return {
    by,
    sees,
    project,
    narrowings: [
      narrowToTerms(by.idEnd, id && idEndTerm(id)),
      narrowToTerms(by.state, query.state),
      narrowToTerms(by.job, job),
      search === undefined ? undefined : [by.idEnd.of(idEndTerm(search)), by.idStart.of(startOfId(search))],
    ],
    matches: (build) =>
      (id === undefined || build.id === id) &&
      (query.state === undefined || invocationState(build) === query.state) &&
      (job === undefined || jobOfPrincipal(build.owner) === job) &&
      (search === undefined || matchesId(build.id, search)),
    before: (build) => last === undefined || invocationCursor(state, build) < last,
    compare: compareStarts,
  };
}

export const getInvocation = endpoint({
  method: 'GET',
  path: '/v1/invocations/:id',
  scope: 'jobs:read',
  own: 'project',
  summary: 'Get a build; its actions are the jobs with the label `invocation`',
  params,
  query: buildQuery,
  responses: { 200: { description: 'The build.', schema: invocationView } },
});

export const readBuildEvents = endpoint({
  method: 'GET',
  path: '/v1/invocations/:id/events',
  scope: 'jobs:read',
  own: 'project',
  summary: 'Download the events that a build has reported so far',
  params,
  query: buildQuery,
  responses: {
    200: {
      description: 'Length-delimited `BuildEvent` messages, as Bazel writes them with --build_event_binary_file.',
      mediaType: 'application/octet-stream',
    },
  },
});

export const listBuildResults = endpoint({
  method: 'GET',
  path: '/v1/invocations/:id/results',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List the targets, tests, failed actions and output of a build, in the order of its events',
  params,
  query: buildQuery.extend({
    kind: several(z.enum(BUILD_RESULT_KINDS)).optional().describe('Only results of these kinds. May be repeated.'),
    state: several(z.enum(BUILD_RESULT_STATES)).optional().describe('Only results in these states. May be repeated.'),
    search: shortText.optional().describe('Only results whose label contains this text.'),
    limit: pageQuery.limit,
    cursor: z
      .string()
      .regex(/^\d{1,10}$/, 'must be the `nextCursor` of the previous page')
      .optional()
      .describe('The `nextCursor` of the previous page.'),
  }),
  responses: {
    200: {
      description: 'One page of the list. It may be short or empty even if more pages follow.',
      schema: pageSchema(buildResultView),
    },
  },
});

/**
 * Returns the view of a build for one caller. The blobs of a build whose events were stored unfiltered may hold
 * credentials, and anyone who knows the hash of a blob can read it. Only administrators therefore see those hashes, and
 * the build's unfiltered command.
 */
export function invocationViewFor(
  { isAdmin }: { readonly isAdmin?: boolean | undefined },
  invocation: Invocation,
): InvocationView {
  const view = toInvocationView(invocation);
  if (invocation.filtered === true || isAdmin === true) return view;
  const command = view.command?.replaceAll(/(?<= )\S+/g, harmlessPattern) ?? null;
  return { ...view, command, events: { ...view.events, blobs: [] } };
}

const TIME_DIGITS = 16;

/** Returns a cursor that sorts by start time, and that stays valid while other builds are added or removed. */
export function invocationCursor(state: ClusterState, invocation: Invocation): string {
  const start = String(Math.trunc(invocationStart(invocation))).padStart(TIME_DIGITS, '0');
  return `${start}.${clusterHas(state, 'namesPerProject') ? tieBreakerOf(invocation) : invocation.id}`;
}
