import type { NodeId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { isId, orNull } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { hasEngine } from '../cluster/pool-members.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/**
 * From the leader. The epoch of a new manager is the index of this entry, so none is used twice, even by a later pool of
 * the same name. Naming the current manager changes nothing.
 */
export interface SetPoolManagerCommand {
  readonly kind: 'setPoolManager';
  readonly pool: string;
  /** Null: no live member has the engine. */
  readonly node: NodeId | null;
}

export const setPoolManager: CommandDefinition<SetPoolManagerCommand> = {
  kind: 'setPoolManager',
  feature: 'pools',
  isValid: fieldsOf<SetPoolManagerCommand>({ pool: isId, node: orNull(isId) }),
  scope: null,
  system: 'may',
  apply(changes, { pool: name, node }) {
    const { pools, nodes } = changes.state;
    const pool = pools.get(name);
    if (pool === undefined) return refuse('notFound', `there is no pool ${name}`);
    const member = node === null ? null : nodes.get(node);
    if (member === undefined || (member !== null && !hasEngine(member, pool.settings.driver)))
      return refuse('wrongState', `${node} is not a member with the engine ${pool.settings.driver.engine}`);
    if ((pool.manager?.node ?? null) !== node)
      changes.put(pools, name, { ...pool, manager: node === null ? null : { node, epoch: changes.now.index } });
    return DONE;
  },
};
