import { membersOf, type PeerProgress } from '../../../raft/index.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { replaceDeadAfterMs, voterPolicyOf } from '../../../src/state/cluster/policies.ts';
import type { Command } from '../../../src/state/index.ts';
import type { Member } from '../member/member.ts';
import type { MemberReport } from '../p2p/dispatch-messages.ts';
import { LEADER_LIMITS } from './limits.ts';
import { planVoters, type PlannedChange, type VoterPicture } from './voter-plan.ts';

/** The state of one period of leadership. Work that began in an earlier period does not continue. */
interface Tenure {
  state: 'idle' | 'changing';
}

/** What the leader knows about the liveness of one other member. */
interface Watched {
  /** Whether the member has responded within an election timeout. */
  readonly isAlive: boolean;
  readonly isCaughtUp: boolean;
  /** When the member was last alive, or when this leader began to watch it. */
  readonly seenAt: number;
  /** Whether the member has ever responded to this leader. */
  readonly seen: 'everSeen' | 'neverSeen';
}

/**
 * Changes the membership, one change at a time, until it matches the users' requests and the voter policy (dissertation
 * §4).
 */
export class Voters {
  readonly #member: Member;
  readonly #watch = new MemberWatch();
  /** Null while this node is not the leader. */
  #tenure: Tenure | null = null;

  constructor(member: Member) {
    this.#member = member;
  }

  start(): void {
    if (this.#tenure !== null) return;
    this.#tenure = { state: 'idle' };
    this.#watch.clear();
    this.#observe();
  }

  stop(): void {
    this.#tenure = null;
  }

  restartAfterSuspension(): void {
    this.#watch.restartAfterSuspension(this.#member.monotonicNow());
  }

  async review(): Promise<void> {
    const tenure = this.#tenure;
    if (tenure === null) return;
    this.#observe();
    if (tenure.state === 'changing') return;
    tenure.state = 'changing';
    try {
      await this.#makeChanges(tenure);
    } finally {
      tenure.state = 'idle';
    }
  }

  /** Returns what the leader knows about the members, or null when this node is not the leader. */
  report(): Omit<MemberReport, 'upgradeInMs' | 'stateDifference'> | null {
    if (this.#tenure === null) return null;
    const { consensus } = this.#member.replica;
    const now = this.#member.monotonicNow();
    this.#observe();
    return {
      term: consensus.term,
      lastIndex: consensus.lastIndex,
      commitIndex: consensus.commitIndex,
      members: consensus.progress().map(({ peer, matchIndex, recentActive, caughtUp }) => ({
        id: peer,
        matchIndex,
        isAlive: recentActive,
        isCaughtUp: caughtUp,
        heardMsAgo: this.#watch.heardMsAgo(peer, now),
      })),
    };
  }

  isAlive(member: NodeId): boolean {
    return member === this.#member.self || this.#watch.isAlive(member);
  }

  /** Returns for how long a member has been silent, or 0 if it is alive. */
  silentMs(member: NodeId): number {
    return this.#watch.silentMs(member, this.#member.monotonicNow());
  }

  #observe(): void {
    this.#watch.review(this.#member.replica.consensus.progress(), this.#member.monotonicNow());
  }

  async #makeChanges(tenure: Tenure): Promise<void> {
    for (let made = 0; made < LEADER_LIMITS.changesPerReview; made += 1) {
      if (this.#tenure !== tenure || !(await this.#doNext())) return;
      this.#observe();
    }
    this.#member.logger.warn(
      { changes: LEADER_LIMITS.changesPerReview },
      'the membership still changes after the limit of changes in one review; continuing in the next',
    );
  }

  /** Makes the next change. Returns whether one was made, so that there may be more to do. */
  async #doNext(): Promise<boolean> {
    const fulfilled = this.#fulfilled();
    if (fulfilled !== null) return this.#propose(fulfilled);
    const planned = planVoters(this.#picture());
    return planned !== null && this.#carryOut(planned);
  }

  async #carryOut({ why, nodes, change }: PlannedChange): Promise<boolean> {
    const { replica, logger } = this.#member;
    try {
      logger.info({ why, nodes, change: change.kind }, 'changing the membership');
      await replica.change(change);
      return true;
    } catch (error) {
      logger.warn({ why, nodes, err: error }, 'the membership was not changed');
      return false;
    }
  }

  /** Returns the command that records a fulfilled request about a member's role, or null if there is none. */
  #fulfilled(): Command | null {
    const { consensus, state } = this.#member.replica;
    const { voters } = consensus.configuration;
    const members = membersOf(consensus.configuration);
    for (const { id: node, desiredRole: role } of state.nodes.values()) {
      if (role === 'leave' && !members.has(node)) return { kind: 'forgetNode', node };
      if (role === 'voter' && voters.includes(node)) return { kind: 'setDesiredRole', node, role: 'none' };
    }
    return null;
  }

  async #propose(command: Command): Promise<boolean> {
    const { replica, logger } = this.#member;
    try {
      const [result] = await replica.propose(SYSTEM, [command]);
      logger.info({ command, result }, 'a member has reached its desired role');
      return result?.ok === true;
    } catch (error) {
      logger.warn({ command, err: error }, 'could not record that a member has reached its desired role; trying again');
      return false;
    }
  }

  #picture(): VoterPicture {
    const { self, replica, monotonicNow } = this.#member;
    const { consensus, state } = replica;
    const { configuration } = consensus;
    const policy = voterPolicyOf(state);
    const at = monotonicNow();
    return {
      leader: self,
      configuration,
      wanted: policy.voters,
      replaceDeadAfterMs: replaceDeadAfterMs(policy, configuration.voters.length),
      desiredRoleOf: (node) => state.nodes.get(node)?.desiredRole ?? null,
      isAlive: (node) => this.isAlive(node),
      isResponding: (node) => node === self || this.#watch.isResponding(node),
      isCaughtUp: (node) => this.#watch.isCaughtUp(node),
      silentMs: (node) => this.#watch.silentMs(node, at),
    };
  }
}

/** Measures how long each member has been silent. A new leader starts from zero. */
export class MemberWatch {
  readonly #members = new Map<NodeId, Watched>();

  /** @param now milliseconds of a monotonic clock, as in the other methods */
  review(progress: readonly PeerProgress[], now: number): void {
    const known = new Set<NodeId>();
    for (const { peer, recentActive, caughtUp, matchIndex } of progress) {
      known.add(peer);
      const before = this.#members.get(peer);
      // A new leader's Raft considers every peer alive at first, so only a matched entry proves a response.
      const isSeen = recentActive && (before?.seen === 'everSeen' || matchIndex > 0);
      this.#members.set(peer, {
        isAlive: recentActive,
        isCaughtUp: caughtUp,
        seenAt: recentActive || before === undefined ? now : before.seenAt,
        seen: isSeen ? 'everSeen' : (before?.seen ?? 'neverSeen'),
      });
    }
    for (const peer of this.#members.keys()) if (!known.has(peer)) this.#members.delete(peer);
  }

  /** Restarts the measurement after this leader was suspended: it could not receive anything in that time. */
  restartAfterSuspension(now: number): void {
    for (const [peer, watched] of this.#members) this.#members.set(peer, { ...watched, seenAt: now });
  }

  clear(): void {
    this.#members.clear();
  }

  isAlive(node: NodeId): boolean {
    return this.#members.get(node)?.isAlive ?? false;
  }

  /** Whether a member is alive, and not only assumed to be because this leader is new. */
  isResponding(node: NodeId): boolean {
    return this.isAlive(node) && this.#members.get(node)?.seen === 'everSeen';
  }

  isCaughtUp(node: NodeId): boolean {
    return this.#members.get(node)?.isCaughtUp ?? false;
  }

  silentMs(node: NodeId, now: number): number {
    const watched = this.#members.get(node);
    return watched === undefined || watched.isAlive ? 0 : now - watched.seenAt;
  }

  /** Returns how long ago the member last responded, or null if it never responded to this leader. */
  heardMsAgo(node: NodeId, now: number): number | null {
    const watched = this.#members.get(node);
    return watched === undefined || watched.seen === 'neverSeen' ? null : now - watched.seenAt;
  }
}
