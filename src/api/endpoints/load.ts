import { z } from 'zod';
import { identifier } from '../../base/fields.ts';
import { poolName } from '../../pools/settings.ts';
import { anyId, pageSchema, pageQuery, readQuery } from '../fields/fields.ts';
import { loadHistoryView, loadView, toLoadView } from '../views/load-view.ts';
import { runnerSummary, toRunnerSummary } from '../views/runner-summary.ts';
import { endpoint } from './endpoint.ts';

export const getLoad = endpoint({
  method: 'GET',
  path: '/v1/load',
  scope: 'jobs:read',
  project: 'each',
  summary: 'Get the numbers of running and queued jobs in the projects of the caller',
  query: readQuery,
  responses: { 200: { description: 'The current load.', schema: loadView } },
  answer: (state, _input, { rights = { scopes: [] } }) => toLoadView(state, rights),
});

export const getLoadHistory = endpoint({
  method: 'GET',
  path: '/v1/load/history',
  scope: 'jobs:read',
  project: 'each',
  summary: 'Get the history of the load and the pool sizes that the caller may see, as this node has recorded it',
  query: z.strictObject({
    period: z
      .enum(['hour', 'day'])
      .default('hour')
      .describe(
        'The period to return: the last `hour` in steps of a minute, or the last `day` in steps of 10 minutes.',
      ),
    project: identifier.optional().describe('Only the jobs of this project.'),
    pool: poolName.optional().describe('Return only this pool in `pools`.'),
  }),
  responses: { 200: { description: 'The history, as time series of equal length.', schema: loadHistoryView } },
});

export const listRunnerLoads = endpoint({
  method: 'GET',
  path: '/v1/load/runners',
  scope: 'runners:read',
  summary: 'List the runners by id, with only their condition and load',
  query: z.strictObject({
    ...readQuery.shape,
    limit: pageQuery.limit.unwrap().optional().describe('The size of the page. Default: all runners.'),
    cursor: anyId.optional().describe('The `nextCursor` of the previous page.'),
  }),
  responses: { 200: { description: 'The runners.', schema: pageSchema(runnerSummary) } },
  answer(state, { query: { limit = Infinity, cursor = '' } }) {
    const rest = [...state.runners.values()].filter(({ id }) => id > cursor).sort((a, b) => (a.id < b.id ? -1 : 1));
    const items = rest.slice(0, limit).map((runner) => toRunnerSummary(state, runner));
    const hasMore = rest.length > limit;
    return { items, nextCursor: hasMore ? (items.at(-1)?.id ?? null) : null };
  },
});
