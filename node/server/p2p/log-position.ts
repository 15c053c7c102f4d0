import { z } from 'zod';
import { count, nodeId, text } from '../../platform/messages/declarations.ts';

/**
 * A member's durable Raft state: its term, its vote and its committed entries. They are called promises because
 * consensus relies on the member never losing them.
 */
export const promisesSchema = z.object({
  term: count,
  vote: nodeId.nullable(),
  /** The entries up to here are committed, so no leader replaces them. */
  index: count,
});
export type RaftPromises = z.output<typeof promisesSchema>;

/** The promises and the end of the log that one process of a member shows to the others. */
export const logPositionSchema = promisesSchema.extend({
  /** An id that differs at each start of the member. */
  session: text,
  lastIndex: count,
});
export type RaftPosition = z.output<typeof logPositionSchema>;

/** `twin`: another process runs with the same id. `outdated`: the member had promised more than this process has. */
export const copyKindSchema = z.enum(['twin', 'outdated']);
export type CopyKind = z.output<typeof copyKindSchema>;

/**
 * Whether a process is behind what its member has promised. A restart or crash cannot cause this, so the process must
 * run on an outdated copy of the data folder.
 * @param promises must have been known before the position was requested
 */
export function breaksPromises({ term, vote, lastIndex }: RaftPosition, promises: RaftPromises): boolean {
  if (lastIndex < promises.index || term < promises.term) return true;
  return term === promises.term && promises.vote !== null && vote !== promises.vote;
}

/** Combines two sets of promises of a member. The result does not depend on the order in which they arrive. */
export function mergePromises(one: RaftPromises, other: RaftPromises): RaftPromises {
  const isOtherLater = other.term > one.term || (other.term === one.term && one.vote === null);
  const { term, vote } = isOtherLater ? other : one;
  return { term, vote, index: Math.max(one.index, other.index) };
}
