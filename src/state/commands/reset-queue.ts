import { isName } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Gives a queue its default settings again; its jobs stay. */
export interface ResetQueueCommand {
  readonly kind: 'resetQueue';
  readonly name: string;
}

export const resetQueue: CommandDefinition<ResetQueueCommand> = {
  kind: 'resetQueue',
  isValid: fieldsOf<ResetQueueCommand>({ name: isName }),
  scope: 'cluster:write',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'resetQueue', kind: 'queue', objects: [name] }),
  apply(changes, { name }) {
    if (changes.state.queues.has(name)) changes.putQueue(name, null);
    return DONE;
  },
};
