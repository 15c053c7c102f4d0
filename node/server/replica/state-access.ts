import type { Identity } from '../../../src/access/auth.ts';
import type { StateMoment } from '../../../src/api/endpoints/endpoint.ts';
import type { Consistency } from '../../../src/api/fields/fields.ts';
import { toRejection } from '../../../src/base/refusal.ts';
import type { ClusterState, Command, CommandResult } from '../../../src/state/index.ts';

export type StateView<Value> = (state: ClusterState, moment: StateMoment) => Value;

/** Reads and changes the replicated state, for requests that need nothing else of the node. */
export interface StateAccess {
  /**
   * Returns what `view` reads from the state, at the given consistency.
   * @throws what `view` throws
   */
  read<Value>(consistency: Consistency, view: StateView<Value>): Promise<Value>;
  /**
   * Proposes a command, and reads the state once it is applied here.
   * @throws Rejection if `apply` refuses the command; what `view` throws
   */
  propose<Value>(identity: Identity, command: Command, view: StateView<Value>): Promise<Value>;
}

/** @throws Rejection with the reason, if apply refused a command */
export function throwIfRefused(results: readonly CommandResult[]): void {
  for (const result of results) {
    if (!result.ok) throw toRejection(result);
  }
}
