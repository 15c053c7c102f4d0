import type { Digest, DigestFunction } from '../../../../../src/content/cas/digest.ts';
import { blobHash, digester } from '../../../../blobs/bytes/blob-hash.ts';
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

/**
 * Concatenates existing blobs into a new one.
 * @param whole the expected digest, or null to compute it
 * @throws as `CasStore.put` when the chunks do not match the digest; Rejection `notFound` for a missing chunk
 */
export async function spliceBlob(
  store: CasStore,
  chunks: readonly Digest[],
  whole: Digest | null,
  { by, project }: { readonly by: DigestFunction; readonly project: string },
): Promise<Digest> {
  if (whole !== null && (await store.missing([whole])).length === 0) return whole;
  const digest = whole ?? (await digestOfChunks(store, chunks, by));
  await store.put(digest, bytesOf(store, chunks), project);
  return digest;
}

async function digestOfChunks(store: CasStore, chunks: readonly Digest[], by: DigestFunction): Promise<Digest> {
  const hasher = await blobHash(by);
  let size = 0;
  for await (const bytes of bytesOf(store, chunks)) {
    hasher.update(bytes);
    size += bytes.length;
  }
  return { function: by, hash: hasher.digest(), size };
}

async function* bytesOf(store: CasStore, chunks: readonly Digest[]): AsyncGenerator<Uint8Array, void> {
  for (const chunk of chunks) yield* await store.read(chunk);
}
