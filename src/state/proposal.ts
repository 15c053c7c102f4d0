import type { Timestamp } from '../base/time.ts';
import type { Principal } from '../access/auth.ts';
import {
  type Check,
  isId,
  isNewJobId,
  isPositive,
  isString,
  isTokenId,
  oneOf,
  optional,
  orNull,
  shape,
} from '../base/checks.ts';
import type { Command } from './commands/command.ts';

export type { BatchKey, Idempotency } from './jobs/idempotency.ts';
export type { CommandResult } from './tables/change-set.ts';
export type { ArchivedLog } from './commands/logs.ts';
export type { Command, CommandKind } from './commands/command.ts';

/**
 * Commands that one node proposes together. A proposal may be in the log twice, with any distance: a proposer that did
 * not receive the result proposes the same bytes again. `apply` recognizes the second one by origin and sequence (see
 * repeats.ts), and it changes nothing. The id of a job is used in another proposal only after the first was refused.
 */
export interface Proposal {
  /** The principal on whose behalf the commands are proposed. */
  readonly principal: Principal;
  /**
   * The session of the proposing node, which is new at each start. The node resolves its proposals when it applies
   * them.
   */
  readonly origin: string;
  readonly sequence: number;
  readonly commands: readonly Command[];
}

/** The content of one data entry of the log. `at` is the leader's time; see `advanceClock`. */
export interface EntryPayload {
  readonly at: Timestamp;
  readonly proposals: readonly Proposal[];
}

export const isPrincipal: Check<Principal> = shape({
  id: isString,
  token: orNull(isTokenId),
  kind: oneOf('token', 'system', 'local', 'job'),
  job: optional(shape({ id: isNewJobId, attempt: isPositive })),
});

/** Checks only the envelope: `apply` checks and refuses each command on its own. */
export const isProposal: Check<Proposal> = shape({
  principal: isPrincipal,
  origin: isId,
  sequence: isPositive,
  commands: Array.isArray,
});
