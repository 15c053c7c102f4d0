import type { NodeId } from '../../base/ids.ts';
import { DRIVER_KINDS } from '../../pools/pool.ts';
import { isId, isName, oneOf, optional, orNull, recordOf, shape } from '../checks/checks.ts';
import { isAddresses } from '../checks/field-checks.ts';
import { putMember } from '../cluster/members.ts';
import type { NodeRecord } from '../tables/records.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From a node itself, when it has started or its addresses have changed. */
export interface AnnounceNodeCommand {
  readonly kind: 'announceNode';
  readonly node: NodeId;
  readonly addresses: readonly string[];
  readonly http: string | null;
  readonly version: string;
  readonly engines?: NonNullable<NodeRecord['engines']>;
  readonly platform?: NonNullable<NodeRecord['platform']>;
}

export const announceNode: CommandDefinition<AnnounceNodeCommand> = {
  kind: 'announceNode',
  isValid: fieldsOf<AnnounceNodeCommand>({
    node: isId,
    addresses: isAddresses,
    http: orNull(isName),
    version: isName,
    engines: optional(recordOf(oneOf(...DRIVER_KINDS))),
    platform: optional(shape({ os: isName, arch: isName })),
  }),
  featuresOfFields: ({ engines, platform }) => [(engines ?? platform) !== undefined && 'pools'],
  scope: null,
  system: 'may',
  apply: (changes, { node: id, addresses, http, version, engines, platform }) =>
    putMember(changes, { id, addresses, http, version, ...(engines && { engines }), ...(platform && { platform }) }),
};
