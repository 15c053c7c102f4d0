import { z } from 'zod';
import { Rejection } from '../../base/errors.ts';
import { INVOCATION_ID, type Invocation } from '../../invocations/invocation.ts';
import type { ClusterState } from '../../state/tables/state.ts';
import { endpoint } from './endpoint.ts';
import { consistency, pageOf, pageQuery, readQuery } from '../fields/fields.ts';
import { invocationView, startOf, toInvocationView } from '../views/invocation-view.ts';

/** Builds, as reported by the tools that run them. */

const params = z.strictObject({ id: z.string().regex(INVOCATION_ID) });
const cursor = z.string().max(256).optional().meta({ description: '`nextCursor` of the page before.' });

export const listInvocations = endpoint({
  method: 'GET',
  path: '/v1/invocations',
  scope: 'jobs:read',
  project: 'each',
  summary: 'List builds, newest first',
  query: z.strictObject({ ...pageQuery, cursor, consistency }),
  responses: { 200: { description: 'One page.', schema: pageOf(invocationView) } },
  answer({ invocations }, { query }, { sees }) {
    const places = [...invocations.values()]
      .filter(({ project }) => sees(project))
      .map((invocation) => ({ place: placeOf(invocation), invocation }))
      .filter(({ place }) => query.cursor === undefined || place < query.cursor)
      .toSorted((a, b) => (a.place < b.place ? 1 : -1));
    const page = places.slice(0, query.limit);
    return {
      items: page.map(({ invocation }) => toInvocationView(invocation)),
      nextCursor: places.length > query.limit ? (page.at(-1)?.place ?? null) : null,
    };
  },
});

export const getInvocation = endpoint({
  method: 'GET',
  path: '/v1/invocations/:id',
  scope: 'jobs:read',
  project: 'build',
  summary: 'Read what is known of a build; its actions are the jobs with the label `invocation`',
  params,
  query: readQuery,
  responses: { 200: { description: 'The build.', schema: invocationView } },
  answer: (state, { params: { id } }) => toInvocationView(findInvocation(state, id)),
});

export const readBuildEvents = endpoint({
  method: 'GET',
  path: '/v1/invocations/:id/events',
  scope: 'jobs:read',
  project: 'build',
  summary: 'Read the events of a build, as far as they have come',
  params,
  query: readQuery,
  responses: {
    200: {
      description: 'Messages `BuildEvent`, each after its length: what Bazel writes to --build_event_binary_file.',
      mediaType: 'application/octet-stream',
    },
  },
});

/** @throws Rejection `notFound` */
export function findInvocation({ invocations }: ClusterState, id: string): Invocation {
  const found = invocations.get(id);
  if (found === undefined) throw new Rejection('notFound', `nothing is known of an invocation ${id}`);
  return found;
}

const TIME_DIGITS = 16;

/** Sorts by the start, and stays the same while others come and go. */
function placeOf(invocation: Invocation): string {
  return `${String(Math.trunc(startOf(invocation))).padStart(TIME_DIGITS, '0')}.${invocation.id}`;
}
