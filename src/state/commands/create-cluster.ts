import { refuse } from '../../base/refusal.ts';
import { isId, oneOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** The first command of a cluster. */
export interface CreateClusterCommand {
  readonly kind: 'createCluster';
  readonly clusterId: string;
  readonly auth: 'required' | 'loopbackOpen';
}

export const createCluster: CommandDefinition<CreateClusterCommand> = {
  kind: 'createCluster',
  isValid: fieldsOf<CreateClusterCommand>({ clusterId: isId, auth: oneOf('required', 'loopbackOpen') }),
  scope: null,
  system: 'may',
  apply({ state, now }, { clusterId, auth }) {
    if (state.cluster === null) {
      state.cluster = { clusterId, auth, clock: now.at, submissions: 0 };
      return DONE;
    }
    if (state.cluster.clusterId === clusterId) return DONE;
    return refuse('wrongCluster', `this is the cluster ${state.cluster.clusterId}`);
  },
};
