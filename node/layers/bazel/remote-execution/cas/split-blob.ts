import type { Digest } from '../../../../../src/content/cas/digest.ts';
import { digester } from '../../../../blobs/bytes/blob-hash.ts';
import { singleChunk } from '../../../../platform/streams/single-chunk.ts';
import { chunksOf } from './fast-cdc.ts';
import type { CasStore } from './store.ts';

/**
 * Stores the chunks of a blob as separate blobs, so that a client downloads only those that it lacks.
 * @returns the chunks in order
 * @throws as `CasStore.read`, `CasStore.put`
 */
export async function splitBlob(store: CasStore, whole: Digest): Promise<readonly Digest[]> {
  const digestOf = await digester(whole.function);
  const chunks: Digest[] = [];
  for await (const bytes of chunksOf(await store.read(whole))) {
    const digest = digestOf(bytes);
    if (digest.hash !== whole.hash) await store.put(digest, singleChunk(bytes));
    chunks.push(digest);
  }
  return chunks;
}
