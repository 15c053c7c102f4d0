import type { NodeId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { loseAllAttempts, type Requeue } from '../jobs/lost-attempts.ts';
import type { NodeRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import { removeWorkerCredential } from './workers.ts';

/** Puts the record of a member. What a user asked for it stays. */
export function putMember(changes: ChangeSet, record: Omit<NodeRecord, 'desiredRole'>): CommandResult {
  const { nodes } = changes.state;
  const refusal = refuseMember(changes.state, record.id);
  if (refusal !== null) return refusal;
  const known = nodes.get(record.id);
  changes.put(
    nodes,
    record.id,
    known?.desiredRole === undefined ? record : { ...record, desiredRole: known.desiredRole },
  );
  return DONE;
}

/** Null if the node may be or become a member. */
export function refuseMember(state: ClusterState, node: NodeId): Refusal | null {
  const isFull = !state.nodes.has(node) && state.nodes.size >= LIMITS.members;
  const full = isFull ? refuse('tooManyRequests', `the cluster has ${LIMITS.members} members (members)`) : null;
  return refuseRemoved(state, node) ?? full;
}

/**
 * Removes a member permanently, and its runner with it. A hosted runner or a worker is no member and may come back: its
 * token decides whether it may.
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

/** What a node sent before it was removed may still arrive, and it may be started again. Null: it was not removed. */
export function refuseRemoved(state: ClusterState, node: NodeId): Refusal | null {
  if (!state.removed.has(node)) return null;
  return refuse('memberRemoved', `the node ${node} was removed from the cluster and cannot rejoin with this id`);
}
