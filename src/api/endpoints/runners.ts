import { z } from 'zod';
import { Rejection } from '../../base/errors.ts';
import type { NodeId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { POOL_LABEL } from '../../matching/worker.ts';
import type { ClusterState, RunnerRecord } from '../../state/index.ts';
import { endpoint, type StateMoment } from './endpoint.ts';
import { anyId, nodeId, nodeParams, pageSchema, paginateNames, pageQuery, readQuery } from '../fields/fields.ts';
import { runnerView, type RunnerView, toRunnerView } from '../views/runner-view.ts';

const runner = { 200: { description: 'The runner.', schema: runnerView } };

export const listRunners = endpoint({
  method: 'GET',
  path: '/v1/runners',
  scope: 'runners:read',
  summary: 'List the runners with their free resources, by id',
  query: z.strictObject({
    ...readQuery.shape,
    limit: pageQuery.limit
      .unwrap()
      .optional()
      .describe(`The size of the page, at most ${LIMITS.listMax}. Default: all runners.`),
    cursor: anyId.optional().describe('The `nextCursor` of the previous page.'),
    pool: anyId.optional().describe('Only runners with this value of the label `pool`.'),
    id: nodeId.optional().describe('Only this runner.'),
  }),
  responses: { 200: { description: 'The runners.', schema: pageSchema(runnerView) } },
  answer: (state, { query: { limit = Infinity, cursor, pool, id } }, moment) => {
    const isWanted = (record: RunnerRecord): boolean =>
      (pool === undefined || record.labels[POOL_LABEL] === pool) && (id === undefined || record.id === id);
    const ids = [...state.runners.values()].filter(isWanted).map((record) => record.id);
    return paginateNames(ids.sort(), { limit, cursor }, (runnerId) => readRunner(state, runnerId as NodeId, moment));
  },
});

export const drainRunner = endpoint({
  method: 'POST',
  path: '/v1/runners/:id/drain',
  scope: 'runners:write',
  summary: 'Drain a runner: assign no new jobs to it',
  params: nodeParams,
  responses: runner,
  command: ({ params }) => ({ kind: 'drainRunner', runner: params.id, mode: 'drain' }),
  answer: (state, { params }, moment) => readRunner(state, params.id, moment),
});

export const undrainRunner = endpoint({
  method: 'POST',
  path: '/v1/runners/:id/undrain',
  scope: 'runners:write',
  summary: 'Resume assigning jobs to a drained runner',
  params: nodeParams,
  responses: runner,
  command: ({ params }) => ({ kind: 'drainRunner', runner: params.id, mode: 'undrain' }),
  answer: (state, { params }, moment) => readRunner(state, params.id, moment),
});

/**
 * Returns the view of the runner with this id.
 * @throws Rejection `notFound`
 */
function readRunner(state: ClusterState, id: NodeId, { loadOf }: StateMoment): RunnerView {
  const found = state.runners.get(id);
  if (found === undefined) throw new Rejection('notFound', `no runner has the id ${id}`);
  return toRunnerView(state, found, loadOf(id));
}
