import type { Index } from '../../../raft/index.ts';
import type { LogStore, StateStore } from '../storage/ports.ts';
import type { Applier } from './applier.ts';
import type { ReplicaLimits } from './limits.ts';
import type { RaftLoop } from './raft-loop.ts';
import type { SnapshotTransfer } from './snapshot-transfer.ts';

export interface CompactorParts {
  readonly loop: Pick<RaftLoop, 'core' | 'restoring' | 'step'>;
  readonly applier: Pick<Applier, 'applied' | 'store' | 'flush'>;
  readonly log: Pick<LogStore, 'compact'>;
  readonly snapshots: Pick<SnapshotTransfer, 'underWay' | 'isCatchingUp'>;
  readonly fatal: (error: unknown) => void;
}

/**
 * Compacts the log. Once the log is long enough, the state's database is made durable and the entries before that index
 * are deleted, except for a tail that saves slow followers a snapshot. Entries that an active follower still lacks are
 * kept too, within limits: if they were deleted while a snapshot is being sent to it, the follower would need another
 * snapshot after that one, and so on without end.
 */
export class Compactor {
  readonly #dependencies: CompactorParts;
  readonly #limits: ReplicaLimits;
  #running: Promise<void> | null = null;

  constructor(dependencies: CompactorParts, limits: ReplicaLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** Starts a compaction if one is due and none is running. */
  consider(): void {
    if (this.#running !== null || !this.#isDue()) return;
    const { store } = this.#dependencies.applier;
    this.#running = this.#compact()
      .catch((error: unknown) => this.#failed(store, error))
      .finally(() => (this.#running = null));
  }

  async settled(): Promise<void> {
    await this.#running;
  }

  #isDue(): boolean {
    const { core } = this.#dependencies.loop;
    const { applied } = this.#dependencies.applier;
    const entries = applied - core.firstIndex;
    const isLong = entries > this.#limits.compactEntries || core.logBytes > this.#limits.compactBytes;
    return isLong && this.#compactableIndex(applied) >= core.firstIndex;
  }

  async #compact(): Promise<void> {
    const { loop, applier, log } = this.#dependencies;
    const durable = await applier.flush();
    const index = this.#compactableIndex(durable);
    if (index < loop.core.firstIndex) return;
    const meta = loop.core.snapshotMeta(index);
    await log.compact(meta);
    loop.step({ kind: 'compact', index });
  }

  /** Reports a failure as fatal, unless a snapshot is replacing the state, which leaves nothing to compact. */
  #failed(store: StateStore, error: unknown): void {
    const { loop, applier, fatal } = this.#dependencies;
    if (loop.restoring === null && applier.store === store) fatal(error);
  }

  /** Returns the index up to which the log may be compacted, if the state is durable up to `durable`. */
  #compactableIndex(durable: Index): Index {
    const { loop, snapshots } = this.#dependencies;
    const { core } = loop;
    const { compactBytes, keptEntries, retainedEntries, retainedBytes, retainedForSnapshot } = this.#limits;
    const usual = durable - (core.logBytes > compactBytes ? Math.floor(keptEntries / 10) : keptEntries);
    const factor = core.progress().some(({ peer }) => snapshots.isCatchingUp(peer)) ? retainedForSnapshot : 1;
    const mayRetain = core.logBytes <= retainedBytes * factor && durable - core.firstIndex <= retainedEntries * factor;
    return mayRetain ? Math.min(usual, this.#leastAtFollowers()) : usual;
  }

  /**
   * Returns the index up to which every active follower has the log, or will have it with the snapshot that is being
   * sent to it. A follower that catches up counts even while it is silent, or one pause of its process would waste the
   * transfer.
   */
  #leastAtFollowers(): Index {
    const { loop, snapshots } = this.#dependencies;
    let least = Number.POSITIVE_INFINITY;
    for (const { peer, matchIndex, state, recentActive } of loop.core.progress()) {
      if (!recentActive && !snapshots.isCatchingUp(peer)) continue;
      least = Math.min(least, state === 'snapshot' ? (snapshots.underWay ?? least) : matchIndex);
    }
    return least;
  }
}
