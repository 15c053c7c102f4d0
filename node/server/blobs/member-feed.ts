import type { NodeId } from '../../../src/base/ids.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import type { Duty } from '../member/duty.ts';
import type { Member } from '../member/member.ts';
import { dispatch } from '../p2p/dispatch-messages.ts';
import type { Membership } from '../cluster/membership.ts';
import type { BlobMember, BlobMembers, BulkAddresses } from '../../blobs/index.ts';

const REQUEST_TIMEOUT_MS = 5000;
const RETRY_MS = 1000;

/**
 * Reports the members to the blob thread. The address at which a member accepts blobs is not in the log, so each member
 * is asked for it whenever it connects.
 */
export class MemberFeed implements Duty {
  readonly #member: Member;
  readonly #membership: Pick<Membership, 'members'>;
  readonly #blobs: { setMembers(members: BlobMembers): Promise<void> };
  readonly #known = new Map<NodeId, BulkAddresses>();
  readonly #fetching = new Set<NodeId>();
  readonly #timers = new Set<NodeJS.Timeout>();
  /** The last report to the blob thread as JSON, which is kept to skip calls that change nothing. */
  #reported = '';
  #stopped = false;

  constructor(
    member: Member,
    membership: Pick<Membership, 'members'>,
    blobs: { setMembers(members: BlobMembers): Promise<void> },
  ) {
    this.#member = member;
    this.#membership = membership;
    this.#blobs = blobs;
    member.network.onConnectivity((peer, state) => {
      if (state === 'up') this.#fetchAddresses(peer);
      this.refresh();
    });
  }

  start(): void {
    for (const peer of this.#member.network.connected()) this.#fetchAddresses(peer);
    this.refresh();
  }

  stop(): void {
    this.#stopped = true;
    for (const timer of this.#timers) clearTimeout(timer);
  }

  changed(changes: readonly ChangeEvent[]): void {
    if (changes.some(({ kind }) => kind === 'node')) this.refresh();
  }

  configurationChanged(): void {
    this.refresh();
  }

  restored(): void {
    this.refresh();
  }

  refresh(): void {
    if (this.#stopped) return;
    const { self, replica, network, logger } = this.#member;
    const isLeaving = (id: NodeId): boolean => replica.state.nodes.get(id)?.desiredRole === 'leave';
    const connected = new Set(network.connected());
    const all = [...this.#membership.members().keys()].map((id): BlobMember => {
      const { addresses = null, store = null } = this.#known.get(id) ?? {};
      return { id, addresses, store, connected: connected.has(id), leaving: isLeaving(id) };
    });
    const known = { members: all, selfLeaves: isLeaving(self), learners: replica.consensus.configuration.learners };
    const report = JSON.stringify(known);
    if (report === this.#reported) return;
    this.#reported = report;
    this.#blobs.setMembers(known).catch((error: unknown) => {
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
      } else if (this.#member.network.connected().includes(peer)) this.#retryLater(() => this.#fetchAddresses(peer));
    });
  }

  async #requestAddresses(peer: NodeId): Promise<BulkAddresses | null> {
    const { network, logger } = this.#member;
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
