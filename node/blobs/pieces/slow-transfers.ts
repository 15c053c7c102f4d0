import type { NodeId } from '../../../src/base/ids.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { Receiver, Transfer } from '../peers/short-messages.ts';

export type SlowTransferLimits = Pick<BlobLimits, 'pieceOverdue' | 'pieceOverdueMs' | 'piecesReceived'>;

interface Progress {
  /** When the member began to receive, and how many pieces it had then. */
  readonly beganAt: number;
  readonly had: number;
  /** For each piece under way, when it was reported first. */
  since: Map<number, number>;
}

/** Finds the pieces that a member has been receiving for much longer than it usually takes. */
export class SlowTransfers {
  readonly #limits: SlowTransferLimits;
  readonly #receivers = new Map<NodeId, Progress>();

  constructor(limits: SlowTransferLimits) {
    this.#limits = limits;
  }

  /** @param now milliseconds of a monotonic clock */
  find(to: NodeId, { have, underWay }: Receiver, now: number): readonly Transfer[] {
    const has = have.reduce((sum, one) => sum + one, 0);
    const known = this.#receivers.get(to);
    const isBeginning = known === undefined || (underWay.length === 0 && has <= known.had);
    const progress = isBeginning ? { beganAt: now, had: has, since: new Map<number, number>() } : known;
    progress.since = new Map(underWay.map(({ piece }) => [piece, progress.since.get(piece) ?? now]));
    this.#receivers.set(to, progress);
    const arrived = has - progress.had;
    if (arrived <= 0) return [];
    const { pieceOverdue, pieceOverdueMs, piecesReceived } = this.#limits;
    const usual = ((now - progress.beganAt) * piecesReceived) / arrived;
    const longest = Math.max(pieceOverdue * usual, pieceOverdueMs);
    return underWay.filter(({ piece }) => now - (progress.since.get(piece) ?? now) > longest);
  }

  /** The next sender gets more time, so that the piece arrives even when all members have become slow. */
  replaced(to: NodeId, piece: number, now: number): void {
    const since = this.#receivers.get(to)?.since;
    since?.set(piece, now + (now - (since.get(piece) ?? now)));
  }
}
