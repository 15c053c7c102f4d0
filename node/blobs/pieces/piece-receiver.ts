import type { Logger } from 'pino';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { Peers } from '../peers/peers.ts';
import type { Transfer } from '../peers/short-messages.ts';
import type { Assigners } from './assigners.ts';
import type { PartialBlob } from './partial-blob.ts';

export interface PieceReceiverDependencies {
  readonly peers: Pick<Peers, 'readPiece'>;
  readonly assigners: Pick<Assigners, 'ask'>;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

interface UnderWay {
  readonly from: NodeId;
  /** Aborted when another member sends the piece instead. */
  readonly replaced: AbortController;
}

/** Fetches the pieces of one blob, several at a time, from the members that are assigned to send them. */
export class PieceReceiver {
  readonly #parts: PieceReceiverDependencies;
  readonly #name: BlobName;
  readonly #blob: PartialBlob;
  readonly #signal: AbortSignal;
  readonly #limits: BlobLimits;
  readonly #underWay = new Map<number, UnderWay>();
  /** Members that failed to send a piece, and until when they are not asked again. */
  readonly #avoided = new Map<NodeId, number>();
  readonly #senders = new Set<NodeId>();
  #ended = Promise.withResolvers<void>();
  /** The disk of this node failed, so no other member can help. */
  #diskError: Error | null = null;
  #receivedAt: number;

  constructor(
    dependencies: PieceReceiverDependencies,
    name: BlobName,
    blob: PartialBlob,
    { signal, limits }: { readonly signal: AbortSignal; readonly limits: BlobLimits },
  ) {
    this.#parts = dependencies;
    this.#name = name;
    this.#blob = blob;
    this.#signal = signal;
    this.#limits = limits;
    this.#receivedAt = dependencies.clock();
  }

  /** The members that sent pieces. */
  get senders(): readonly NodeId[] {
    return [...this.#senders];
  }

  /**
   * Resolves when the blob has all its pieces. Nothing is written to it afterwards, even after an error.
   * @throws the reason of the signal; Fault `timedOut` when the transfer stalls, `diskFull`, `diskFailed`
   */
  async run(): Promise<void> {
    const { piecesReceived, pieceRetryMs, pieceReportMs } = this.#limits;
    const running = new Set<Promise<void>>();
    const stop = new AbortController();
    const signal = AbortSignal.any([this.#signal, stop.signal]);
    const wake = (): void => this.#ended.resolve();
    signal.addEventListener('abort', wake);
    try {
      while (!this.#blob.isComplete) {
        this.#expectProgress();
        const { promise: ended } = this.#ended;
        const wanted = piecesReceived - this.#underWay.size;
        const assigned = (await this.#ask(wanted)).filter((transfer) => this.#isUseful(transfer));
        for (const transfer of assigned) {
          const receiving = this.#receive(transfer, signal).finally(() => running.delete(receiving));
          running.add(receiving);
        }
        await withTimeout(ended, this.#underWay.size < piecesReceived ? pieceRetryMs : pieceReportMs);
      }
    } finally {
      stop.abort(new Fault('stopping', 'the blob is no longer fetched'));
      await Promise.allSettled(running);
      signal.removeEventListener('abort', wake);
      // The senders are free for others, who can use a complete copy, but not one that was given up.
      const have = new Uint8Array(this.#blob.have.length).fill(this.#blob.isComplete ? 1 : 0);
      void this.#ask(0, have).catch(() => {});
    }
  }

  #expectProgress(): void {
    this.#signal.throwIfAborted();
    if (this.#diskError !== null) throw this.#diskError;
    if (this.#parts.clock() - this.#receivedAt < this.#limits.pieceStallMs) return;
    throw new Fault('timedOut', `no member sends the missing pieces of the blob ${formatName(this.#name)}`);
  }

  #isUseful({ piece, from }: Transfer): boolean {
    return this.#blob.have[piece] === 0 && this.#underWay.get(piece)?.from !== from;
  }

  async #ask(wanted: number, have = this.#blob.have.slice()): Promise<readonly Transfer[]> {
    const { assigners, clock } = this.#parts;
    const now = clock();
    for (const [id, until] of this.#avoided) if (until <= now) this.#avoided.delete(id);
    const { assigned } = await assigners.ask({
      name: this.#name,
      pieceBytes: this.#blob.pieceBytes,
      have,
      underWay: [...this.#underWay].map(([piece, { from }]) => ({ piece, from })),
      avoid: [...this.#avoided.keys()],
      wanted,
    });
    return assigned;
  }

  async #receive({ piece, from }: Transfer, signal: AbortSignal): Promise<void> {
    const { peers, clock, logger } = this.#parts;
    this.#underWay.get(piece)?.replaced.abort(new Fault('stopping', 'another member sends the piece'));
    const transfer = { from, replaced: new AbortController() };
    this.#underWay.set(piece, transfer);
    const ended = AbortSignal.any([signal, transfer.replaced.signal]);
    try {
      const range = this.#blob.rangeOf(piece);
      let at = range.start;
      for await (const bytes of peers.readPiece(from, this.#name, range, ended)) {
        ended.throwIfAborted();
        this.#receivedAt = clock();
        if (at + bytes.length > range.end) throw new Fault('peerUnreachable', 'a member sent more than was requested');
        await this.#write(bytes, at);
        at += bytes.length;
      }
      if (at < range.end) throw new Fault('peerUnreachable', 'a member sent less than was requested');
      this.#senders.add(from);
      this.#blob.add(piece);
    } catch (error) {
      if (!transfer.replaced.signal.aborted) this.#avoided.set(from, clock() + this.#limits.avoidMs);
      logger.debug({ blob: formatName(this.#name), piece, from, err: error }, 'a piece of a blob did not arrive');
    } finally {
      if (this.#underWay.get(piece) === transfer) this.#underWay.delete(piece);
      this.#ended.resolve();
      this.#ended = Promise.withResolvers();
    }
  }

  async #write(bytes: Uint8Array, at: number): Promise<void> {
    try {
      await this.#blob.write(bytes, at);
    } catch (error) {
      this.#diskError = error instanceof Error ? error : new Error(String(error));
      throw error;
    }
  }
}
