import type { NodeId } from '../../../src/base/ids.ts';
import type { Member } from '../member/member.ts';
import { dispatch } from '../p2p/dispatch-messages.ts';
import type { Leases } from './leases.ts';
import { LEADER_TIMES } from './limits.ts';

/** Finds the member that has the session of a worker. The leader knows it from the renewals of leases. */
export class SessionLocator {
  readonly #member: Member;
  readonly #leases: Pick<Leases, 'memberOf'>;

  constructor(member: Member, leases: Pick<Leases, 'memberOf'>) {
    this.#member = member;
    this.#leases = leases;
  }

  /**
   * Returns the member through which the worker last renewed its lease, which may be this one. The session may have
   * ended or moved since then. Never rejects.
   * @returns null if the worker is lost, the leader does not answer, or a new leader has had no renewal from it yet
   */
  async locate(worker: NodeId): Promise<NodeId | null> {
    const { self, replica, network, logger } = this.#member;
    const { leader } = replica;
    if (leader === null) return null;
    if (leader === self) return this.#leases.memberOf(worker);
    try {
      return await dispatch(network, leader, { kind: 'locateSession', worker }, LEADER_TIMES.renewalTimeoutMs);
    } catch (error) {
      logger.debug({ err: error, leader, worker }, 'the session of a worker was not located');
      return null;
    }
  }
}
