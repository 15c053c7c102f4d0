import { type CommandResult, DONE } from './tables/change-set.ts';
import { type Command, definitionOf } from './commands/command.ts';
import { hasNumber, withNumber } from './jobs/number-ranges.ts';
import type { Caller } from './access/permissions.ts';
import type { ProposerRecord } from './tables/records.ts';
import type { ClusterState } from './tables/state.ts';

/**
 * Proposals are applied at most once (the sessions of Ongaro's dissertation §6.3). A proposer that did not receive a
 * result proposes the same bytes again, and both may be in the log, the second one long after the job of the first is
 * final and no longer in memory. So the state remembers which sequences of each origin were applied, as a few ranges
 * whose size does not depend on the number of jobs.
 */

/**
 * Gaps between ranges are proposals that are under way or lost. With more ranges than this, the oldest gap is closed.
 */
const MAX_RANGES = 256;
const MAX_REFUSING = 256;

const NOTHING: ProposerRecord = { floor: 0, applied: [], refusing: [], refusingFloor: 0, index: 0 };

/**
 * Whether a proposal was applied before. A `repeated` proposal gets its first results again. A `forgotten` one is too
 * old, or had a refused command, so its results are unknown. Neither changes the state.
 */
export type ProposalStatus = 'new' | 'repeated' | 'forgotten';

export function classifyProposal(record: ProposerRecord | undefined, sequence: number): ProposalStatus {
  if (record === undefined) return 'new';
  if (sequence <= record.floor) return 'forgotten';
  if (!hasNumber(record.applied, sequence)) return 'new';
  return sequence <= record.refusingFloor || record.refusing.includes(sequence) ? 'forgotten' : 'repeated';
}

/**
 * Returns the record of a proposer with one more applied proposal.
 * @param outcome `refusing` if at least one command was refused
 */
export function noteApplied(
  record: ProposerRecord | undefined,
  sequence: number,
  outcome: 'taken' | 'refusing',
  index: number,
): ProposerRecord {
  let { floor, refusingFloor } = record ?? NOTHING;
  const applied = withNumber(record?.applied ?? NOTHING.applied, sequence);
  if (applied.length > 2 * MAX_RANGES) floor = Math.max(floor, applied.splice(0, 2)[1] ?? 0);
  let refusing = record?.refusing ?? NOTHING.refusing;
  if (outcome === 'refusing') {
    refusing = [...refusing, sequence].toSorted((a, b) => a - b);
    if (refusing.length > MAX_REFUSING) refusingFloor = Math.max(refusingFloor, refusing[0] ?? 0);
    refusing = refusing.filter((refused) => refused > refusingFloor && refused > floor);
  }
  return { floor, applied, refusing, refusingFloor, index };
}

/**
 * Returns the results of the first of two equal proposals, or null if they are no longer known. No command of the first
 * may have been refused.
 */
export function repeatedResults(state: ClusterState, commands: readonly Command[], by: Caller): CommandResult[] | null {
  const results: CommandResult[] = [];
  for (const command of commands) {
    const repeat = definitionOf(state, command)?.repeat;
    const result = repeat === undefined ? DONE : repeat(state, command, by);
    if (result === null) return null;
    results.push(result);
  }
  return results;
}
