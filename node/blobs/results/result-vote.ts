import type { NodeId } from '../../../src/base/ids.ts';
import type { LocalResult } from '../api/result-store.ts';

export type ResultVote = Pick<LocalResult, 'bytes' | 'isNearlyFull'>;

export interface ResultBallot {
  /** The members that should have the result. */
  readonly holders: readonly NodeId[];
  /** The number of members that must store a result before its write is acknowledged. */
  readonly requiredCopies: number;
  /** The answers so far, including this node's. They may come from more members than the holders. */
  readonly votes: ReadonlyMap<NodeId, ResultVote>;
}

/**
 * Returns the result that so many holders have that no acknowledged write can have missed them all, or null if there is
 * none yet. Further votes cannot change this outcome.
 */
export function provenResult({ holders, requiredCopies, votes }: ResultBallot): Uint8Array | null {
  const results = holders.flatMap((id) => votes.get(id)?.bytes ?? []);
  const needed = Math.max(majorityOf(holders), holders.length - requiredCopies + 1);
  return results.find((bytes) => results.filter((other) => isSame(bytes, other)).length >= needed) ?? null;
}

/**
 * Returns the result that no member contradicts, or null if members disagree or too few of them know it. A write goes
 * to every reachable holder, so a majority of holders that are silent or have dropped results may hide a later one.
 * While one is silent, a holder without a result proves nothing either: it may have joined after that write.
 */
export function undisputedResult({ holders, votes }: ResultBallot): Uint8Array | null {
  const [first, ...others] = [...votes.values()].flatMap(({ bytes }) => bytes ?? []);
  if (first === undefined || !others.every((other) => isSame(first, other))) return null;
  const isAnySilent = holders.some((id) => !votes.has(id));
  const unsure = holders.filter((id) => {
    const vote = votes.get(id);
    return vote === undefined || (vote.bytes === null && (vote.isNearlyFull || isAnySilent));
  });
  return unsure.length < majorityOf(holders) ? first : null;
}

function majorityOf(holders: readonly NodeId[]): number {
  return Math.floor(holders.length / 2) + 1;
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}
