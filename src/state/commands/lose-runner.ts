import type { Incarnation, NodeId } from '../../base/ids.ts';
import { isId } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { loseAttempts, releaseStaleAttempts } from '../jobs/lost-attempts.ts';
import { staleRunner, unknownRunner } from '../placement/placement.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader, when the lease of this incarnation is over. */
export interface LoseRunnerCommand {
  readonly kind: 'loseRunner';
  readonly runner: NodeId;
  readonly incarnation: Incarnation;
}

export const loseRunner: CommandDefinition<LoseRunnerCommand> = {
  kind: 'loseRunner',
  isValid: fieldsOf<LoseRunnerCommand>({ runner: isId, incarnation: isId }),
  scope: null,
  system: 'may',
  apply(changes, { runner: id, incarnation }) {
    const known = changes.state.runners.get(id);
    if (known === undefined) return unknownRunner(id);
    if (known.incarnation !== incarnation) return staleRunner(id);
    if (known.state === 'lost') return DONE;
    const hosted = known.hosted && { hosted: { ...known.hosted, lostAt: changes.now.at } };
    const worker = known.worker && { worker: { ...known.worker, lostAt: changes.now.at } };
    changes.putRunner({ ...known, state: 'lost', ...hosted, ...worker });
    if (known.stopped !== undefined) releaseStaleAttempts(changes, id);
    loseAttempts(changes, id, 'the runner was lost: it did not renew its lease');
    return DONE;
  },
};
