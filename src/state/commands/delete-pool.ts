import { refuse } from '../../base/refusal.ts';
import { isId, oneOf, optional } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { abandonMachines, removeIfDone } from '../cluster/remove-machines.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** The manager drains and stops the machines of the pool, which is removed with the last one. */
export interface DeletePoolCommand {
  readonly kind: 'deletePool';
  readonly name: string;
  /** For an engine that is gone: all records are removed at once, and the attempts on the machines are lost. */
  readonly force?: true;
}

export const deletePool: CommandDefinition<DeletePoolCommand> = {
  kind: 'deletePool',
  feature: 'pools',
  isValid: fieldsOf<DeletePoolCommand>({ name: isId, force: optional(oneOf(true)) }),
  scope: 'admin',
  system: 'mayNot',
  audit: ({ name, force }) => ({ action: force ? 'forceDeletePool' : 'deletePool', kind: 'pool', objects: [name] }),
  apply(changes, { name, force }) {
    const { pools } = changes.state;
    const pool = pools.get(name);
    if (pool === undefined) return refuse('notFound', `there is no pool ${name}`);
    changes.put(pools, name, { ...pool, state: 'deleting' });
    if (force) abandonMachines(changes, name);
    else removeIfDone(changes, name);
    return DONE;
  },
};
