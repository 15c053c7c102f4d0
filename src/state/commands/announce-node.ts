import type { NodeId } from '../../base/ids.ts';
import { isId, isName, orNull } from '../checks/checks.ts';
import { isAddresses } from '../checks/field-checks.ts';
import { putMember } from '../cluster/members.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From a node itself, when it has started or its addresses have changed. */
export interface AnnounceNodeCommand {
  readonly kind: 'announceNode';
  readonly node: NodeId;
  readonly addresses: readonly string[];
  readonly http: string | null;
  readonly version: string;
}

export const announceNode: CommandDefinition<AnnounceNodeCommand> = {
  kind: 'announceNode',
  isValid: fieldsOf<AnnounceNodeCommand>({ node: isId, addresses: isAddresses, http: orNull(isName), version: isName }),
  scope: null,
  system: 'may',
  apply: (changes, { node: id, addresses, http, version }) => putMember(changes, { id, addresses, http, version }),
};
