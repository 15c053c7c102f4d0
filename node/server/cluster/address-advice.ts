import type { NodeId } from '../../../src/base/ids.ts';
import { every, type Repeating } from '../../platform/every.ts';
import type { NodeWarnings } from '../../platform/node-warnings.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import type { Replica } from '../replica/replica.ts';

/** Members that can reach each other have usually announced their new addresses by then. */
const REVIEW_MS = 5_000;

export interface AddressAdviceDependencies {
  readonly self: NodeId;
  readonly replica: Pick<Replica, 'leader' | 'state'>;
  readonly network: Pick<PeerNetwork, 'addresses' | 'connected'>;
  readonly warnings: Pick<NodeWarnings, 'set'>;
}

/** Warns while this node has an address that the others cannot know, and finds too few of them at theirs. */
export function watchAddresses(dependencies: AddressAdviceDependencies): Repeating {
  return every(REVIEW_MS, () => dependencies.warnings.set('addressChanged', addressAdvice(dependencies)));
}

export function addressAdvice({ self, replica, network }: Omit<AddressAdviceDependencies, 'warnings'>): string | null {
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
