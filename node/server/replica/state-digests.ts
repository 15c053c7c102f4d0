import type { Logger } from 'pino';
import type { Index } from '../../../raft/index.ts';
import type { StateDigest, StateStore } from '../storage/ports.ts';

/**
 * The digest at a log index. `computing`: it will be known soon. `none`: this node did not compute it, or has begun
 * another one since.
 */
export type DigestAt = StateDigest | 'computing' | 'none';

interface Newest {
  readonly index: Index;
  readonly ending: AbortController;
  digest: DigestAt;
}

/**
 * Keeps the digest of the state at the last log index at which the leader asked for one. A replica that catches up
 * applies several such entries in a short time, and only the last one counts.
 */
export class StateDigests {
  readonly #logger: Logger;
  #newest: Newest | null = null;
  #next = '';

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /**
   * Starts computing a digest. The store must have been asked to write all changes up to `index`, and no later ones.
   */
  begin(store: Pick<StateStore, 'digest'>, index: Index, from: string): void {
    this.stop();
    const newest: Newest = { index, ending: new AbortController(), digest: 'computing' };
    this.#newest = newest;
    void this.#compute(newest, store, from);
  }

  /** The index of the newest digest, or null if none was asked for since the start. */
  get index(): Index | null {
    return this.#newest?.index ?? null;
  }

  /** The key from which the next comparison continues. */
  get next(): string {
    return this.#next;
  }

  at(index: Index): DigestAt {
    return this.#newest?.index === index ? this.#newest.digest : 'none';
  }

  stop(): void {
    this.#newest?.ending.abort();
  }

  async #compute(newest: Newest, store: Pick<StateStore, 'digest'>, from: string): Promise<void> {
    try {
      newest.digest = await store.digest(from, newest.ending.signal);
      this.#next = newest.digest.next;
    } catch (error) {
      // The state was closed or replaced by a snapshot, or its disk failed, which the next write reports.
      newest.digest = 'none';
      this.#logger.debug({ err: error, index: newest.index }, 'the digest of the state was not computed');
    }
  }
}
