import type { NodeId } from '../../base/ids.ts';
import { isId } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { removeMember } from '../cluster/members.ts';
import { restartRotation } from '../keys/rotation.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Removes a node that is no longer a member, with its record and its runner. What it still sends is refused. */
export interface ForgetNodeCommand {
  readonly kind: 'forgetNode';
  readonly node: NodeId;
}

export const forgetNode: CommandDefinition<ForgetNodeCommand> = {
  kind: 'forgetNode',
  isValid: fieldsOf<ForgetNodeCommand>({ node: isId }),
  scope: 'cluster:write',
  system: 'may',
  audit: ({ node }) => ({ action: 'removeMember', kind: 'member', objects: [node] }),
  apply(changes, { node }) {
    // It may have received the key of a rotation that is under way.
    if (changes.state.nodes.has(node)) restartRotation(changes);
    removeMember(changes, node, 'afterLease');
    return DONE;
  },
};
