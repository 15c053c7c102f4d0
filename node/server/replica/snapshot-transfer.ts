import type { Logger } from 'pino';
import type { Index, SnapshotMeta, Term } from '../../../raft/index.ts';
import { backoffMs } from '../../../src/base/backoff.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import { OPEN } from '../p2p/open-messages.ts';
import type { ReceivedSnapshot, SnapshotInbox, StateStore } from '../storage/ports.ts';
import type { Applier } from './applier.ts';
import { CONTROL, SNAPSHOT_META } from './control-messages.ts';
import type { ReplicaTimes } from './limits.ts';
import type { RaftLoop } from './raft-loop.ts';
import type { Runtime } from './runtime.ts';

type SnapshotTimes = Pick<
  ReplicaTimes,
  'snapshotStallMs' | 'snapshotTimeoutMs' | 'snapshotCatchUpMs' | 'snapshotRetryMs' | 'snapshotRetryMaxMs'
>;

export interface SnapshotTransferParts {
  readonly self: NodeId;
  readonly network: PeerNetwork;
  readonly inbox: SnapshotInbox;
  readonly logger: Logger;
  readonly runtime: Runtime;
  readonly loop: RaftLoop;
  readonly applier: Applier;
}

/**
 * Transfers the whole state to a follower that needs entries from before the start of the log (paper §7). The leader
 * asks the follower to fetch the snapshot. The follower reads it from a separate stream at its own pace, stores it next
 * to its state, and only then passes the `installSnapshot` message to the core.
 */
export class SnapshotTransfer {
  readonly #dependencies: SnapshotTransferParts;
  readonly #times: SnapshotTimes;
  #received: { readonly meta: SnapshotMeta; readonly snapshot: ReceivedSnapshot } | null = null;
  #fetching = false;
  #offers = 0;
  #inFlight: Index | null = null;
  /** How often in a row each follower could not fetch a snapshot. */
  readonly #failures = new Map<NodeId, number>();
  /** Until when each follower that was offered a snapshot may need the entries after it, by the monotonic clock. */
  readonly #catchesUpUntil = new Map<NodeId, number>();

  constructor(dependencies: SnapshotTransferParts, times: SnapshotTimes) {
    this.#dependencies = dependencies;
    this.#times = times;
  }

  /** On the leader: the index of the oldest snapshot that a follower is fetching, or null if none is. */
  get underWay(): Index | null {
    return this.#inFlight;
  }

  /** On the leader: whether the follower is fetching a snapshot, or may still lack the entries written meanwhile. */
  isCatchingUp(follower: NodeId): boolean {
    if (this.#dependencies.runtime.now() < (this.#catchesUpUntil.get(follower) ?? Number.NEGATIVE_INFINITY))
      return true;
    this.#catchesUpUntil.delete(follower);
    return false;
  }

  /**
   * On the leader: asks a follower to fetch a snapshot and reports the result to the core, which asks again after a
   * failure. A failure is therefore reported with backoff: a follower that cannot store the snapshot now, for example
   * because its disk is full, is unlikely to store the next one.
   */
  async offer(to: NodeId, term: Term): Promise<void> {
    const { network, loop, logger, runtime } = this.#dependencies;
    if (this.isCatchingUp(to)) {
      logger.warn(
        { peer: to },
        'a follower needs another snapshot: the log has grown too much since its last one began',
      );
    }
    const began = runtime.now();
    this.#catchesUpUntil.set(to, Number.POSITIVE_INFINITY);
    let result: 'delivered' | 'failed' = 'delivered';
    this.#offers += 1;
    try {
      const request = CONTROL.encode({ kind: 'fetchSnapshot', term });
      await network.request(to, 'control', request, { timeoutMs: this.#times.snapshotTimeoutMs });
      this.#failures.delete(to);
      const now = runtime.now();
      this.#catchesUpUntil.set(to, now + Math.max(now - began, this.#times.snapshotCatchUpMs));
    } catch (error) {
      this.#catchesUpUntil.delete(to);
      logger.warn({ peer: to, err: error }, 'a follower could not fetch the snapshot');
      result = 'failed';
      // An unreachable follower does not add to the backoff, so that it gets the snapshot as soon as it is back.
      if (error instanceof Fault && error.code === 'peerUnreachable') this.#failures.delete(to);
    }
    this.#offers -= 1;
    if (this.#offers === 0) this.#inFlight = null;
    if (result === 'failed') await this.#pauseAfterFailure(to);
    loop.step({ kind: 'snapshotResult', peer: to, result });
  }

  async #pauseAfterFailure(to: NodeId): Promise<void> {
    const failures = this.#failures.get(to) ?? 0;
    this.#failures.set(to, failures + 1);
    const { snapshotRetryMs, snapshotRetryMaxMs } = this.#times;
    const ms = backoffMs(failures, { minMs: snapshotRetryMs, maxMs: snapshotRetryMaxMs });
    await new Promise<void>((resolve) => this.#dependencies.runtime.after(ms, resolve));
  }

  /**
   * On the leader: yields the stream that the follower reads. The first chunk holds the snapshot's index, term and
   * configuration.
   */
  async *bytes(): AsyncIterable<Uint8Array> {
    const dump = await this.#dependencies.applier.read((store) => store.dump());
    if (this.#offers > 0) this.#inFlight = Math.min(this.#inFlight ?? dump.applied, dump.applied);
    try {
      yield SNAPSHOT_META.encode(this.#dependencies.loop.core.snapshotMeta(dump.applied));
      yield* dump.chunks;
    } finally {
      await dump.close();
    }
  }

  /**
   * On the follower: fetches a snapshot from the leader.
   * @throws Fault when the snapshot did not arrive completely
   */
  async fetch(from: NodeId, term: Term): Promise<void> {
    if (this.#fetching) throw new Fault('overloaded', 'this node is already fetching a snapshot');
    if (this.#dependencies.loop.restoring !== null) throw new Fault('overloaded', 'a snapshot is being installed');
    this.#fetching = true;
    try {
      await this.#fetch(from, term);
    } finally {
      this.#fetching = false;
    }
  }

  /**
   * Yields the chunks of the leader's snapshot. A large state may take any time, so only the wait for each chunk is
   * limited.
   */
  async *#read(from: NodeId): AsyncGenerator<Uint8Array, void> {
    const { network, runtime } = this.#dependencies;
    const abort = new AbortController();
    const giveUp = (): void => abort.abort(new Fault('timedOut', 'the leader sends no more of the snapshot'));
    let timer = runtime.after(this.#times.snapshotStallMs, giveUp);
    try {
      for await (const chunk of network.open(from, OPEN.encode({ kind: 'snapshot' }), abort.signal)) {
        timer.stop();
        timer = runtime.after(this.#times.snapshotStallMs, giveUp);
        yield chunk;
      }
    } finally {
      timer.stop();
    }
  }

  async #fetch(from: NodeId, term: Term): Promise<void> {
    const chunks = this.#read(from);
    try {
      const first = await chunks.next();
      if (first.done === true) throw new Fault('corrupt', 'the snapshot has no header');
      const meta = SNAPSHOT_META.decode(first.value);
      const snapshot = await this.#receive(from, meta, { [Symbol.asyncIterator]: () => chunks });
      await this.#offerToCore(from, term, meta, snapshot);
    } finally {
      // The stream must be closed, or the leader would keep a view of its database open for it.
      await chunks.return();
    }
  }

  /** On the follower: installs the received snapshot once the log begins after it. */
  async install(meta: SnapshotMeta): Promise<StateStore> {
    const received = this.#received;
    if (received?.meta.index !== meta.index)
      throw new Fault('corrupt', 'the snapshot to install is not the received one');
    this.#received = null;
    return received.snapshot.install();
  }

  async #receive(from: NodeId, meta: SnapshotMeta, chunks: AsyncIterable<Uint8Array>): Promise<ReceivedSnapshot> {
    const { runtime, inbox, logger } = this.#dependencies;
    const began = runtime.now();
    let bytes = 0;
    const counted = async function* () {
      for await (const chunk of chunks) {
        bytes += chunk.length;
        yield chunk;
      }
    };
    const snapshot = await inbox.receive(counted());
    const ms = Math.round(runtime.now() - began);
    logger.info({ from, index: meta.index, bytes, ms }, 'received a snapshot');
    return snapshot;
  }

  async #offerToCore(from: NodeId, term: Term, meta: SnapshotMeta, snapshot: ReceivedSnapshot): Promise<void> {
    if (snapshot.applied !== meta.index)
      throw new Fault('corrupt', 'the index of the snapshot differs from that in its header');
    const received = { meta, snapshot };
    this.#received = received;
    const { self, loop } = this.#dependencies;
    loop.step({ kind: 'message', message: { kind: 'installSnapshot', from, to: self, term, snapshot: meta } });
    // The core accepts a snapshot within this step or never. A stale one is discarded.
    if (loop.restoring !== meta.index) {
      if (this.#received === received) this.#received = null;
      await snapshot.discard();
    }
  }
}
