import { refuse } from '../../base/refusal.ts';
import { isId, oneOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** A paused pool starts no machines. Resuming also ends the wait after a problem. */
export interface PausePoolCommand {
  readonly kind: 'pausePool';
  readonly name: string;
  readonly mode: 'pause' | 'resume';
}

export const pausePool: CommandDefinition<PausePoolCommand> = {
  kind: 'pausePool',
  feature: 'pools',
  isValid: fieldsOf<PausePoolCommand>({ name: isId, mode: oneOf('pause', 'resume') }),
  scope: 'runners:write',
  system: 'mayNot',
  audit: ({ name, mode }) => ({ action: `${mode}Pool`, kind: 'pool', objects: [name] }),
  apply(changes, { name, mode }) {
    const { pools } = changes.state;
    const pool = pools.get(name);
    if (pool === undefined) return refuse('notFound', `there is no pool ${name}`);
    if (pool.state === 'deleting')
      return refuse('wrongState', `the pool ${name} is being deleted; set it again to keep it`);
    const problem = pool.problem && { ...pool.problem, retryAt: Math.min(pool.problem.retryAt, changes.now.at) };
    const { isHeld: _, ...free } = pool;
    changes.put(pools, name, mode === 'pause' ? { ...pool, state: 'paused' } : { ...free, state: 'active', problem });
    return DONE;
  },
};
