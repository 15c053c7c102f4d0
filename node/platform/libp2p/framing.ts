/** A frame on a stream is preceded by its length as a big-endian u32. Empty frames are malformed. */
export const FRAME_HEADER_BYTES = 4;

export class BadFrame extends Error {
  override readonly name = 'BadFrame';
}

/** Extracts frames from a sequence of chunks. It must not be used again after it threw an error. */
export class PeerFrameDecoder {
  readonly #maxFrameBytes: number;
  readonly #onFrame: (frame: Uint8Array) => void;
  readonly #frames: 'own' | 'views';
  readonly #header = Buffer.alloc(FRAME_HEADER_BYTES);
  #headerBytes = 0;
  #frame: Uint8Array | null = null;
  #frameBytes = 0;

  /**
   * @param onFrame receives each frame in a buffer of its own. With `frames: 'views'`, a frame that lies within one
   * chunk is passed as a view of that chunk instead.
   */
  constructor(
    onFrame: (frame: Uint8Array) => void,
    options: { readonly maxFrameBytes: number; readonly frames?: 'own' | 'views' },
  ) {
    this.#frames = options.frames ?? 'own';
    this.#onFrame = onFrame;
    this.#maxFrameBytes = options.maxFrameBytes;
  }

  /** The number of buffered bytes of an incomplete frame. */
  get partialBytes(): number {
    return this.#headerBytes + this.#frameBytes;
  }

  /** @throws BadFrame */
  push(chunk: Uint8Array): void {
    let at = 0;
    while (at < chunk.length) {
      at += this.#frame === null ? this.#consumeHeader(chunk, at) : this.#consumeBody(this.#frame, chunk, at);
    }
  }

  #consumeHeader(chunk: Uint8Array, from: number): number {
    const taken = Math.min(FRAME_HEADER_BYTES - this.#headerBytes, chunk.length - from);
    this.#header.set(chunk.subarray(from, from + taken), this.#headerBytes);
    this.#headerBytes += taken;
    if (this.#headerBytes < FRAME_HEADER_BYTES) return taken;
    const length = this.#header.readUInt32BE(0);
    if (length === 0) throw new BadFrame('an empty frame');
    if (length > this.#maxFrameBytes) {
      throw new BadFrame(`a frame of ${length} bytes where ${this.#maxFrameBytes} are allowed`);
    }
    if (this.#frames === 'views' && from + taken + length <= chunk.length) {
      this.#headerBytes = 0;
      this.#onFrame(chunk.subarray(from + taken, from + taken + length));
      return taken + length;
    }
    // The frame does not use Node's buffer pool, because keeping it for long would keep a whole slab of the pool in
    // memory.
    this.#frame = Buffer.allocUnsafeSlow(length);
    this.#frameBytes = 0;
    return taken;
  }

  #consumeBody(frame: Uint8Array, chunk: Uint8Array, from: number): number {
    const taken = Math.min(frame.length - this.#frameBytes, chunk.length - from);
    frame.set(chunk.subarray(from, from + taken), this.#frameBytes);
    this.#frameBytes += taken;
    if (this.#frameBytes === frame.length) {
      this.#frame = null;
      this.#headerBytes = 0;
      this.#frameBytes = 0;
      this.#onFrame(frame);
    }
    return taken;
  }
}

/** Returns a copy of the bytes, preceded by their length. */
export function prefixLength(bytes: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(FRAME_HEADER_BYTES + bytes.length);
  frame.writeUInt32BE(bytes.length);
  frame.set(bytes, FRAME_HEADER_BYTES);
  return frame;
}
