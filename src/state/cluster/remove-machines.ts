import type { Machine } from '../../pools/machine.ts';
import { ageOf } from '../../pools/pool.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { machinesOf } from './machines.ts';
import { removeRunner } from './members.ts';

/** Removes the record of a machine, and its worker. Its time stays with its pool. */
export function removeMachine(changes: ChangeSet, machine: Machine): void {
  const { pools, machines } = changes.state;
  const { name } = machine;
  if (!machines.has(name)) return;
  removeWorkerOf(changes, machine);
  changes.put(machines, name, null);
  changes.events.push({ kind: 'machine', name, pool: machine.pool, machine: null });
  const pool = pools.get(machine.pool);
  const ms = ageOf(machine, changes.now.at);
  if (pool !== undefined && ms > 0)
    changes.put(pools, pool.name, { ...pool, endedMachineMs: (pool.endedMachineMs ?? 0) + ms });
}

export function removeWorkerOf(changes: ChangeSet, { name, worker }: Machine): void {
  if (worker !== undefined && changes.state.workerCredentials.get(worker)?.machine === name)
    removeRunner(changes, worker, 'its machine was removed');
}

/** Removes a deleted pool once it has no machines. */
export function removeIfDone(changes: ChangeSet, name: string): void {
  const { state } = changes;
  if (state.pools.get(name)?.state !== 'deleting' || machinesOf(state, name).length > 0) return;
  changes.put(state.pools, name, null);
  const uses = [...state.poolUse].flatMap(([key, { pool }]) => (pool === name ? [key] : []));
  for (const key of uses.sort()) changes.put(state.poolUse, key, null);
}

/** Removes the records of all machines of a pool, without asking its engine. */
export function abandonMachines(changes: ChangeSet, pool: string): void {
  for (const machine of machinesOf(changes.state, pool)) removeMachine(changes, machine);
  removeIfDone(changes, pool);
}
