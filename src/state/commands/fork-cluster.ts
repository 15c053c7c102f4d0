import type { NodeId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { isId, oneOf, optional } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { removeIssuer } from '../access/issuer.ts';
import { removeMember } from '../cluster/members.ts';
import { abandonMachines } from '../cluster/remove-machines.ts';
import { restartRotation } from '../keys/rotation.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/**
 * Written offline, by a recovery or a restore: the state becomes that of another cluster, whose only member is `keep`.
 */
export interface ForkClusterCommand {
  readonly kind: 'forkCluster';
  readonly clusterId: string;
  readonly keep: NodeId;
  /** What becomes of the values of secrets. Absent: they are kept, as is the cluster's key. */
  readonly secrets?: 'forget';
}

export const forkCluster: CommandDefinition<ForkClusterCommand> = {
  kind: 'forkCluster',
  isValid: fieldsOf<ForkClusterCommand>({ clusterId: isId, keep: isId, secrets: optional(oneOf('forget')) }),
  scope: null,
  system: 'may',
  audit: ({ clusterId }) => ({
    action: 'recoverCluster',
    kind: 'cluster',
    objects: [clusterId],
    principal: 'recovery',
  }),
  apply: fork,
};

function fork(changes: ChangeSet, { clusterId, keep, secrets }: ForkClusterCommand): CommandResult {
  const { state } = changes;
  if (state.cluster === null) return refuse('wrongState', 'there is no cluster yet');
  state.cluster = { ...state.cluster, clusterId };
  // In the order of ids, which is the same at every replica.
  for (const node of [...new Set([...state.nodes.keys(), ...state.runners.keys()])].toSorted()) {
    if (node !== keep) removeMember(changes, node, 'atOnce');
  }
  changes.readmitNode(keep);
  // They belong to the other cluster, which may still run. If it does not, they end by themselves.
  for (const pool of [...state.pools.keys()].toSorted()) abandonMachines(changes, pool);
  // The text of a join token names the cluster as it was.
  for (const id of state.joinTokens.keys()) changes.put(state.joinTokens, id, null);
  // A restored node does not have the key of a rotation that was under way.
  restartRotation(changes);
  if (secrets === 'forget') {
    forgetValues(changes);
    removeIssuer(changes);
  }
  return DONE;
}

/** The names of secrets stay, so that users see which ones they have to set again. */
function forgetValues(changes: ChangeSet): void {
  const { secrets } = changes.state;
  for (const [key, secret] of secrets) changes.put(secrets, key, { ...secret, sealed: null });
}
