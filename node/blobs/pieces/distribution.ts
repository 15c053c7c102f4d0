import type { NodeId } from '../../../src/base/ids.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { Receiver, Transfer } from '../peers/short-messages.ts';
import { type SlowTransferLimits, SlowTransfers } from './slow-transfers.ts';

interface Member extends Receiver {
  /** Null for a member that has a complete copy, and therefore reports nothing. */
  readonly reportedAt: number | null;
}

type DistributionLimits = Pick<BlobLimits, 'piecesAhead' | 'piecesSent' | 'receiverGoneMs'> & SlowTransferLimits;

/**
 * Decides which member sends which piece of one blob to whom: every piece comes from the member that is least busy and
 * has sent least, and receivers start with different pieces, so that they soon have something for each other.
 */
export class Distribution {
  readonly #pieces: number;
  readonly #limits: DistributionLimits;
  readonly #members = new Map<NodeId, Member>();
  /** The number of pieces that each member was assigned to send so far. */
  readonly #assigned = new Map<NodeId, number>();
  readonly #slow: SlowTransfers;

  constructor(pieces: number, limits: DistributionLimits) {
    this.#pieces = pieces;
    this.#limits = limits;
    this.#slow = new SlowTransfers(limits);
  }

  /** A member was asked whether it has a complete copy. */
  setCopy(id: NodeId, copy: 'complete' | 'none'): void {
    const isComplete = this.#members.get(id)?.reportedAt === null;
    if (copy === 'complete') {
      this.#members.set(id, { have: new Uint8Array(this.#pieces).fill(1), underWay: [], avoid: [], reportedAt: null });
    } else if (isComplete) this.#members.delete(id);
  }

  /**
   * The report replaces all earlier ones of this member, so lost and repeated requests do no harm.
   * @param wanted the number of further pieces that the member can receive now
   * @param reachable the members that may send
   * @param now milliseconds of a monotonic clock
   * @returns fewer than `wanted` while no member can send more; besides, pieces that are under way from a slow member, which
   * the new sender replaces
   */
  assign(
    to: NodeId,
    report: Receiver,
    {
      wanted,
      reachable,
      now,
    }: { readonly wanted: number; readonly reachable: ReadonlySet<NodeId>; readonly now: number },
  ): readonly Transfer[] {
    const { piecesAhead, piecesSent, receiverGoneMs } = this.#limits;
    for (const [id, { reportedAt }] of this.#members) {
      if (reportedAt !== null && now - reportedAt > receiverGoneMs) this.#members.delete(id);
    }
    this.#members.set(to, { ...report, reportedAt: now });
    const sending = this.#sending();
    const copies = this.#copies();
    const lacking = report.have.map((has) => 1 - has);
    for (const { piece } of report.underWay) lacking[piece] = 0;
    const sources = [...this.#members.keys()].filter(
      (id) => id !== to && reachable.has(id) && !report.avoid.includes(id),
    );
    const load = (id: NodeId): number => sending.get(id) ?? 0;
    // A member that has sent a copy more than another one counts as if it was sending as much as it may. Otherwise a fast
    // one, such as a holder that only sends, would send most of the pieces.
    const cost = (id: NodeId): number => load(id) / piecesSent + (this.#assigned.get(id) ?? 0) / this.#pieces;
    // Readers get the bytes in their order, so a piece from here on is sent only by members that have no earlier one.
    const later = report.have.indexOf(0) + piecesAhead;
    const assigned: Transfer[] = [];
    const assignOne = (useful: Uint8Array, except: NodeId | null): boolean => {
      const free = sources.filter((id) => id !== except && load(id) < piecesSent);
      free.sort((a, b) => cost(a) - cost(b));
      const transfer = this.#firstUseful(free, useful, copies, later);
      if (transfer === null) return false;
      const { piece, from } = transfer;
      assigned.push(transfer);
      lacking[piece] = 0;
      copies[piece] = (copies[piece] ?? 0) + 1;
      sending.set(from, load(from) + 1);
      this.#assigned.set(from, (this.#assigned.get(from) ?? 0) + 1);
      return true;
    };
    const replaced = new Set<number>();
    for (const { piece, from } of this.#slow.find(to, report, now)) {
      if (!assignOne(new Uint8Array(this.#pieces).fill(1, piece, piece + 1), from)) continue;
      this.#slow.replaced(to, piece, now);
      replaced.add(piece);
    }
    while (assigned.length < wanted + replaced.size && assignOne(lacking, null));
    const isComplete = report.have.every((has) => has === 1);
    const underWay = [...report.underWay.filter(({ piece }) => !replaced.has(piece)), ...assigned];
    this.#members.set(to, { ...report, underWay, reportedAt: isComplete ? null : now });
    return assigned;
  }

  /** The number of other members that want the blob and do not have it yet. */
  otherReceivers(id: NodeId): number {
    return this.#members.entries().reduce((count, [other, { reportedAt }]) => {
      return other === id || reportedAt === null ? count : count + 1;
    }, 0);
  }

  /**
   * The rarest piece of the first member that has one that is lacking; of equally rare ones the first.
   * @param later where the pieces begin that can wait for all others
   */
  #firstUseful(from: readonly NodeId[], lacking: Uint8Array, copies: Uint32Array, later: number): Transfer | null {
    for (const id of from) {
      const have = this.#members.get(id)?.have ?? new Uint8Array(0);
      let rarest: number | null = null;
      for (let piece = 0; piece < this.#pieces; piece += 1) {
        if (piece >= later && rarest !== null && rarest < later) break;
        if (lacking[piece] !== 1 || have[piece] !== 1) continue;
        if (rarest === null || (copies[piece] ?? 0) < (copies[rarest] ?? 0)) rarest = piece;
      }
      if (rarest !== null) return { piece: rarest, from: id };
    }
    return null;
  }

  /** The number of pieces that each member is sending now. */
  #sending(): Map<NodeId, number> {
    const sending = new Map<NodeId, number>();
    for (const { underWay } of this.#members.values()) {
      for (const { from } of underWay) sending.set(from, (sending.get(from) ?? 0) + 1);
    }
    return sending;
  }

  /** For each piece, the number of members that have or receive it. */
  #copies(): Uint32Array {
    const copies = new Uint32Array(this.#pieces);
    const add = (piece: number, count: number): void => void (copies[piece] = (copies[piece] ?? 0) + count);
    for (const { have, underWay } of this.#members.values()) {
      for (const [piece, count] of have.entries()) add(piece, count);
      for (const { piece } of underWay) add(piece, 1);
    }
    return copies;
  }
}
