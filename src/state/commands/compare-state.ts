import { textOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/**
 * From the leader: every member computes a digest of its state as it is after this entry (ADR 39). It
 * changes nothing.
 */
export interface CompareStateCommand {
  readonly kind: 'compareState';
  /** The key in the state database from which on records are compared; empty: from the first. */
  readonly from: string;
}

/** Keys contain at most a few names. */
const KEY_LENGTH_MAX = 4096;

export const compareState: CommandDefinition<CompareStateCommand> = {
  kind: 'compareState',
  feature: 'stateComparison',
  isValid: fieldsOf<CompareStateCommand>({ from: textOf(KEY_LENGTH_MAX) }),
  scope: null,
  system: 'may',
  apply(changes, { from }) {
    changes.compareFrom = from;
    return DONE;
  },
};
