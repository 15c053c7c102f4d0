import { type Configuration, leaveJoint, type MembershipChange, planChange } from '../../../raft/index.ts';
import type { NodeId } from '../../../src/base/ids.ts';

export type IsAlive = (voter: NodeId) => boolean;

/**
 * Returns how many more voters may fail before the quorum is lost. A negative number says how many voters are missing
 * for a quorum. In a joint configuration, the smaller margin of its two halves counts.
 */
export function quorumMargin({ voters, outgoing }: Configuration, isAlive: IsAlive): number {
  const margins = [voters, outgoing].filter((half) => half.length > 0).map((half) => marginOf(half, isAlive));
  return Math.min(...margins);
}

/** Returns the smallest margin during and after a membership change, or null if Raft would refuse the change. */
export function marginAfter(configuration: Configuration, change: MembershipChange, isAlive: IsAlive): number | null {
  const planned = planChange(configuration, change);
  if (planned === null) return null;
  return Math.min(quorumMargin(planned, isAlive), quorumMargin(leaveJoint(planned), isAlive));
}

function marginOf(voters: readonly NodeId[], isAlive: IsAlive): number {
  const majority = Math.floor(voters.length / 2) + 1;
  return voters.filter(isAlive).length - majority;
}
