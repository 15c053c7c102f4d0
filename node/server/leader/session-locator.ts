import type { Logger } from 'pino';
import type { NodeId } from '../../../src/base/ids.ts';
import { dispatch } from '../p2p/dispatch-messages.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import type { Replica } from '../replica/replica.ts';
import type { Leases } from './leases.ts';
import { LEADER_TIMES } from './limits.ts';

export interface SessionLocatorDependencies {
  readonly self: NodeId;
  readonly replica: Pick<Replica, 'leader'>;
  readonly network: Pick<PeerNetwork, 'request'>;
  readonly leases: Pick<Leases, 'memberOf'>;
  readonly logger: Logger;
}

/** Finds the member that has the session of a worker. The leader knows it from the renewals of leases. */
export class SessionLocator {
  readonly #dependencies: SessionLocatorDependencies;

  constructor(dependencies: SessionLocatorDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * The member through which the worker last renewed its lease, which may be this one. The session may have ended or
   * moved since then. It never throws.
   * @returns null: the worker is lost, the leader does not answer, or a new leader has had no renewal from it yet
   */
  async locate(worker: NodeId): Promise<NodeId | null> {
    const { self, replica, network, leases, logger } = this.#dependencies;
    const { leader } = replica;
    if (leader === null) return null;
    if (leader === self) return leases.memberOf(worker);
    try {
      return await dispatch(network, leader, { kind: 'locateSession', worker }, LEADER_TIMES.renewalTimeoutMs);
    } catch (error) {
      logger.debug({ err: error, leader, worker }, 'the session of a worker was not located');
      return null;
    }
  }
}
