import type { NodeId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { isId, oneOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import type { DesiredRole } from '../tables/records.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Stores the role that a user requests for a member. The leader changes the membership, and retries until it succeeds. */
export interface SetDesiredRoleCommand {
  readonly kind: 'setDesiredRole';
  readonly node: NodeId;
  readonly role: DesiredRole | 'none';
}

export const setDesiredRole: CommandDefinition<SetDesiredRoleCommand> = {
  kind: 'setDesiredRole',
  isValid: fieldsOf<SetDesiredRoleCommand>({ node: isId, role: oneOf('voter', 'learner', 'leave', 'none') }),
  scope: 'cluster:write',
  system: 'may',
  audit: ({ node, role }) => ({
    action: role === 'leave' ? 'removeMember' : 'addMember',
    kind: 'member',
    objects: [node],
  }),
  /** A member that is leaving receives no new jobs. */
  apply(changes, { node: id, role }) {
    const { nodes, runners } = changes.state;
    const known = nodes.get(id);
    if (known === undefined) return refuse('notFound', `no member has the id ${id}`);
    const { desiredRole: before, ...rest } = known;
    if ((before ?? 'none') !== role) changes.put(nodes, id, role === 'none' ? rest : { ...rest, desiredRole: role });
    const runner = runners.get(id);
    if (role === 'leave' && runner?.state === 'ready') changes.putRunner({ ...runner, state: 'draining' });
    return DONE;
  },
};
