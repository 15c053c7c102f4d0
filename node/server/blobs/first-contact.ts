import type { Logger } from 'pino';
import type { NodeId } from '../../../src/base/ids.ts';
import { every, type Repeating } from '../../platform/every.ts';

const RETRY_MS = 100;
/** A member that has not even connected for consensus after this time is probably down. */
export const ABSENT_WAIT_MS = 5000;
/** A member that is connected, but does not answer for its blobs after this time, probably has that port blocked. */
export const CONNECTED_WAIT_MS = 15_000;

export interface FirstContactDependencies {
  /** All members except this node; null until this node has a leader and the state. */
  readonly members: () => readonly NodeId[] | null;
  readonly isConnected: (id: NodeId) => boolean;
  /** Whether the member answers a request for blobs. */
  readonly reaches: (id: NodeId) => Promise<boolean>;
  /** Monotonic, in milliseconds. */
  readonly clock: () => number;
  readonly logger: Pick<Logger, 'warn' | 'debug'>;
}

/**
 * Finds out when a node that has started can read the blobs of the other members. The wait is limited and happens once,
 * so a member that is down, or that joins later, cannot take the others out of a load balancer or halt their restart.
 */
export class FirstContact {
  readonly #dependencies: FirstContactDependencies;
  readonly #reached = new Set<NodeId>();
  readonly #asking = new Set<NodeId>();
  #timer: Repeating | null = null;
  #waitingSince: number | null = null;
  #state: 'waiting' | 'over' = 'waiting';

  constructor(dependencies: FirstContactDependencies) {
    this.#dependencies = dependencies;
  }

  start(): void {
    this.#timer = every(RETRY_MS, () => {
      for (const id of this.awaited()) void this.#ask(id);
    });
  }

  stop(): void {
    this.#state = 'over';
    this.#timer?.stop();
  }

  /** The members that this node must still reach before it is ready. The wait ends when there are none. */
  awaited(): readonly NodeId[] {
    const { members, isConnected, clock, logger } = this.#dependencies;
    const others = this.#state === 'waiting' ? members() : null;
    if (others === null) return [];
    this.#waitingSince ??= clock();
    const waitedMs = clock() - this.#waitingSince;
    const unreached = others.filter((id) => !this.#reached.has(id));
    const awaited = unreached.filter((id) => waitedMs < (isConnected(id) ? CONNECTED_WAIT_MS : ABSENT_WAIT_MS));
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

  async #ask(id: NodeId): Promise<void> {
    const { isConnected, reaches, logger } = this.#dependencies;
    if (this.#asking.has(id) || !isConnected(id)) return;
    this.#asking.add(id);
    try {
      if (await reaches(id)) this.#reached.add(id);
    } catch (error) {
      logger.debug({ peer: id, err: error }, 'a member does not answer requests for blobs yet');
    } finally {
      this.#asking.delete(id);
    }
  }
}
