import type { NodeId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { isId, oneOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import type { RunnerRecord } from '../tables/records.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** A draining runner finishes its jobs and gets no new ones. */
export interface DrainRunnerCommand {
  readonly kind: 'drainRunner';
  readonly runner: NodeId;
  readonly mode: 'drain' | 'undrain';
}

export const drainRunner: CommandDefinition<DrainRunnerCommand> = {
  kind: 'drainRunner',
  isValid: fieldsOf<DrainRunnerCommand>({ runner: isId, mode: oneOf('drain', 'undrain') }),
  scope: 'runners:write',
  system: 'mayNot',
  audit: ({ runner, mode }) => ({ action: `${mode}Runner`, kind: 'runner', objects: [runner] }),
  apply(changes, { runner: id, mode }) {
    const known = changes.state.runners.get(id);
    if (known === undefined) return refuse('notFound', `no runner has the id ${id}`);
    if (known.state === 'lost') return refuse('wrongState', 'the runner is lost');
    if (mode === 'undrain' && known.worker?.jobsLeft === 0)
      return refuse('wrongState', 'the worker has run all its jobs');
    if (known.worker?.machine !== undefined) {
      if (mode === 'undrain' && changes.state.machines.get(known.worker.machine)?.state === 'draining')
        return refuse('wrongState', `the pool ${known.worker.pool} is removing the machine of this worker`);
      // The pool can no longer cancel this drain.
      const { drainedByPool, ...worker } = known.worker;
      if (drainedByPool) changes.putRunner({ ...known, worker });
    }
    const wanted: RunnerRecord['state'] = mode === 'drain' ? 'draining' : 'ready';
    if (known.state !== wanted) changes.putRunner({ ...known, state: wanted });
    return DONE;
  },
};
