import type { Incarnation, NodeId } from '../../base/ids.ts';
import type { Timestamp } from '../../base/time.ts';
import { isId, isTime, optional } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { noteLost } from '../cluster/machines.ts';
import { loseAttempts, releaseStaleAttempts } from '../jobs/lost-attempts.ts';
import { staleRunner, unknownRunner } from '../placement/placement.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader, when the lease of this incarnation is over. */
export interface LoseRunnerCommand {
  readonly kind: 'loseRunner';
  readonly runner: NodeId;
  readonly incarnation: Incarnation;
  /** Of the registration whose lease is over. A later one has begun a new lease, and is not lost. */
  readonly registeredAt?: Timestamp;
}

export const loseRunner: CommandDefinition<LoseRunnerCommand> = {
  kind: 'loseRunner',
  isValid: fieldsOf<LoseRunnerCommand>({ runner: isId, incarnation: isId, registeredAt: optional(isTime) }),
  featuresOfFields: ({ registeredAt }) => [registeredAt !== undefined && 'lossOfRegistration'],
  scope: null,
  system: 'may',
  apply(changes, { runner: id, incarnation, registeredAt }) {
    const known = changes.state.runners.get(id);
    if (known === undefined) return unknownRunner(id);
    if (known.incarnation !== incarnation) return staleRunner(id);
    if (known.state === 'lost') return DONE;
    if (registeredAt !== undefined && registeredAt !== known.registeredAt) return staleRunner(id);
    const hosted = known.hosted && { hosted: { ...known.hosted, lostAt: changes.now.at } };
    const worker = known.worker && { worker: { ...known.worker, lostAt: changes.now.at } };
    changes.putRunner({ ...known, state: 'lost', ...hosted, ...worker });
    if (known.worker?.machine !== undefined) noteLost(changes, known.worker.machine);
    if (known.stopped !== undefined) releaseStaleAttempts(changes, id);
    loseAttempts(changes, id, 'the runner was lost: it did not renew its lease');
    return DONE;
  },
};
