import { isDeepStrictEqual } from 'node:util';
import { membersOf } from '../../../raft/index.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { sleep } from '../../../src/async/sleep.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { NodeRecord } from '../../../src/state/member.ts';
import type { Duty } from '../member/duty.ts';
import type { Member } from '../member/member.ts';

const RETRY_PAUSE_MS = 500;

const ANNOUNCED = ['http', 'version', 'engines', 'platform'] as const;
type Announcement = Pick<NodeRecord, (typeof ANNOUNCED)[number]>;

/** The addresses of each member, by its id. */
export type KnownMembers = ReadonlyMap<NodeId, readonly string[]>;

/**
 * Keeps the network's members equal to the replicated membership, and the replicated addresses of this node equal to
 * those on which it listens.
 */
export class Membership implements Duty {
  readonly #member: Member;
  /** The members from the join response. They are used until the log contains this node as a member. */
  readonly #introduced: KnownMembers;
  #reported: KnownMembers = new Map();
  #announced: Announcement | null = null;
  #stopped = false;

  constructor(member: Member, introduced: KnownMembers) {
    this.#member = member;
    this.#introduced = introduced;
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
    this.#member.network.setMembers(this.members());
  }

  /** Adds members that peers reported. They replace those of the previous call. */
  setReportedMembers(reported: KnownMembers): void {
    this.#reported = reported;
    this.refresh();
  }

  members(): KnownMembers {
    const ids = membersOf(this.#member.replica.consensus.configuration);
    // Until the configuration has this node, it may be too old to have the leader, without which the log would never
    // advance. So add the members from the join response.
    if (!ids.has(this.#member.self)) for (const id of this.#introduced.keys()) ids.add(id);
    for (const id of this.#reported.keys()) if (!this.#member.replica.state.removed.has(id)) ids.add(id);
    ids.delete(this.#member.self);
    return new Map([...ids].map((id) => [id, this.#addressesOf(id)]));
  }

  #addressesOf(id: NodeId): readonly string[] {
    return (
      this.#reported.get(id) ?? this.#member.replica.state.nodes.get(id)?.addresses ?? this.#introduced.get(id) ?? []
    );
  }

  /** Repeats the announcement, because engines can be announced only once the cluster's level supports pools. */
  levelChanged(): void {
    if (this.#announced?.engines !== undefined) void this.announce(this.#announced);
  }

  /** Writes the addresses and engines of this node to the replicated state, and retries until they are committed. */
  async announce(announced: Announcement): Promise<void> {
    this.#announced = announced;
    const addresses = this.#member.network.addresses();
    while (!this.#stopped) {
      try {
        await this.#member.replica.barrier();
        const { state } = this.#member.replica;
        const known = state.nodes.get(this.#member.self);
        const node: Announcement = clusterHas(state, 'pools')
          ? announced
          : { http: announced.http, version: announced.version };
        const same = ANNOUNCED.every((field) => isDeepStrictEqual(known?.[field], node[field]));
        if (known !== undefined && same && sameAddresses(known.addresses, addresses)) return;
        const [result] = await this.#member.replica.propose(SYSTEM, [
          { kind: 'announceNode', node: this.#member.self, addresses, ...node },
        ]);
        if (result?.ok === true) return;
        this.#member.logger.error({ result }, 'the addresses of this node were refused');
      } catch (error) {
        this.#member.logger.debug({ err: error }, 'the addresses of this node are not announced yet');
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
