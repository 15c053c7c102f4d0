import { forEachAtOnce } from '../../src/async/for-each-at-once.ts';
import { Rejection } from '../../src/base/errors.ts';
import { LIMITS } from '../../src/base/limits.ts';
import { formatName } from '../../src/content/cas/digest.ts';
import { BadFrame, PeerFrameDecoder } from '../platform/libp2p/framing.ts';
import type { BufferedBlob } from './api/blob-store.ts';
import { digester } from './bytes/blob-hash.ts';
import { BLOB_LIMITS } from './bytes/limits.ts';

/** The number of batches of one request that are stored concurrently, and therefore held in memory. */
const BATCHES_AT_ONCE = 2;

/**
 * Stores a sequence of small blobs, each preceded by its length as a big-endian u32.
 * @returns their names in order, as `sha256:…`
 * @throws Rejection `invalidRequest`, `tooLarge`; the errors of `putMany`. Some of the blobs may be stored then
 */
export async function putAll(
  source: AsyncIterable<Uint8Array>,
  putMany: (blobs: readonly BufferedBlob[]) => Promise<unknown>,
): Promise<readonly string[]> {
  const digestOf = await digester('sha256');
  const names: string[] = [];
  await forEachAtOnce(batchesIn(source), BATCHES_AT_ONCE, async (batch) => {
    const blobs = batch.map((bytes): BufferedBlob => ({
      name: { function: 'sha256', hash: digestOf(bytes).hash },
      bytes,
    }));
    for (const { name } of blobs) names.push(formatName(name));
    await putMany(blobs);
  });
  return names;
}

async function* batchesIn(source: AsyncIterable<Uint8Array>): AsyncGenerator<readonly Uint8Array[], void> {
  const full: Uint8Array[][] = [];
  let batch: Uint8Array[] = [];
  let count = 0;
  let bytes = 0;
  const add = (blob: Uint8Array): void => {
    if ((count += 1) > LIMITS.blobNames) {
      const limit = { name: 'blobNames', value: LIMITS.blobNames };
      throw new Rejection('tooLarge', `a request may contain at most ${limit.value} blobs`, { limit });
    }
    batch.push(blob);
    if ((bytes += blob.length) < BLOB_LIMITS.batchBytes && batch.length < BLOB_LIMITS.batchBlobs) return;
    full.push(batch);
    batch = [];
    bytes = 0;
  };
  const decoder = new PeerFrameDecoder(add, { maxFrameBytes: LIMITS.batchedBlobBytes, frames: 'views' });
  for await (const chunk of source) {
    try {
      decoder.push(chunk);
    } catch (error) {
      throw error instanceof BadFrame
        ? new Rejection('invalidRequest', `the batch of blobs is malformed: ${error.message}`)
        : error;
    }
    yield* full.splice(0);
  }
  if (decoder.partialBytes > 0)
    throw new Rejection('invalidRequest', 'the last blob is shorter than its declared length');
  if (batch.length > 0) yield batch;
}
