import type { BlobName } from '../../../src/content/cas/digest.ts';
import { Fault } from '../../../src/base/errors.ts';
import { type ByteRange, wrongHash } from '../bytes/blob-bytes.ts';
import { blobHash } from '../bytes/blob-hash.ts';

/** The bytes of a blob as they are on the disk, which may be damaged. */
export interface StoredBytes {
  readonly size: number;
  /** @throws Fault `corrupt` when the file is missing or shorter than `size` */
  read(range: ByteRange): AsyncIterable<Uint8Array>;
}

/**
 * Reads an upload of a blob that is already stored, and compares the two.
 * @returns null when the stored bytes are intact, otherwise the upload from its start, so that it can be stored instead
 * @throws Rejection `hashMismatch`; the errors of the upload
 */
export async function compareUpload(
  name: BlobName,
  upload: AsyncIterable<Uint8Array>,
  stored: StoredBytes,
): Promise<AsyncIterable<Uint8Array> | null> {
  const sent = upload[Symbol.asyncIterator]();
  const known = new ByteReader(stored.read({ start: 0, end: stored.size }));
  const hash = await blobHash(name.function);
  let at = 0;
  try {
    for (let next = await sent.next(); next.done !== true; next = await sent.next()) {
      if (!(await known.matches(next.value))) return joined(stored, at, next.value, sent);
      hash.update(next.value);
      at += next.value.length;
    }
  } finally {
    await known.close();
  }
  if (hash.digest() !== name.hash) throw wrongHash(name);
  return at === stored.size ? null : stored.read({ start: 0, end: at });
}

/** The part of the upload that was equal to the stored bytes is read from these. */
async function* joined(
  stored: StoredBytes,
  equal: number,
  chunk: Uint8Array,
  rest: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  try {
    if (equal > 0) yield* stored.read({ start: 0, end: equal });
    yield chunk;
    for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value;
  } finally {
    await rest.return?.();
  }
}

/** Compares a sequence of chunks with a stream that is divided differently. */
class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #left: Uint8Array = new Uint8Array(0);

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#chunks = source[Symbol.asyncIterator]();
  }

  /** Whether the next bytes are these. */
  async matches(bytes: Uint8Array): Promise<boolean> {
    for (let at = 0; at < bytes.length;) {
      if (this.#left.length === 0 && !(await this.#readMore())) return false;
      const length = Math.min(this.#left.length, bytes.length - at);
      if (Buffer.compare(this.#left.subarray(0, length), bytes.subarray(at, at + length)) !== 0) return false;
      this.#left = this.#left.subarray(length);
      at += length;
    }
    return true;
  }

  async close(): Promise<void> {
    await this.#chunks.return?.();
  }

  /** False at the end, and when the stored bytes cannot be read. */
  async #readMore(): Promise<boolean> {
    const next = await this.#chunks.next().catch((error: unknown) => {
      if (error instanceof Fault) return null;
      throw error;
    });
    if (next === null || next.done === true) return false;
    this.#left = next.value;
    return true;
  }
}
