import { SYSTEM } from '../../../src/access/auth.ts';
import type { GroupId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Group, heldLeaseMs } from '../../../src/jobs/group.ts';
import { SINGLE_TERM, type ChangeEvent } from '../../../src/state/index.ts';
import type { Member } from '../member/member.ts';
import { Expiries } from './expiries.ts';
import { LEADER_LIMITS } from './limits.ts';

/**
 * The leader's side of the leases of groups. Only the expiry of a lease is written to the log. The leader measures the
 * time on its monotonic clock and begins again when it is elected, so neither a jump of the cluster's clock nor a time
 * without a leader can end a lease.
 */
export class GroupLeases {
  readonly #member: Member;
  /** The durations of the leases that can be renewed. */
  readonly #held = new Map<GroupId, number>();
  readonly #expiries = new Expiries<GroupId>();
  /** Expiries that are decided and not yet applied. A proposal that failed may still take effect. */
  readonly #expiring = new Set<GroupId>();
  #isProposing = false;

  constructor(member: Member) {
    this.#member = member;
  }

  start(): void {
    const { leased } = this.#member.replica.state.groups.by;
    for (const group of leased.of(SINGLE_TERM).from()) this.#follow(group.id, group);
    this.restartAfterSuspension();
  }

  stop(): void {
    this.#held.clear();
    this.#expiries.clear();
    this.#expiring.clear();
  }

  /** Restarts all leases, with extra time in which their owners can reconnect. */
  restartAfterSuspension(): void {
    const now = this.#member.monotonicNow();
    for (const [id, leaseMs] of this.#held) this.#expiries.renew(id, now, leaseMs + LIMITS.groupLeaseGraceMs);
  }

  /** Follows the changes of groups. Call it with everything that the leader applies. */
  changed(events: readonly ChangeEvent[]): void {
    for (const event of events) if (event.kind === 'group') this.#follow(event.id, event.group);
  }

  /** Renews a lease. Returns false if this node is not the leader, or if the lease has ended or is about to expire. */
  renew(id: GroupId): boolean {
    const leaseMs = this.#held.get(id);
    if (leaseMs !== undefined) this.#expiries.renew(id, this.#member.monotonicNow(), leaseMs);
    return leaseMs !== undefined;
  }

  async review(): Promise<void> {
    const { replica, logger } = this.#member;
    const now = this.#member.monotonicNow();
    if (this.#isProposing || (this.#expiring.size === 0 && this.#expiries.before(now).length === 0)) return;
    this.#isProposing = true;
    try {
      // Owners cannot renew at a leader that has lost its quorum, so such a leader must decide nothing.
      await replica.barrier();
      for (const { key: id } of this.#expiries.before(now)) {
        this.#forget(id);
        this.#expiring.add(id);
      }
      await this.#proposeExpiries();
    } catch (error) {
      logger.warn({ err: error }, 'the expiry of the leases of groups could not be committed');
    } finally {
      this.#isProposing = false;
    }
  }

  async #proposeExpiries(): Promise<void> {
    while (this.#expiring.size > 0) {
      const groups = this.#expiring.values().take(LEADER_LIMITS.lossesPerRound).toArray();
      const commands = groups.map((id) => ({ kind: 'expireGroupLease', id }) as const);
      // The proposal is limited to this term, because the next leader may renew these leases.
      await this.#member.replica.propose(SYSTEM, commands, 'thisTerm');
      this.#member.logger.info({ groups }, 'groups are cancelled: their leases were not renewed');
      for (const id of groups) this.#expiring.delete(id);
    }
  }

  #follow(id: GroupId, group: Group | null): void {
    const leaseMs = group === null ? null : heldLeaseMs(group);
    if (leaseMs === null) {
      this.#forget(id);
    } else if (!this.#held.has(id) && !this.#expiring.has(id)) {
      this.#held.set(id, leaseMs);
      this.renew(id);
    }
  }

  #forget(id: GroupId): void {
    this.#held.delete(id);
    this.#expiries.delete(id);
  }
}
