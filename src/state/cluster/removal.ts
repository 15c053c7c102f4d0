import type { NodeId, TokenId } from '../../base/ids.ts';
import type { PoolMachine } from '../../pools/machine.ts';
import { machineAgeMs } from '../../pools/pool.ts';
import { handOverCreated } from '../access/tokens.ts';
import { loseAllAttempts, type Requeue } from '../jobs/lost-attempts.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import type { TokenRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import { machinesOf, noteLeft } from './machines.ts';

/** Removes members, runners, workers, machines and tokens, each with the records that depend on it. */

/**
 * Removes a member permanently, and its runner with it. A hosted runner or a worker is not a member, and may come back
 * if its token allows that.
 */
export function removeMember(changes: ChangeSet, node: NodeId, requeue: Requeue): void {
  const { runners, workerCredentials, pools } = changes.state;
  const isOutside = runners.get(node)?.hosted !== undefined || workerCredentials.has(node);
  if (isOutside) return removeRunner(changes, node, 'the runner was removed from the cluster', requeue);
  removeRunner(changes, node, 'the node was removed from the cluster', requeue);
  changes.removeNode(node);
  const managed = [...pools.values()].filter(({ manager }) => manager?.node === node);
  for (const pool of managed.sort((a, b) => (a.name < b.name ? -1 : 1)))
    changes.put(pools, pool.name, { ...pool, manager: null });
}

/** Removes a runner, if there is one, and ends the attempts that it has. A worker loses its credential. */
export function removeRunner(
  changes: ChangeSet,
  runner: NodeId,
  reason: string,
  requeue: Requeue = 'afterLease',
): void {
  removeWorkerCredential(changes, runner);
  if (!changes.state.runners.has(runner)) return;
  loseAllAttempts(changes, runner, reason, requeue);
  changes.removeRunner(runner);
}

/** Removes the credential of a worker, if there is one. The caller removes its runner. */
export function removeWorkerCredential(changes: ChangeSet, id: NodeId): void {
  const { workerCredentials, tokens } = changes.state;
  const credential = workerCredentials.get(id);
  if (credential === undefined) return;
  changes.put(workerCredentials, id, null);
  if (credential.machine !== undefined) noteLeft(changes, credential.machine);
  const token = credential.token && tokens.get(credential.token);
  if (token !== undefined) countWorkers(changes, token, { used: 0, present: -1 });
}

/** Adds to the numbers of workers that the token of a pool has ever admitted (`used`) and that remain (`present`). */
export function countWorkers(changes: ChangeSet, token: TokenRecord, more: { used: number; present: number }): void {
  const { workers } = token;
  if (workers === undefined) return;
  const counts = { used: workers.used + more.used, present: workers.present + more.present };
  changes.put(changes.state.tokens, token.id, { ...token, workers: { ...workers, ...counts } });
}

/** Returns the workers that have registered with these tokens, in the same order at every replica. */
function workersWithTokens({ workerCredentials }: ClusterState, tokens: ReadonlySet<TokenId>): readonly NodeId[] {
  return [...workerCredentials]
    .flatMap(([id, { token }]) => (token !== undefined && tokens.has(token) ? [id] : []))
    .toSorted();
}

/** Removes the record of a machine, and its worker. The machine's running time is added to the total of its pool. */
export function removeMachine(changes: ChangeSet, machine: PoolMachine): void {
  const { pools, machines } = changes.state;
  const { name } = machine;
  if (!machines.has(name)) return;
  removeMachineWorker(changes, machine);
  changes.put(machines, name, null);
  changes.events.push({ kind: 'machine', name, pool: machine.pool, machine: null });
  const pool = pools.get(machine.pool);
  const ms = machineAgeMs(machine, changes.now.at);
  if (pool !== undefined && ms > 0)
    changes.put(pools, pool.name, { ...pool, endedMachineMs: (pool.endedMachineMs ?? 0) + ms });
}

export function removeMachineWorker(changes: ChangeSet, { name, worker }: PoolMachine): void {
  if (worker !== undefined && changes.state.workerCredentials.get(worker)?.machine === name)
    removeRunner(changes, worker, 'its machine was removed');
}

/** Removes a deleted pool once it has no machines. */
export function removePoolIfDeleted(changes: ChangeSet, name: string): void {
  const { state } = changes;
  if (state.pools.get(name)?.state !== 'deleting' || machinesOf(state, name).length > 0) return;
  changes.put(state.pools, name, null);
  const uses = [...state.poolUse].flatMap(([key, { pool }]) => (pool === name ? [key] : []));
  for (const key of uses.sort()) changes.put(state.poolUse, key, null);
}

/** Removes the records of all machines of a pool, without asking its engine. */
export function abandonMachines(changes: ChangeSet, pool: string): void {
  for (const machine of machinesOf(changes.state, pool)) removeMachine(changes, machine);
  removePoolIfDeleted(changes, pool);
}

/**
 * Removes tokens of clients and join tokens, and the workers that have registered with them.
 * @param creator the token that counts from now on as the creator of the remaining tokens that a removed one created
 */
export function removeTokens(changes: ChangeSet, ids: ReadonlySet<TokenId>, creator?: TokenId): void {
  const { tokens, joinTokens } = changes.state;
  for (const id of ids) {
    if (tokens.has(id)) changes.put(tokens, id, null);
    else changes.put(joinTokens, id, null);
  }
  for (const worker of workersWithTokens(changes.state, ids))
    removeRunner(changes, worker, 'the token of its worker was revoked');
  handOverCreated(changes, ids, creator);
}
