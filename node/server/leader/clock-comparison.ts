import type { Member } from '../member/member.ts';
import type { MemberPosition } from '../p2p/dispatch-messages.ts';
import type { MemberInquiry } from '../cluster/member-inquiry.ts';
import { LEADER_TIMES } from './limits.ts';
import { every, type Repeating } from '../../platform/every.ts';

/** Compares the clock of this node with those of the voters, so that it knows them when it begins to lead. */
export class ClockComparison {
  readonly #member: Member;
  readonly #inquiry: Pick<MemberInquiry, 'positions'>;
  /** Receives the positions that the other voters report with their clocks, so that they need not be asked twice. */
  readonly #answered: (positions: readonly MemberPosition[]) => void;
  #timer: Repeating | null = null;
  #comparedAt = -Infinity;
  #running: Promise<void> | null = null;

  constructor(
    member: Member,
    inquiry: Pick<MemberInquiry, 'positions'>,
    answered: (positions: readonly MemberPosition[]) => void,
  ) {
    this.#member = member;
    this.#inquiry = inquiry;
    this.#answered = answered;
  }

  start(): void {
    this.#timer ??= every(LEADER_TIMES.compareClocksMs, () => void this.#review());
    void this.compare();
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = null;
  }

  /** Compares the clocks now. A call during a comparison waits for that one instead. */
  compare(): Promise<void> {
    this.#running ??= this.#compare().finally(() => (this.#running = null));
    return this.#running;
  }

  async #compare(): Promise<void> {
    const { self, replica, clock, logger } = this.#member;
    const { voters } = replica.consensus.configuration;
    const others = voters.filter((id) => id !== self);
    if (others.length === 0) {
      // A node that is about to join knows no voters yet.
      if (voters.includes(self)) clock.compare({ voters: 1, others: [] });
      this.#answered([]);
      return;
    }
    try {
      const positions = await this.#inquiry.positions(others);
      if (positions.size === 0) return;
      this.#answered([...positions.values()]);
      const clocks = [...positions.values()].flatMap((position) => position.clock ?? []);
      clock.compare({ voters: voters.length, others: clocks });
      this.#comparedAt = performance.now();
    } catch (error) {
      logger.warn({ err: error }, 'the clocks of the voters could not be compared; trying again');
    }
  }

  /** Compares the clocks if that is due. There may be many learners, so they compare less often than voters. */
  async #review(): Promise<void> {
    const { self, replica } = this.#member;
    const isVoter = replica.consensus.configuration.voters.includes(self);
    if (isVoter || performance.now() - this.#comparedAt > LEADER_TIMES.learnersCompareMs) await this.compare();
  }
}
