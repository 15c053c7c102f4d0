import { DONE } from '../checks/command-result.ts';
import { beginRotation } from '../keys/rotation.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Begins a rotation of the cluster key, which the leader carries out with `advanceKeyRotation`. */
export interface RotateKeyCommand {
  readonly kind: 'rotateKey';
}

export const rotateKey: CommandDefinition<RotateKeyCommand> = {
  kind: 'rotateKey',
  feature: 'keyRotation',
  isValid: fieldsOf<RotateKeyCommand>({}),
  scope: 'cluster:write',
  system: 'mayNot',
  audit: () => ({ action: 'rotateClusterKey', kind: 'cluster', objects: [] }),
  apply(changes) {
    const { joinTokens } = changes.state;
    for (const id of [...joinTokens.keys()].toSorted()) changes.put(joinTokens, id, null);
    beginRotation(changes);
    return DONE;
  },
};
