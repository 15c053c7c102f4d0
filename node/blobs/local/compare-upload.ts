import type { BlobName } from '../../../src/content/cas/digest.ts';
import { Fault } from '../../../src/base/errors.ts';
import { ByteReader } from '../../platform/streams/byte-reader.ts';
import { type BlobRange, wrongHash } from '../bytes/blob-bytes.ts';
import { blobHash } from '../bytes/blob-hash.ts';

/** The bytes of a blob as they are on the disk, which may be damaged. */
export interface StoredBlobBytes {
  readonly size: number;
  /** @throws Fault `corrupt` when the file is missing or shorter than `size` */
  read(range: BlobRange): AsyncIterable<Uint8Array>;
}

/**
 * Reads an upload of a blob that is already stored, and compares the two.
 * @returns null when the stored bytes are intact, otherwise the upload from its start, so that it can be stored instead
 * @throws Rejection `hashMismatch`; the errors of the upload
 */
export async function compareUpload(
  name: BlobName,
  upload: AsyncIterable<Uint8Array>,
  stored: StoredBlobBytes,
): Promise<AsyncIterable<Uint8Array> | null> {
  const sent = new ByteReader(upload);
  const known = new ByteReader(stored.read({ start: 0, end: stored.size }));
  const hash = await blobHash(name.function);
  let at = 0;
  try {
    for (let chunk = await sent.read(); chunk !== null; chunk = await sent.read()) {
      if (!(await continuesWith(known, chunk))) return replayUpload(stored, at, chunk, sent);
      hash.update(chunk);
      at += chunk.length;
    }
  } finally {
    await known.close();
  }
  if (hash.digest() !== name.hash) throw wrongHash(name);
  return at === stored.size ? null : stored.read({ start: 0, end: at });
}

/**
 * Yields the whole upload again. Its first `equal` bytes are already consumed, so they are read from the stored blob.
 */
async function* replayUpload(
  stored: StoredBlobBytes,
  equal: number,
  chunk: Uint8Array,
  sent: ByteReader,
): AsyncGenerator<Uint8Array, void> {
  try {
    if (equal > 0) yield* stored.read({ start: 0, end: equal });
    yield chunk;
    yield* sent.rest();
  } finally {
    await sent.close();
  }
}

/** Returns whether the next stored bytes equal `bytes`. The result is false if they end early or cannot be read. */
async function continuesWith(stored: ByteReader, bytes: Buffer): Promise<boolean> {
  try {
    for (let at = 0; at < bytes.length;) {
      const part = await stored.read(bytes.length - at);
      if (part === null || !part.equals(bytes.subarray(at, at + part.length))) return false;
      at += part.length;
    }
    return true;
  } catch (error) {
    if (error instanceof Fault) return false;
    throw error;
  }
}
