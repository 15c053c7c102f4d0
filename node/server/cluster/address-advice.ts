import { type Duty, periodicDuty } from '../member/duty.ts';
import type { Member } from '../member/member.ts';

/** Members that can reach each other have usually announced their new addresses after this time. */
const REVIEW_MS = 5_000;

/** Warns while this node has no leader, has a new address, and does not reach all members at their old addresses. */
export function addressWatch(member: Member): Duty {
  return periodicDuty(REVIEW_MS, () => member.warnings.set('addressChanged', addressAdvice(member)));
}

/** Returns advice for a node that has moved and has no leader, or null if this node needs none. */
export function addressAdvice({ self, replica, network }: Member): string | null {
  const { nodes } = replica.state;
  const announced = nodes.get(self)?.addresses;
  if (replica.leader !== null || announced === undefined) return null;
  const isMoved = !network.addresses().some((address) => announced.includes(address));
  if (!isMoved || network.connected().length >= nodes.size - 1) return null;
  return (
    'this node has a new address, and does not reach all members at their old ones. If they have moved too, restart ' +
    'it with `--join HOST:PORT`, the new --p2p address of another member. Nothing is lost, so do not run `quorate recover`'
  );
}
