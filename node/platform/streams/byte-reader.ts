/**
 * Reads a stream of chunks in portions of other sizes. It holds at most one chunk, and copies bytes only when
 * `readExactly` spans several. Calls must not overlap. Every method passes on the errors of the stream.
 */
export class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #unread: Buffer = Buffer.alloc(0);

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#chunks = source[Symbol.asyncIterator]();
  }

  /** Returns between one and `maxBytes` bytes, or null at the end of the stream. */
  async read(maxBytes = Infinity): Promise<Buffer | null> {
    while (this.#unread.length === 0) {
      const next = await this.#chunks.next();
      if (next.done === true) return null;
      this.#unread = Buffer.from(next.value.buffer, next.value.byteOffset, next.value.byteLength);
    }
    const bytes = this.#unread.subarray(0, maxBytes);
    this.#unread = this.#unread.subarray(bytes.length);
    return bytes;
  }

  /** Returns `count` bytes, or null if the stream ends before that. The caller limits `count`. */
  async readExactly(count: number): Promise<Buffer | null> {
    const parts: Buffer[] = [];
    for (let missing = count; missing > 0;) {
      const part = await this.read(missing);
      if (part === null) return null;
      if (part.length === count) return part;
      parts.push(part);
      missing -= part.length;
    }
    return Buffer.concat(parts);
  }

  /** Yields all remaining bytes, and closes the stream when the iteration ends. */
  async *rest(): AsyncGenerator<Buffer, void> {
    try {
      for (let bytes = await this.read(); bytes !== null; bytes = await this.read()) yield bytes;
    } finally {
      await this.close();
    }
  }

  async close(): Promise<void> {
    await this.#chunks.return?.();
  }
}

/**
 * Reads a whole stream into memory.
 * @throws the result of `tooLarge` as soon as more than `maxBytes` have arrived, after closing the stream
 */
export async function readAtMost(
  source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  maxBytes: number,
  tooLarge: () => Error,
): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of source) {
    size += chunk.length;
    if (size > maxBytes) throw tooLarge();
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
