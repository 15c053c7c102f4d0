import { toRejection } from '../../../src/base/refusal.ts';
import type { CommandResult } from '../../../src/state/proposal.ts';

/** @throws Rejection with the reason, if apply refused a command */
export function throwIfRefused(results: readonly CommandResult[]): void {
  for (const result of results) {
    if (!result.ok) throw toRejection(result);
  }
}
