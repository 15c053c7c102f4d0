import { z } from 'zod';
import { allows, type Rights } from '../../access/grants.ts';
import { Rejection } from '../../base/errors.ts';
import type { Pool } from '../../pools/pool.ts';
import { checkPoolFile, type PoolFile, poolFileSchema, poolName, toPoolSettings } from '../../pools/settings.ts';
import { writtenSettingsOf } from '../../pools/written-settings.ts';
import { type ClusterState, machinesOf } from '../../state/index.ts';
import { changeQuery, namesQuery, pageSchema, paginateNames, readQuery } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import {
  busyMachineView,
  poolView,
  type PoolView,
  projectHoursOf,
  seesPool,
  toMachineView,
  toPoolView,
} from '../views/pool-view.ts';
import { endpoint, jsonBody, type StateMoment } from './endpoint.ts';

const params = z.strictObject({ name: poolName });
const pool = { 200: { description: 'The pool.', schema: poolView } };
const NO_RIGHTS: Rights = { scopes: [] };

export const listPools = endpoint({
  method: 'GET',
  path: '/v1/pools',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List the pools that serve the projects of the caller, by name',
  query: namesQuery,
  responses: { 200: { description: 'The pools.', schema: pageSchema(poolView) } },
  answer(state, { query }, moment) {
    const { rights = NO_RIGHTS, now = 0 } = moment;
    const names = [...state.pools.values()].filter((candidate) => seesPool(rights, candidate)).map(({ name }) => name);
    const machines = Map.groupBy(state.machines.values(), (machine) => machine.pool);
    return paginateNames(names.sort(), query, (name) =>
      toPoolView(findPool(state, name, rights), machines.get(name) ?? [], rights, now),
    );
  },
});

export const getPool = endpoint({
  method: 'GET',
  path: '/v1/pools/:name',
  scope: 'jobs:read',
  own: 'project',
  summary: 'Get a pool with its settings, its problem and its machine hours',
  params,
  query: readQuery,
  responses: pool,
  answer: (state, { params: { name } }, moment) => readPool(state, findPool(state, name, moment.rights), moment),
});

export const listMachines = endpoint({
  method: 'GET',
  path: '/v1/pools/:name/machines',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List the machines of a pool, by name',
  params,
  query: namesQuery,
  responses: { 200: { description: 'The machines.', schema: pageSchema(busyMachineView) } },
  answer(state, { params: { name }, query }, { rights }) {
    const names = machinesOf(state, findPool(state, name, rights).name).map((machine) => machine.name);
    const { items, nextCursor } = paginateNames(names, query, (machineName) => state.machines.get(machineName));
    return { items: items.flatMap((machine) => (machine ? [toMachineView(state, machine)] : [])), nextCursor };
  },
});

export const setPool = endpoint({
  method: 'PUT',
  path: '/v1/pools/:name',
  scope: 'admin',
  summary: 'Create a pool, or replace all its settings',
  params,
  query: changeQuery,
  // The command validates the body, because it also needs the body as it was written, without the defaults.
  body: jsonBody(poolFileSchema, { limit: 'specBytes', check: (value) => value as PoolFile }),
  responses: { ...pool, 201: { description: 'The new pool.', schema: poolView } },
  command: ({ params: { name }, query: { ifIndex }, body }, { clusterHas }) => ({
    kind: 'setPool',
    name,
    settings: toPoolSettings(checkPoolFile(body)),
    ...(clusterHas('writtenPoolSettings') && { written: JSON.stringify(body) }),
    ...(ifIndex !== undefined && { ifIndex }),
  }),
  answer: readChangedPool,
});

export const poolCheck = z.object({
  member: z.string().describe('The member that asked the engine.'),
  message: z.string().describe('What was checked.'),
});
export type PoolCheck = Wire<typeof poolCheck>;

export const checkPool = endpoint({
  method: 'POST',
  path: '/v1/pools/:name/check',
  scope: 'admin',
  summary: 'Ask the engine whether it would accept a machine with these settings; nothing is changed or started',
  params,
  body: jsonBody(poolFileSchema, { limit: 'specBytes', check: checkPoolFile }),
  responses: {
    200: {
      description:
        'The engine would accept the machine. If it would not, the request fails with the message of the engine.',
      schema: poolCheck,
    },
  },
});

export const pausePool = endpoint({
  method: 'POST',
  path: '/v1/pools/:name/pause',
  scope: 'runners:write',
  summary: 'Pause a pool, so that it starts no machines',
  params,
  responses: pool,
  command: ({ params: { name } }) => ({ kind: 'pausePool', name, mode: 'pause' }),
  answer: readChangedPool,
});

export const resumePool = endpoint({
  method: 'POST',
  path: '/v1/pools/:name/resume',
  scope: 'runners:write',
  summary: 'Let a pool start machines again after a pause, or immediately after a problem',
  params,
  responses: pool,
  command: ({ params: { name } }) => ({ kind: 'pausePool', name, mode: 'resume' }),
  answer: readChangedPool,
});

export const deletePool = endpoint({
  method: 'DELETE',
  path: '/v1/pools/:name',
  scope: 'admin',
  summary: 'Delete a pool after its machines have finished their jobs and have been removed',
  params,
  query: z.strictObject({
    force: z
      .union([z.boolean(), z.stringbool()])
      .default(false)
      .describe(
        'Whether to forget the machines at once, without stopping them, because the engine is gone. Their attempts are lost.',
      ),
  }),
  responses: { 204: { description: 'The pool was deleted, or is in the state `deleting`.' } },
  command: ({ params: { name }, query: { force } }) => ({ kind: 'deletePool', name, ...(force && { force }) }),
});

/**
 * Returns the pool with this name.
 * @throws Rejection `notFound`, also if the pool serves only projects that the caller cannot see
 */
function findPool({ pools }: ClusterState, name: string, rights = NO_RIGHTS): Pool {
  const found = pools.get(name);
  if (found === undefined || !seesPool(rights, found)) throw new Rejection('notFound', `there is no pool ${name}`);
  return found;
}

/**
 * Returns the view of a pool after a change. The lookup ignores the caller's projects: the scope to change a pool
 * applies to the whole cluster, and the caller need not also have `jobs:read`.
 */
function readChangedPool(
  state: ClusterState,
  { params: { name } }: { readonly params: { readonly name: string } },
  moment: StateMoment,
): PoolView {
  return readPool(state, findPool(state, name, { scopes: ['jobs:read'] }), moment);
}

function readPool(state: ClusterState, found: Pool, { rights = NO_RIGHTS, now = 0 }: StateMoment): PoolView {
  const view = toPoolView(found, machinesOf(state, found.name), rights, now);
  return {
    ...view,
    projectHours: projectHoursOf(state, found.name, rights),
    ...(allows(rights.scopes, 'admin') && { written: writtenSettingsOf(found) as NonNullable<PoolView['written']> }),
  };
}
