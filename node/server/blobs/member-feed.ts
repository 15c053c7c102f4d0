import type { Logger } from 'pino';
import type { NodeId } from '../../../src/base/ids.ts';
import { dispatch } from '../p2p/dispatch-messages.ts';
import type { KnownMembers } from '../cluster/membership.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import type { BlobMember, BlobMembers } from '../../blobs/peers/holders.ts';
import type { BulkAddresses } from '../../blobs/api/blob-store.ts';

const REQUEST_TIMEOUT_MS = 5000;
const RETRY_MS = 1000;

export interface MemberFeedDependencies {
  readonly self: NodeId;
  readonly network: Pick<PeerNetwork, 'connected' | 'onConnectivity' | 'request'>;
  /** All members except this node. */
  readonly members: () => KnownMembers;
  readonly isLeaving: (id: NodeId) => boolean;
  readonly learners: () => readonly NodeId[];
  readonly blobs: { setMembers(members: BlobMembers): Promise<void> };
  readonly logger: Logger;
}

/**
 * Reports the members to the blob thread. The address at which a member accepts blobs is not in the log, so each member
 * is asked for it whenever it connects.
 */
export class MemberFeed {
  readonly #dependencies: MemberFeedDependencies;
  readonly #known = new Map<NodeId, BulkAddresses>();
  readonly #fetching = new Set<NodeId>();
  readonly #timers = new Set<NodeJS.Timeout>();
  /** What the blob thread knows, to skip calls that change nothing. */
  #reported = '';
  #stopped = false;

  constructor(dependencies: MemberFeedDependencies) {
    this.#dependencies = dependencies;
    dependencies.network.onConnectivity((peer, state) => {
      if (state === 'up') this.#fetchAddresses(peer);
      this.refresh();
    });
  }

  start(): void {
    for (const peer of this.#dependencies.network.connected()) this.#fetchAddresses(peer);
    this.refresh();
  }

  stop(): void {
    this.#stopped = true;
    for (const timer of this.#timers) clearTimeout(timer);
  }

  /** Must be called when the membership or a member's requested role has changed. */
  refresh(): void {
    if (this.#stopped) return;
    const { self, network, members, isLeaving, learners, blobs, logger } = this.#dependencies;
    const connected = new Set(network.connected());
    const all = [...members().keys()].map((id): BlobMember => {
      const { addresses = null, store = null } = this.#known.get(id) ?? {};
      return { id, addresses, store, connected: connected.has(id), leaving: isLeaving(id) };
    });
    const known = { members: all, selfLeaves: isLeaving(self), learners: learners() };
    const report = JSON.stringify(known);
    if (report === this.#reported) return;
    this.#reported = report;
    blobs.setMembers(known).catch((error: unknown) => {
      if (this.#stopped) return;
      logger.warn({ err: error }, 'could not report the members to the blob thread');
      this.#reported = '';
      this.#retryLater(() => this.refresh());
    });
  }

  #fetchAddresses(peer: NodeId): void {
    if (this.#fetching.has(peer) || this.#stopped) return;
    this.#fetching.add(peer);
    void this.#requestAddresses(peer).then((answer) => {
      this.#fetching.delete(peer);
      if (answer !== null) {
        this.#known.set(peer, answer);
        this.refresh();
      } else if (this.#dependencies.network.connected().includes(peer))
        this.#retryLater(() => this.#fetchAddresses(peer));
    });
  }

  async #requestAddresses(peer: NodeId): Promise<BulkAddresses | null> {
    const { network, logger } = this.#dependencies;
    try {
      return await dispatch(network, peer, { kind: 'tellWhereabouts' }, REQUEST_TIMEOUT_MS);
    } catch (error) {
      logger.debug({ peer, err: error }, 'could not fetch the bulk addresses of a member; trying again');
      return null;
    }
  }

  #retryLater(action: () => void): void {
    if (this.#stopped) return;
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      action();
    }, RETRY_MS);
    this.#timers.add(timer);
  }
}
