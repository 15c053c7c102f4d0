/**
 * The two ends of a stream of bytes that outlives its connections. On each new connection, the sender repeats
 * everything that is not acknowledged, and the receiver drops what it already has.
 */

/** The limit on unacknowledged pieces, which is needed because a small piece takes much more memory than its bytes. */
const PIECES_MAX = 1024;

export class ReplaySender<Piece extends { readonly data: Uint8Array }> {
  readonly #windowBytes: number;
  readonly #pieces: Piece[] = [];
  #sent = 0;
  #acknowledged = 0;

  constructor(windowBytes: number) {
    this.#windowBytes = windowBytes;
  }

  /** The number of bytes that the receiver has acknowledged since the start of the stream. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  get unacknowledged(): readonly Piece[] {
    return this.#pieces;
  }

  get isFull(): boolean {
    return this.#sent - this.#acknowledged >= this.#windowBytes || this.#pieces.length >= PIECES_MAX;
  }

  /** Records a piece as sent. The data is copied, because it may change or be part of a large buffer. */
  add(piece: Piece): void {
    this.#pieces.push({ ...piece, data: new Uint8Array(piece.data) });
    this.#sent += piece.data.length;
  }

  /** Drops this many bytes from the unacknowledged ones. Any excess over the bytes that were sent is ignored. */
  acknowledge(bytes: number): void {
    for (let left = bytes; left > 0;) {
      const piece = this.#pieces.shift();
      if (piece === undefined) return;
      if (piece.data.length > left) this.#pieces.unshift({ ...piece, data: piece.data.subarray(left) });
      this.#acknowledged += Math.min(left, piece.data.length);
      left -= piece.data.length;
    }
  }
}

export class ReplayReceiver {
  #received = 0;
  #position = 0;

  /**
   * Prepares for a new connection.
   * @param position the offset in the stream of the bytes that arrive next
   */
  rewind(position: number): void {
    this.#position = position;
  }

  /** Returns the part of the data that has not arrived before. */
  accept(data: Uint8Array): Uint8Array {
    const fresh = data.subarray(this.#received - this.#position);
    this.#position += data.length;
    this.#received += fresh.length;
    return fresh;
  }
}
