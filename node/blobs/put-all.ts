import { Readable } from 'node:stream';
import type { BlobName, Digest } from '../../src/content/cas/digest.ts';
import { Rejection } from '../../src/base/errors.ts';
import { LIMITS } from '../../src/base/limits.ts';
import { BadFrame, FrameDecoder } from '../platform/libp2p/framing.ts';
import { digester } from './bytes/blob-hash.ts';

/** Concurrent puts of one request: they share syncs, on this node and on the members that get copies. */
const PUTS_AT_ONCE = 256;
/** Bytes of one request that are held in memory; more are read once some of them are stored. */
const HELD_BYTES = 4 * 1024 * 1024;

/**
 * Stores a sequence of small blobs, each preceded by its length as a big-endian u32.
 * @returns their names, in order
 * @throws Rejection `invalidRequest`, `tooLarge`; the errors of `put`. Some of the blobs may be stored then
 */
export async function putAll(
  source: AsyncIterable<Uint8Array>,
  put: (digest: Digest, bytes: Uint8Array) => Promise<unknown>,
): Promise<readonly BlobName[]> {
  const digestOf = await digester('sha256');
  const held = new HeldBytes();
  const keep = async (bytes: Uint8Array): Promise<BlobName> => {
    const digest = digestOf(bytes);
    await held.during(bytes.length, () => put(digest, bytes));
    return { function: digest.function, hash: digest.hash };
  };
  return await Readable.from(blobsIn(source, held)).map(keep, { concurrency: PUTS_AT_ONCE }).toArray();
}

/** Blocks the reader while too many bytes are not stored yet. */
class HeldBytes {
  #bytes = 0;
  #hasFailed = false;
  #wake: () => void = () => {};

  async add(bytes: number): Promise<void> {
    // After a failure nothing more is stored, so nothing would wake the waiter.
    while (this.#bytes >= HELD_BYTES && !this.#hasFailed) await new Promise<void>((wake) => (this.#wake = wake));
    this.#bytes += bytes;
  }

  async during(bytes: number, put: () => Promise<unknown>): Promise<void> {
    try {
      await put();
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    } finally {
      this.#bytes -= bytes;
      this.#wake();
    }
  }
}

async function* blobsIn(source: AsyncIterable<Uint8Array>, held: HeldBytes): AsyncGenerator<Uint8Array, void> {
  let count = 0;
  let decoded: Uint8Array[] = [];
  const decoder = new FrameDecoder((blob) => decoded.push(blob), { maxFrameBytes: LIMITS.batchedBlobBytes });
  for await (const chunk of source) {
    try {
      decoder.push(chunk);
    } catch (error) {
      throw error instanceof BadFrame
        ? new Rejection('invalidRequest', `the batch of blobs is malformed: ${error.message}`)
        : error;
    }
    count += decoded.length;
    if (count > LIMITS.blobNames) {
      const limit = { name: 'blobNames', value: LIMITS.blobNames };
      throw new Rejection('tooLarge', `a request may contain at most ${limit.value} blobs`, { limit });
    }
    for (const blob of decoded) {
      await held.add(blob.length);
      yield blob;
    }
    decoded = [];
  }
  if (decoder.partialBytes > 0)
    throw new Rejection('invalidRequest', 'the last blob is shorter than its declared length');
}
