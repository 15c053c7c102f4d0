import type { Incarnation, NodeId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { isId } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { removeWorkerCredential } from '../cluster/workers.ts';
import { releaseAttempts } from '../jobs/lost-attempts.ts';
import { staleRunner } from '../placement/placement.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From a node that a hosted runner or a worker has informed of its stop. A worker's credential ends with it. */
export interface LeaveRunnerCommand {
  readonly kind: 'leaveRunner';
  readonly runner: NodeId;
  readonly incarnation: Incarnation;
}

export const leaveRunner: CommandDefinition<LeaveRunnerCommand> = {
  kind: 'leaveRunner',
  feature: 'hostedRunners',
  isValid: fieldsOf<LeaveRunnerCommand>({ runner: isId, incarnation: isId }),
  scope: null,
  system: 'may',
  apply(changes, { runner: id, incarnation }) {
    const known = changes.state.runners.get(id);
    if (known === undefined) {
      // A worker that has never registered has only a credential.
      removeWorkerCredential(changes, id);
      return DONE;
    }
    if (known.hosted === undefined && known.worker === undefined)
      return refuse('wrongState', 'the runner of a member can only be removed with its member');
    if (known.incarnation !== incarnation) return staleRunner(id);
    releaseAttempts(changes, id);
    changes.removeRunner(id);
    removeWorkerCredential(changes, id);
    return DONE;
  },
};
