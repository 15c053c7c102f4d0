import type { Incarnation, NodeId } from '../../base/ids.ts';
import { isId } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { staleRunner, unknownRunner } from '../placement/placement.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From a member whose runner process ends as planned. The runner gets no jobs until it is registered again. */
export interface StopRunnerCommand {
  readonly kind: 'stopRunner';
  readonly runner: NodeId;
  readonly incarnation: Incarnation;
}

export const stopRunner: CommandDefinition<StopRunnerCommand> = {
  kind: 'stopRunner',
  feature: 'stoppedRunners',
  isValid: fieldsOf<StopRunnerCommand>({ runner: isId, incarnation: isId }),
  scope: null,
  system: 'may',
  apply(changes, { runner: id, incarnation }) {
    const known = changes.state.runners.get(id);
    if (known === undefined) return unknownRunner(id);
    if (known.incarnation !== incarnation || known.state === 'lost') return staleRunner(id);
    if (known.stopped === undefined) changes.putRunner({ ...known, stopped: { since: changes.now.at } });
    return DONE;
  },
};
