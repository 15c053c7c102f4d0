import type { NodeId } from '../../../src/base/ids.ts';

/** A member as reported by the main thread. */
export interface BlobMember {
  readonly id: NodeId;
  /** The addresses of its bulk network; null when it has not reported any since this node started. */
  readonly addresses: readonly string[] | null;
  /** Changes when the blobs that it held may be gone. */
  readonly store: string | null;
  readonly connected: boolean;
  /** It was asked to leave the cluster permanently. */
  readonly leaving: boolean;
}

export interface HoldersOptions {
  readonly self: NodeId;
  /** A member that is disconnected for this long no longer counts as a holder until it returns. */
  readonly goneAfterMs: number;
}

/** The members that hold blobs, as far as this node knows. Each node has its own view; the views converge. */
export class Holders {
  readonly #options: HoldersOptions;
  #members: readonly BlobMember[] = [];
  #selfLeaves = false;
  readonly #awaySince = new Map<NodeId, number>();

  constructor(options: HoldersOptions) {
    this.#options = options;
  }

  /** @param members all members except this node @param now milliseconds of a monotonic clock */
  update(members: readonly BlobMember[], selfLeaves: boolean, now: number): void {
    this.#members = members;
    this.#selfLeaves = selfLeaves;
    const away = new Set(members.filter(({ connected }) => !connected).map(({ id }) => id));
    for (const id of this.#awaySince.keys()) if (!away.has(id)) this.#awaySince.delete(id);
    for (const id of away) if (!this.#awaySince.has(id)) this.#awaySince.set(id, now);
  }

  /** The members that copies are distributed over, including this node unless it is leaving. */
  all(now: number): readonly NodeId[] {
    const others = this.#members.filter((member) => this.#counts(member, now)).map(({ id }) => id);
    return this.#selfLeaves ? others : [this.#options.self, ...others];
  }

  /** Other members that can be asked now. */
  reachable(): readonly NodeId[] {
    return this.#members.filter(({ connected, addresses }) => connected && addresses !== null).map(({ id }) => id);
  }

  /** The number of other members that cannot be asked now and may have blobs. */
  unreachable(): number {
    return this.#members.length - this.reachable().length;
  }

  /** Changes when blobs may have to move: it covers the holders, their stores and their connections. */
  fingerprint(now: number): string {
    const counted = this.#members.filter((member) => this.#counts(member, now));
    const others = counted.map(({ id, store, connected }) => `${id} ${store} ${connected}`);
    return [String(this.#selfLeaves), ...others.toSorted()].join(',');
  }

  /** When the next disconnected member stops counting as a holder; null when there is none. */
  nextGoneAt(now: number): number | null {
    const times = [...this.#awaySince.values()].map((since) => since + this.#options.goneAfterMs);
    const coming = times.filter((at) => at > now);
    return coming.length === 0 ? null : Math.min(...coming);
  }

  #counts({ id, addresses, leaving }: BlobMember, now: number): boolean {
    const since = this.#awaySince.get(id);
    return addresses !== null && !leaving && (since === undefined || now - since < this.#options.goneAfterMs);
  }
}
