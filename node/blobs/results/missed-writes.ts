import { randomUUID } from 'node:crypto';
import { Lease } from '../../../src/async/lease.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { Holders } from '../peers/holders.ts';
import type { Peers } from '../peers/peers.ts';

export interface MissedWritesDependencies {
  readonly self: NodeId;
  readonly peers: Pick<Peers, 'readMissedMark'>;
  readonly holders: Pick<Holders, 'members' | 'reachable' | 'isMajority'>;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

/**
 * Notices that this node may have missed the write of a result, and lets the other members notice the same.
 *
 * A member that takes part in a write changes its mark for each holder that the write has missed. Marks are random and
 * only in memory, so a restart changes them too. A node that answers from its own table reads its marks from a majority
 * at least once in each `resultLeaseMs`, and any change is a reason for doubt.
 */
export class MissedWrites {
  readonly #dependencies: MissedWritesDependencies;
  readonly #lease: Lease;
  /** The marks of this node for the other members. */
  readonly #given = new Map<NodeId, string>();
  /** The marks for this node that the other members have last reported. */
  readonly #seen = new Map<NodeId, string>();
  /** The members and the reachable ones among them, or null until the main thread has reported them. */
  #view: { readonly members: string; readonly reachable: ReadonlySet<NodeId> } | null = null;
  #hasMarks = false;
  #firstReading: Promise<unknown> | null = null;
  #doubts = 0;

  constructor(dependencies: MissedWritesDependencies, { resultLeaseMs }: { readonly resultLeaseMs: number }) {
    this.#dependencies = dependencies;
    this.#lease = new Lease({ renew: () => this.#readMarks(), clock: dependencies.clock }, { ms: resultLeaseMs });
  }

  /** A number that grows whenever this node may have missed a write. */
  get doubts(): number {
    return this.#doubts;
  }

  /** Whether all members keep marks. Until then, only restarts and new connections are reasons for doubt. */
  get hasMarks(): boolean {
    return this.#hasMarks;
  }

  /** Enables the feature `missedResults`. */
  allowMarks(): void {
    this.#hasMarks = true;
  }

  /** Follows the members. A member that returns may have written meanwhile, and other members mean other holders. */
  membersChanged(): void {
    const { holders } = this.#dependencies;
    const ids = holders.members.map(({ id }) => id);
    const before = this.#view;
    const view = { members: ids.toSorted().join(), reachable: new Set(holders.reachable()) };
    this.#view = view;
    if (view.members !== before?.members || !view.reachable.isSubsetOf(before.reachable)) this.#doubts += 1;
    for (const marks of [this.#given, this.#seen]) {
      for (const id of marks.keys()) if (!ids.includes(id)) marks.delete(id);
    }
  }

  /** Records that a write has missed these members. */
  note(missed: readonly NodeId[]): void {
    for (const id of missed) this.#given.delete(id);
  }

  markFor(id: NodeId): string {
    return this.#given.getOrInsertComputed(id, () => randomUUID());
  }

  /** Whether these other members are a majority of the voters together with this node. */
  isMajorityWith(others: readonly NodeId[]): boolean {
    const { self, holders } = this.#dependencies;
    return this.#view !== null && holders.isMajority([self, ...others]);
  }

  /** Returns whether `doubts` counts every write that has missed this node and is older than the lease. */
  async isInformed(): Promise<boolean> {
    if (!this.#hasMarks) return this.isMajorityWith(this.#dependencies.holders.reachable());
    return await this.#lease.hold().then(
      () => true,
      () => false,
    );
  }

  /**
   * Reads the marks before the first result is stored. The first mark of each member is a reason for doubt, which would
   * otherwise concern all results that were stored until the first look-up.
   */
  async readFirstMarks(): Promise<void> {
    if (this.#hasMarks) await (this.#firstReading ??= this.isInformed());
  }

  /**
   * Asks all reachable members for their marks, and resolves once a majority has answered.
   * @throws Fault `peerUnreachable`
   */
  async #readMarks(): Promise<void> {
    const { self, peers, holders } = this.#dependencies;
    const majority = Promise.withResolvers<void>();
    const answered: NodeId[] = [];
    const readings = holders.reachable().map(async (id) => {
      const mark = await peers.readMissedMark(id, self);
      if (this.#seen.get(id) !== mark) this.#doubts += 1;
      this.#seen.set(id, mark);
      answered.push(id);
      if (this.isMajorityWith(answered)) majority.resolve();
    });
    if (this.isMajorityWith([])) majority.resolve();
    await Promise.race([majority.promise, Promise.allSettled(readings)]);
    if (!this.isMajorityWith(answered)) throw new Fault('peerUnreachable', 'too few members have reported their marks');
  }
}
