import { isDeepStrictEqual } from 'node:util';
import type { NodeId } from '../../../src/base/ids.ts';
import type { HolderReport, MemberStoreIds } from './bulk-messages.ts';

/** A member as reported by the main thread. */
export interface BlobMember {
  readonly id: NodeId;
  /** The addresses of its bulk network; null when it has not reported any since this node started. */
  readonly addresses: readonly string[] | null;
  /** The id of the member's store, which changes when the blobs that it held may be gone. */
  readonly store: string | null;
  readonly connected: boolean;
  /** Whether the log says that the member is leaving the cluster permanently. */
  readonly leaving: boolean;
}

export interface BlobMembers {
  /** All members except this node. */
  readonly members: readonly BlobMember[];
  readonly selfLeaves: boolean;
  /** The members that do not vote, which may include this node. */
  readonly learners?: readonly NodeId[];
}

export interface HoldersOptions {
  readonly self: NodeId;
  /** The id of this node's store: see `BlobMember.store`. */
  readonly store: string;
  /** The number of members that should have each blob. */
  readonly copies: number;
  /** A member that is disconnected for this long no longer counts as a holder until it returns. */
  readonly goneAfterMs: number;
}

/** The members that hold blobs, as far as this node knows. Each node has its own view; the views converge. */
export class Holders {
  readonly #clock: () => number;
  readonly #options: HoldersOptions;
  #known: BlobMembers = { members: [], selfLeaves: false };
  #handsOverUntil = Number.NEGATIVE_INFINITY;
  #resultCopies = 0;
  readonly #awaySince = new Map<NodeId, number>();
  readonly #reports = new Map<NodeId, HolderReport>();

  /** @param clock a monotonic clock in milliseconds */
  constructor(clock: () => number, options: HoldersOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  /** Replaces the known members. Returns `copiesLost` if a member or its disk is gone. */
  update(known: BlobMembers): 'copiesLost' | 'copiesKept' {
    const stores = new Map(known.members.map(({ id, store }) => [id, store]));
    const isLost = this.members.some(
      ({ id, store }) => !stores.has(id) || (store !== null && stores.get(id) !== store),
    );
    const before = this.view();
    this.#known = known;
    const away = new Set(known.members.filter(({ connected }) => !connected).map(({ id }) => id));
    for (const id of this.#awaySince.keys()) if (!away.has(id)) this.#awaySince.delete(id);
    for (const id of away) if (!this.#awaySince.has(id)) this.#awaySince.set(id, this.#clock());
    if (!this.hasView(before)) {
      for (const [id, { leaving }] of this.#reports) {
        if (stores.has(id)) this.#reports.set(id, { leaving, leastCopies: 1 });
        else this.#reports.delete(id);
      }
    }
    return isLost ? 'copiesLost' : 'copiesKept';
  }

  view(): MemberStoreIds {
    const { self, store: own } = this.#options;
    return Object.fromEntries([[self, own], ...this.members.map(({ id, store }) => [id, store] as const)]);
  }

  hasView(view: MemberStoreIds): boolean {
    return isDeepStrictEqual(view, this.view());
  }

  /**
   * Returns whether the view of another member has all members that this node knows, and no other store for any of
   * them.
   */
  agreesWith(view: MemberStoreIds): boolean {
    return Object.entries(this.view()).every(
      ([id, store]) => id in view && (store === null || view[id] === null || view[id] === store),
    );
  }

  /** Records a member's report. Its `leastCopies` holds until the view changes. */
  setReport(id: NodeId, report: HolderReport): void {
    this.#reports.set(id, report);
  }

  /** Makes this node count as leaving for this many milliseconds, even before the log says so. */
  leaveFor(ms: number): void {
    this.#handsOverUntil = this.#clock() + ms;
  }

  /**
   * Raises the number of copies of results. Call it only once all members write that many, because an earlier version
   * would leave outdated copies.
   */
  spreadResults(copies: number): void {
    this.#resultCopies = copies;
  }

  /** The number of members that should have each result of an action. */
  get resultCopies(): number {
    return Math.max(this.#resultCopies, this.#options.copies);
  }

  /** All members except this node. */
  get members(): readonly BlobMember[] {
    return this.#known.members;
  }

  get selfLeaves(): boolean {
    return this.#known.selfLeaves || this.#clock() < this.#handsOverUntil;
  }

  stays(id: NodeId): boolean {
    if (id === this.#options.self) return !this.selfLeaves;
    return this.members.some((member) => member.id === id && !this.#leaves(member));
  }

  /**
   * Returns the number of copies that a write needs. A majority of the voters is enough, so writes work whenever the
   * log does.
   */
  requiredCopies(): number {
    return this.#copiesWithout(0);
  }

  /**
   * Returns the number of copies that the members can rely on each other to make. It is what a write would need with
   * one voter fewer, because not all members learn at once that a voter is leaving.
   */
  promisedCopies(): number {
    return this.#copiesWithout(1);
  }

  #copiesWithout(leavers: number): number {
    const staying = this.#withSelf(this.members.filter((member) => !this.#leaves(member)));
    const voters = staying.filter((id) => this.#known.learners?.includes(id) !== true);
    return Math.min(this.#options.copies, Math.floor(Math.max(0, voters.length - leavers) / 2) + 1);
  }

  /** Returns whether these nodes include a majority of the voters. */
  isMajority(ids: readonly NodeId[]): boolean {
    const all = [this.#options.self, ...this.members.map(({ id }) => id)];
    const voters = all.filter((id) => this.#known.learners?.includes(id) !== true);
    return voters.filter((id) => ids.includes(id)).length > voters.length / 2;
  }

  /** Returns the members that copies are distributed over, including this node unless it is leaving. */
  all(): readonly NodeId[] {
    return this.#withSelf(this.members.filter((member) => this.#counts(member)));
  }

  /** Returns the holders that can accept a copy now. */
  accepting(): readonly NodeId[] {
    return this.#withSelf(this.members.filter((member) => isReachable(member) && !this.#leaves(member)));
  }

  /** Returns the other members that can be asked now. */
  reachable(): readonly NodeId[] {
    return this.members.filter(isReachable).map(({ id }) => id);
  }

  /** Returns the other members that have not reported an address, so that this node cannot fetch what they offer. */
  unlocated(): readonly NodeId[] {
    return this.members.filter(({ addresses }) => addresses === null).map(({ id }) => id);
  }

  /**
   * Returns whether all copies of an acknowledged blob could be on members other than this node and those that were
   * asked.
   */
  mayBeElsewhere(asked: readonly NodeId[]): boolean {
    const others = this.members.filter(({ id }) => !asked.includes(id));
    return others.some(({ id }) => others.length >= this.#leastCopiesAt(id));
  }

  /**
   * Returns the reachable members that must be polled: they have reported that they are leaving, or have not reported
   * the promised number of copies yet.
   */
  unsettled(): readonly NodeId[] {
    const promised = this.promisedCopies();
    return this.reachable().filter(
      (id) => this.#reports.get(id)?.leaving === true || this.#leastCopiesAt(id) < promised,
    );
  }

  /**
   * Returns a text that changes when blobs may have to move. It covers the holders, their stores and their connections.
   */
  fingerprint(): string {
    const counted = this.members.filter((member) => this.#counts(member));
    const others = counted.map(({ id, store, connected }) => `${id} ${store} ${connected}`);
    return [String(this.selfLeaves), ...others.toSorted()].join(',');
  }

  /** Returns the time until the result of `all` changes through a timeout alone, or infinity if it will not. */
  nextChangeMs(): number {
    const gone = [...this.#awaySince.values()].map((since) => since + this.#options.goneAfterMs);
    return Math.min(...[...gone, this.#handsOverUntil].map((at) => at - this.#clock()).filter((ms) => ms > 0));
  }

  #leastCopiesAt(id: NodeId): number {
    return Math.min(this.#reports.get(id)?.leastCopies ?? 1, this.promisedCopies());
  }

  #withSelf(others: readonly BlobMember[]): readonly NodeId[] {
    const ids = others.map(({ id }) => id);
    return this.selfLeaves ? ids : [this.#options.self, ...ids];
  }

  #leaves({ id, leaving }: BlobMember): boolean {
    return leaving || this.#reports.get(id)?.leaving === true;
  }

  #counts(member: BlobMember): boolean {
    const since = this.#awaySince.get(member.id);
    const isGone = since !== undefined && this.#clock() - since >= this.#options.goneAfterMs;
    return member.addresses !== null && !this.#leaves(member) && !isGone;
  }
}

function isReachable({ connected, addresses }: BlobMember): boolean {
  return connected && addresses !== null;
}
