import { valuesByKey } from '../../base/by-key.ts';
import { Rejection } from '../../base/errors.ts';
import type { NodeId } from '../../base/ids.ts';
import type { ClusterState } from '../../state/tables/state.ts';
import { endpoint, type StateMoment } from './endpoint.ts';
import { nodeParams, pageOf, readQuery } from '../fields/fields.ts';
import { runnerView, type RunnerView, toRunnerView } from '../views/runner-view.ts';

const runner = { 200: { description: 'The runner.', schema: runnerView } };

export const listRunners = endpoint({
  method: 'GET',
  path: '/v1/runners',
  scope: 'runners:read',
  summary: 'List the runners with their free resources, by id',
  query: readQuery,
  responses: { 200: { description: 'All runners.', schema: pageOf(runnerView) } },
  answer: (state, _input, { loadOf }) => ({
    items: valuesByKey(state.runners).map((one) => toRunnerView(state, one, loadOf(one.id))),
    nextCursor: null,
  }),
});

export const drainRunner = endpoint({
  method: 'POST',
  path: '/v1/runners/:id/drain',
  scope: 'runners:write',
  summary: 'Drain a runner: assign no new jobs to it',
  params: nodeParams,
  responses: runner,
  command: ({ params }) => ({ kind: 'drainRunner', runner: params.id, mode: 'drain' }),
  answer: (state, { params }, moment) => viewOf(state, params.id, moment),
});

export const undrainRunner = endpoint({
  method: 'POST',
  path: '/v1/runners/:id/undrain',
  scope: 'runners:write',
  summary: 'Resume assigning jobs to a drained runner',
  params: nodeParams,
  responses: runner,
  command: ({ params }) => ({ kind: 'drainRunner', runner: params.id, mode: 'undrain' }),
  answer: (state, { params }, moment) => viewOf(state, params.id, moment),
});

/** @throws Rejection `notFound` */
function viewOf(state: ClusterState, id: NodeId, { loadOf }: StateMoment): RunnerView {
  const found = state.runners.get(id);
  if (found === undefined) throw new Rejection('notFound', `no runner has the id ${id}`);
  return toRunnerView(state, found, loadOf(id));
}
