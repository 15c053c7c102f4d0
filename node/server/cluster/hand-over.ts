import { sleep } from '../../../src/async/sleep.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { Replica } from '../replica/replica.ts';

/** The longest time for which a stopping node waits for the new leader. It is longer than an election takes. */
const DEADLINE_MS = 1_000;
const POLL_MS = 5;

export interface LeadingReplica extends Pick<Replica, 'isLeader' | 'leader' | 'transfer'> {
  readonly consensus: Pick<Replica['consensus'], 'configuration' | 'progress'>;
}

/**
 * Transfers leadership before a leader stops, so that the cluster does not wait for an election timeout. The voter with
 * the most complete log takes over. This is a best effort and never rejects.
 */
export async function handOverLeadership(replica: LeadingReplica, deadlineMs = DEADLINE_MS): Promise<void> {
  const target = replica.isLeader ? transferTarget(replica) : null;
  if (target === null) return;
  const since = performance.now();
  try {
    await replica.transfer(target);
  } catch {
    // Without a transfer, the other members elect a leader after their election timeout.
    return;
  }
  // This node keeps running until it knows the new leader, because its clients still send proposals to it.
  while ((replica.isLeader || replica.leader === null) && performance.now() - since < deadlineMs) await sleep(POLL_MS);
}

function transferTarget({ consensus }: LeadingReplica): NodeId | null {
  const { voters } = consensus.configuration;
  const candidates = consensus.progress().filter(({ peer, recentActive }) => recentActive && voters.includes(peer));
  return candidates.toSorted((a, b) => b.matchIndex - a.matchIndex)[0]?.peer ?? null;
}
