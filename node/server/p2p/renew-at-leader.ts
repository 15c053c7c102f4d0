import type { Logger } from 'pino';
import type { NodeId } from '../../../src/base/ids.ts';
import { dispatch, type Renewal, type RenewalRequest } from './dispatch-messages.ts';
import type { PeerNetwork } from './network.ts';

interface LeaderAccess {
  readonly self: NodeId;
  readonly network: Pick<PeerNetwork, 'request'>;
  readonly logger: Logger;
  readonly leader: NodeId | null;
  readonly renewHere: () => Renewal;
}

/** Renews the lease of a runner at the leader, which may be this node. `notLeader` also if it does not answer. */
export async function renewAtLeader(
  { self, network, logger, leader, renewHere }: LeaderAccess,
  { jobs, ...runner }: RenewalRequest,
  { timeoutMs }: { readonly timeoutMs: number },
): Promise<Renewal> {
  if (leader === null) return 'notLeader';
  if (leader === self) return renewHere();
  const request = { kind: 'renewLease' as const, ...runner, ...(jobs && { jobs }) };
  try {
    return await dispatch(network, leader, request, timeoutMs);
  } catch (error) {
    logger.debug({ err: error, leader }, 'the lease was not renewed');
    return 'notLeader';
  }
}
