import { sleepOrAbort } from '../../../src/async/sleep.ts';
import type { BlobLimits } from '../bytes/limits.ts';

export interface RepairPaceDependencies {
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** The number of client puts and reads in progress. */
  readonly active: () => number;
  /** The signal that ends a pause early. */
  readonly signal: AbortSignal;
}

type PaceLimits = Pick<BlobLimits, 'repairYieldFactor' | 'repairYieldMs'>;

/**
 * Lets repair run as fast as the disks and the network allow, but for only a part of the time while clients use this
 * node. A copy that overlaps with client requests is followed by a pause in proportion to its duration, so no rate
 * needs to be configured.
 *
 * Consensus needs no pause: copies have their own thread and connections, and are synced in small steps, like uploads.
 */
export class RepairPace {
  readonly #dependencies: RepairPaceDependencies;
  readonly #limits: PaceLimits;
  #resumeAt = Number.NEGATIVE_INFINITY;

  constructor(dependencies: RepairPaceDependencies, limits: PaceLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /**
   * Waits for the end of the current pause, and runs a copy.
   * @param copy returns whether it succeeded. A failed copy may only have waited for a member, so it causes no pause
   */
  async run(copy: () => Promise<boolean>): Promise<boolean> {
    const { clock, active, signal } = this.#dependencies;
    while (clock() < this.#resumeAt && !signal.aborted) await sleepOrAbort(this.#resumeAt - clock(), { signal });
    const began = clock();
    const hadClients = active() > 0;
    const isCopied = await copy();
    if (isCopied && (hadClients || active() > 0)) this.#pauseAfter(clock() - began);
    return isCopied;
  }

  #pauseAfter(copyMs: number): void {
    const pauseMs = Math.min(copyMs * this.#limits.repairYieldFactor, this.#limits.repairYieldMs);
    this.#resumeAt = Math.max(this.#resumeAt, this.#dependencies.clock() + pauseMs);
  }
}
