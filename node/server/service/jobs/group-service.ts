import { jobPrincipalId, type Principal } from '../../../../src/access/auth.ts';
import { findGroup } from '../../../../src/api/endpoints/groups.ts';
import { type GroupView, toGroupView } from '../../../../src/api/views/group-view.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { GroupId } from '../../../../src/base/ids.ts';
import { toRejection } from '../../../../src/base/refusal.ts';
import { type Group, heldLeaseMs, refuseIfExpired } from '../../../../src/jobs/group.ts';
import type { GroupLeases } from '../../leader/group-leases.ts';
import { LEADER_TIMES } from '../../leader/limits.ts';
import type { Member } from '../../member/member.ts';
import { dispatch } from '../../p2p/dispatch-messages.ts';
import type { JobWatch } from './job-watch.ts';

export interface GroupServiceDependencies {
  readonly watch: Pick<JobWatch, 'until'>;
  readonly leases: Pick<GroupLeases, 'renew'>;
}

/** Waits for groups and renews their leases; everything else about them is answered from the state. */
export class GroupService {
  readonly #member: Member;
  readonly #watch: Pick<JobWatch, 'until'>;
  readonly #leases: Pick<GroupLeases, 'renew'>;

  constructor(member: Member, { watch, leases }: GroupServiceDependencies) {
    this.#member = member;
    this.#watch = watch;
    this.#leases = leases;
  }

  /**
   * Returns the group once it has finished, or its current state after the timeout.
   * @throws Rejection `unknownGroup`
   */
  async wait(id: GroupId, timeoutMs: number, signal: AbortSignal): Promise<GroupView> {
    const { replica } = this.#member;
    await replica.barrier();
    const over = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
    const finished = await this.#watch.until(id, over, () => {
      const group = findGroup(replica.state, id);
      return group.state === 'finished' ? group : undefined;
    });
    return toGroupView(finished ?? findGroup(replica.state, id));
  }

  /**
   * Renews the lease of a group. Resolves only if the leader has restarted the lease after this call, or if the lease
   * is released.
   * @throws Rejection `unknownGroup`, `forbidden`, `wrongState`, `leaseExpired`; a retryable Fault
   */
  async renew(id: GroupId, by: Principal): Promise<GroupView> {
    const group = await this.#findRenewable(id, by);
    if (heldLeaseMs(group) === null || (await this.#renewAtLeader(id))) return toGroupView(group);
    // The renewal may have failed because the lease has ended meanwhile, so we read the group again.
    const latest = await this.#findRenewable(id, by);
    if (heldLeaseMs(latest) === null) return toGroupView(latest);
    throw new Fault('notLeader', 'no leader has confirmed the renewal; try again');
  }

  async #findRenewable(id: GroupId, { job }: Principal): Promise<Group> {
    const { replica } = this.#member;
    await replica.barrier();
    const group = findGroup(replica.state, id);
    // Only the creator may renew, or the jobs of a group could keep each other running after the end of their owner.
    if (job !== undefined && group.createdBy !== jobPrincipalId(job.id)) {
      throw new Rejection('forbidden', 'a job can renew only the groups that it has created');
    }
    if (group.lease === undefined) throw new Rejection('wrongState', `the group ${id} was created without a lease`);
    const expired = refuseIfExpired(group);
    if (expired !== null) throw toRejection(expired);
    return group;
  }

  async #renewAtLeader(group: GroupId): Promise<boolean> {
    const { self, replica, network, logger } = this.#member;
    const { leader } = replica;
    if (leader === null) return false;
    if (leader === self) return this.#leases.renew(group);
    try {
      return await dispatch(network, leader, { kind: 'renewGroupLease', group }, LEADER_TIMES.renewalTimeoutMs);
    } catch (error) {
      logger.debug({ err: error, leader, group }, 'the lease of a group was not renewed');
      return false;
    }
  }
}
