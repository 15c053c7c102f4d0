import { Fault } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { every, type Repeating } from '../../platform/every.ts';
import type { TimingConfig } from '../config/config.ts';
import { raftOptions } from './limits.ts';
import type { Replica } from './replica.ts';

const REVIEW_MS = 1_000;
/** The number of election timeouts that a member may be without contact. It allows an election to be repeated twice. */
const ELECTION_TIMEOUTS = 5;

/**
 * The fault with which a member without a quorum refuses requests. The request has had no effect. Clients recognise the
 * fault by `limit.name`, and try another member.
 */
export class QuorumLost extends Fault {
  readonly limit: { readonly name: 'quorumLossMs'; readonly value: number };

  constructor(limitMs: number) {
    super('noLeader', 'this node has no contact with a majority of the voters');
    this.limit = { name: 'quorumLossMs', value: limitMs };
  }
}

type Consensus = Pick<Replica['consensus'], 'role' | 'leader' | 'electionElapsed'>;

/**
 * Decides when this member refuses clients because it has lost contact with the quorum, and so may be missing changes
 * and revocations.
 */
export class QuorumContact {
  readonly #consensus: Consensus;
  readonly #limitMs: number;
  readonly #silentTicks: number;
  /**
   * The number of consecutive periodic checks that found no contact. We count checks instead of elapsed time, because a
   * process cannot hear the leader while it is suspended.
   */
  #missedReviews = 0;
  #timer: Repeating | null = null;

  constructor({ consensus }: { readonly consensus: Consensus }, timing: TimingConfig) {
    this.#consensus = consensus;
    this.#limitMs = Math.max(LIMITS.quorumLossMs, ELECTION_TIMEOUTS * timing.electionMs);
    this.#silentTicks = 2 * raftOptions(timing).electionTicks;
  }

  start(): void {
    this.#timer ??= every(REVIEW_MS, () => {
      this.#missedReviews = this.#hasContact() ? 0 : this.#missedReviews + 1;
    });
  }

  stop(): void {
    this.#timer?.stop();
  }

  /** Returns the fault with which clients are refused, or null while this member may serve them. */
  loss(): QuorumLost | null {
    const isLost = this.#missedReviews * REVIEW_MS > this.#limitMs && !this.#hasContact();
    return isLost ? new QuorumLost(this.#limitMs) : null;
  }

  /**
   * Whether this member is in contact with a quorum. A leader without one steps down, and a voter forgets a silent
   * leader. A learner does neither, so the time since the leader's last message is checked too.
   */
  #hasContact(): boolean {
    const { role, leader, electionElapsed } = this.#consensus;
    return role === 'leader' || (leader !== null && electionElapsed < this.#silentTicks);
  }
}
