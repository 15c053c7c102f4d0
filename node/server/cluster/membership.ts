import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'pino';
import { membersOf } from '../../../raft/membership.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { sleep } from '../../../src/async/sleep.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { NodeRecord } from '../../../src/state/tables/records.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import type { Replica } from '../replica/replica.ts';

const RETRY_PAUSE_MS = 500;

const ANNOUNCED = ['http', 'version', 'engines', 'platform'] as const;
type Announcement = Pick<NodeRecord, (typeof ANNOUNCED)[number]>;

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
  readonly #dependencies: MembershipDependencies;
  /** The members from the join response. They are used until the log contains this node as a member. */
  readonly #introduced: KnownMembers;
  #reported: KnownMembers = new Map();
  #announced: Announcement | null = null;
  #stopped = false;

  constructor(dependencies: MembershipDependencies, introduced: KnownMembers) {
    this.#dependencies = dependencies;
    this.#introduced = introduced;
  }

  /** Must be called when the configuration or a node's addresses have changed. */
  refresh(): void {
    this.#dependencies.network.setMembers(this.members());
  }

  /** Adds members that peers reported. They replace those of the previous call. */
  setReportedMembers(reported: KnownMembers): void {
    this.#reported = reported;
    this.refresh();
  }

  members(): KnownMembers {
    const ids = membersOf(this.#dependencies.replica.consensus.configuration);
    // An older configuration may lack the leader, and without the leader the log would never advance.
    if (!ids.has(this.#dependencies.self)) for (const id of this.#introduced.keys()) ids.add(id);
    for (const id of this.#reported.keys()) if (!this.#dependencies.replica.state.removed.has(id)) ids.add(id);
    ids.delete(this.#dependencies.self);
    return new Map([...ids].map((id) => [id, this.#addressesOf(id)]));
  }

  #addressesOf(id: NodeId): readonly string[] {
    return (
      this.#reported.get(id) ??
      this.#dependencies.replica.state.nodes.get(id)?.addresses ??
      this.#introduced.get(id) ??
      []
    );
  }

  /** Engines can be announced only from the level of pools on. */
  levelChanged(): void {
    if (this.#announced?.engines !== undefined) void this.announce(this.#announced);
  }

  /** Writes the addresses and engines of this node to the replicated state, and retries until they are committed. */
  async announce(announced: Announcement): Promise<void> {
    this.#announced = announced;
    const addresses = this.#dependencies.network.addresses();
    while (!this.#stopped) {
      try {
        await this.#dependencies.replica.barrier();
        const { state } = this.#dependencies.replica;
        const known = state.nodes.get(this.#dependencies.self);
        const node: Announcement = clusterHas(state, 'pools')
          ? announced
          : { http: announced.http, version: announced.version };
        const same = ANNOUNCED.every((field) => isDeepStrictEqual(known?.[field], node[field]));
        if (known !== undefined && same && sameAddresses(known.addresses, addresses)) return;
        const [result] = await this.#dependencies.replica.propose(SYSTEM, [
          { kind: 'announceNode', node: this.#dependencies.self, addresses, ...node },
        ]);
        if (result?.ok === true) return;
        this.#dependencies.logger.error({ result }, 'the addresses of this node were refused');
      } catch (error) {
        this.#dependencies.logger.debug({ err: error }, 'the addresses of this node are not announced yet');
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
