import type { NodeId } from '../../../src/base/ids.ts';
import { every, type Repeating } from '../../platform/every.ts';
import type { Member } from '../member/member.ts';
import type { BlobMembership } from '../../blobs/index.ts';

const RETRY_MS = 100;
/** The wait for a member that is not even connected for consensus. After this time it is probably down. */
export const ABSENT_WAIT_MS = 5000;
/** The wait for a connected member. If it has not answered by then, its bulk port is probably blocked. */
export const CONNECTED_WAIT_MS = 15_000;

/**
 * Delays the readiness of a starting node until it can read the blobs of the other members. The wait has a timeout and
 * happens once, so a member that is down, or that joins later, cannot take the others out of a load balancer or halt
 * their restart.
 */
export class FirstContact {
  readonly #member: Member;
  readonly #others: () => readonly NodeId[] | null;
  readonly #blobs: Pick<BlobMembership, 'reaches'>;
  readonly #reached = new Set<NodeId>();
  readonly #probing = new Set<NodeId>();
  #timer: Repeating | null = null;
  #waitingSince: number | null = null;
  #state: 'waiting' | 'over' = 'waiting';

  /** @param others returns all members except this node, or null until this node has a leader and the state */
  constructor(member: Member, others: () => readonly NodeId[] | null, blobs: Pick<BlobMembership, 'reaches'>) {
    this.#member = member;
    this.#others = others;
    this.#blobs = blobs;
  }

  start(): void {
    this.#timer = every(RETRY_MS, () => {
      for (const id of this.awaited()) void this.#probe(id);
    });
  }

  stop(): void {
    this.#state = 'over';
    this.#timer?.stop();
  }

  /** Returns the members that this node must still reach before it is ready. The wait ends when there are none. */
  awaited(): readonly NodeId[] {
    const { monotonicNow, logger } = this.#member;
    const others = this.#state === 'waiting' ? this.#others() : null;
    if (others === null) return [];
    this.#waitingSince ??= monotonicNow();
    const waitedMs = monotonicNow() - this.#waitingSince;
    const unreached = others.filter((id) => !this.#reached.has(id));
    const awaited = unreached.filter((id) => waitedMs < (this.#isConnected(id) ? CONNECTED_WAIT_MS : ABSENT_WAIT_MS));
    if (awaited.length > 0) return awaited;
    if (unreached.length > 0) {
      logger.warn(
        { members: unreached },
        'the blobs of some members are unreachable; this node no longer waits for them',
      );
    }
    this.stop();
    return [];
  }

  #isConnected(id: NodeId): boolean {
    return this.#member.network.connected().includes(id);
  }

  async #probe(id: NodeId): Promise<void> {
    if (this.#probing.has(id) || !this.#isConnected(id)) return;
    this.#probing.add(id);
    try {
      if (await this.#blobs.reaches(id)) this.#reached.add(id);
    } catch (error) {
      this.#member.logger.debug({ peer: id, err: error }, 'a member does not answer requests for blobs yet');
    } finally {
      this.#probing.delete(id);
    }
  }
}
