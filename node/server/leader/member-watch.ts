import type { PeerProgress } from '../../../raft/raft.ts';
import type { NodeId } from '../../../src/base/ids.ts';

/** What the leader knows about the liveness of one other member. */
interface Watched {
  /** Whether it has responded within an election timeout. */
  readonly isAlive: boolean;
  readonly isCaughtUp: boolean;
  /** When it was last alive, or when this leader began to watch it. */
  readonly seenAt: number;
  /** Whether it has ever responded to this leader. */
  readonly seen: 'everSeen' | 'neverSeen';
}

/** Measures how long each member has been silent. A new leader starts from zero. */
export class MemberWatch {
  readonly #members = new Map<NodeId, Watched>();

  /** @param now milliseconds of a monotonic clock, as in the other methods */
  review(progress: readonly PeerProgress[], now: number): void {
    const known = new Set<NodeId>();
    for (const { peer, recentActive, caughtUp, matchIndex } of progress) {
      known.add(peer);
      const before = this.#members.get(peer);
      // At first the core considers a peer alive although it has not responded yet.
      const isSeen = recentActive && (before?.seen === 'everSeen' || matchIndex > 0);
      this.#members.set(peer, {
        isAlive: recentActive,
        isCaughtUp: caughtUp,
        seenAt: recentActive || before === undefined ? now : before.seenAt,
        seen: isSeen ? 'everSeen' : (before?.seen ?? 'neverSeen'),
      });
    }
    for (const peer of this.#members.keys()) if (!known.has(peer)) this.#members.delete(peer);
  }

  /** Restarts the measurement after this leader was suspended: it could not receive anything in that time. */
  restartAfterSuspension(now: number): void {
    for (const [peer, watched] of this.#members) this.#members.set(peer, { ...watched, seenAt: now });
  }

  clear(): void {
    this.#members.clear();
  }

  isAlive(node: NodeId): boolean {
    return this.#members.get(node)?.isAlive ?? false;
  }

  /** Alive, and not only assumed to be because this leader is new. */
  isResponding(node: NodeId): boolean {
    return this.isAlive(node) && this.#members.get(node)?.seen === 'everSeen';
  }

  isCaughtUp(node: NodeId): boolean {
    return this.#members.get(node)?.isCaughtUp ?? false;
  }

  silentMs(node: NodeId, now: number): number {
    const watched = this.#members.get(node);
    return watched === undefined || watched.isAlive ? 0 : now - watched.seenAt;
  }

  /** How long ago the member last responded, or null if it never responded to this leader. */
  heardMsAgo(node: NodeId, now: number): number | null {
    const watched = this.#members.get(node);
    return watched === undefined || watched.seen === 'neverSeen' ? null : now - watched.seenAt;
  }
}
