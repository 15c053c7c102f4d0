import type { NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Member } from '../member/member.ts';
import type { KnownMembers } from './membership.ts';
import { every, type Repeating } from '../../platform/every.ts';

export const MEMBER_SEARCH_TIMES = {
  reviewMs: 1_000,
  /** After this time without a leader, other members are asked. It is longer than an election takes. */
  leaderlessMs: 3_000,
  /** The minimum time for which reported members are kept. By then the new leader's log has delivered the members. */
  keptMs: 60_000,
} as const;

/**
 * Finds the current members for a node that was offline while they changed. Such a node may consider the leader
 * unknown, reject its messages and never receive the change. Without a leader, it therefore asks its connected peers
 * for their members, one peer at a time.
 */
export class MemberSearch {
  readonly #member: Member;
  readonly #found: (members: KnownMembers) => void;
  #reported: KnownMembers = new Map();
  #leaderSeenAt = performance.now();
  #reportedAt = 0;
  #requests = 0;
  #state: 'idle' | 'fetching' = 'idle';
  #timer: Repeating | null = null;

  /** @param found called with all reported members whenever they change */
  constructor(member: Member, found: (members: KnownMembers) => void) {
    this.#member = member;
    this.#found = found;
  }

  start(): void {
    this.#leaderSeenAt = performance.now();
    this.#timer ??= every(MEMBER_SEARCH_TIMES.reviewMs, () => this.#review());
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = null;
  }

  /**
   * Drops the reported members. A node calls this once it has caught up, because a reported member that is then not in
   * its log has been removed from the cluster.
   */
  forget(): void {
    this.#update(new Map());
  }

  #review(): void {
    const now = performance.now();
    const { leader } = this.#member.replica;
    if (leader !== null) {
      this.#leaderSeenAt = now;
      if (now - this.#reportedAt > MEMBER_SEARCH_TIMES.keptMs) this.#keepOnly(leader);
    } else if (now - this.#leaderSeenAt > MEMBER_SEARCH_TIMES.leaderlessMs) void this.#fetchMembers();
  }

  /**
   * Drops all reported members except the leader, which may not be in this node's configuration until its snapshot has
   * arrived.
   */
  #keepOnly(leader: NodeId): void {
    const kept = new Map([...this.#reported].filter(([id]) => id === leader));
    if (kept.size < this.#reported.size) this.#update(kept);
  }

  async #fetchMembers(): Promise<void> {
    const connected = this.#member.network.connected();
    const peer = connected[this.#requests % connected.length];
    if (peer === undefined || this.#state === 'fetching') return;
    this.#requests += 1;
    this.#state = 'fetching';
    try {
      this.#merge(peer, await this.#member.replica.askMembers(peer));
    } catch (error) {
      this.#member.logger.debug({ peer, err: error }, 'could not fetch the member list from a peer');
    }
    this.#state = 'idle';
  }

  #merge(peer: NodeId, members: KnownMembers): void {
    if (this.#timer === null || this.#member.replica.leader !== null) return;
    this.#reportedAt = performance.now();
    const before = [...this.#reported].filter(([id]) => !members.has(id));
    const all = new Map([...members, ...before].slice(0, LIMITS.members));
    const unknown = [...all.keys()].filter((id) => !this.#reported.has(id));
    if (unknown.length > 0)
      this.#member.logger.info(
        { peer, members: unknown },
        'received unknown members from a peer while no leader is known',
      );
    this.#update(all);
  }

  #update(reported: KnownMembers): void {
    this.#reported = reported;
    this.#found(reported);
  }
}
