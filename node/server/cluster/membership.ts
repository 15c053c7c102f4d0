import type { Logger } from 'pino';
import { membersOf } from '../../../raft/membership.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { sleep } from '../../../src/async/sleep.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import type { Replica } from '../replica/replica.ts';

const RETRY_PAUSE_MS = 500;

export type KnownMembers = ReadonlyMap<NodeId, readonly string[]>;

export interface MembershipDependencies {
  readonly self: NodeId;
  readonly replica: Replica;
  readonly network: PeerNetwork;
  readonly logger: Logger;
}

/**
 * Keeps the network's members equal to the replicated membership, and the replicated addresses of this node equal to
 * those on which it listens.
 */
export class Membership {
  readonly #parts: MembershipDependencies;
  /** The members from the join response. They are used until the log contains this node as a member. */
  readonly #introduced: KnownMembers;
  #reported: KnownMembers = new Map();
  #stopped = false;

  constructor(dependencies: MembershipDependencies, introduced: KnownMembers) {
    this.#parts = dependencies;
    this.#introduced = introduced;
  }

  /** Must be called when the configuration or a node's addresses have changed. */
  refresh(): void {
    this.#parts.network.setMembers(this.members());
  }

  /** Adds members that peers reported. They replace those of the previous call. */
  setReportedMembers(reported: KnownMembers): void {
    this.#reported = reported;
    this.refresh();
  }

  members(): KnownMembers {
    const ids = membersOf(this.#parts.replica.consensus.configuration);
    // An older configuration may lack the leader, and without the leader the log would never advance.
    if (!ids.has(this.#parts.self)) for (const id of this.#introduced.keys()) ids.add(id);
    for (const id of this.#reported.keys()) ids.add(id);
    ids.delete(this.#parts.self);
    return new Map([...ids].map((id) => [id, this.#addressesOf(id)]));
  }

  #addressesOf(id: NodeId): readonly string[] {
    return (
      this.#reported.get(id) ?? this.#parts.replica.state.nodes.get(id)?.addresses ?? this.#introduced.get(id) ?? []
    );
  }

  /** Writes the addresses of this node to the replicated state, and retries until they are committed. */
  async announce(node: { readonly http: string; readonly version: string }): Promise<void> {
    const addresses = this.#parts.network.addresses();
    while (!this.#stopped) {
      try {
        const known = this.#parts.replica.state.nodes.get(this.#parts.self);
        await this.#parts.replica.barrier();
        const same = known?.http === node.http && known.version === node.version;
        if (same && sameAddresses(known.addresses, addresses)) return;
        const [result] = await this.#parts.replica.propose(SYSTEM, [
          { kind: 'announceNode', node: this.#parts.self, addresses, ...node },
        ]);
        if (result?.ok === true) return;
        this.#parts.logger.error({ result }, 'the addresses of this node were refused');
      } catch (error) {
        this.#parts.logger.debug({ err: error }, 'the addresses of this node are not announced yet');
      }
      await sleep(RETRY_PAUSE_MS);
    }
  }

  stop(): void {
    this.#stopped = true;
  }
}

function sameAddresses(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((address, i) => address === b[i]);
}
