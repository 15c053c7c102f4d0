import { createHash } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { JudgeCopy } from '../../../node/blobs/local/eviction.ts';
import type { BufferedBlob } from '../../../node/blobs/api/blob-store.ts';
import { BLOB_LIMITS, type BlobLimits } from '../../../node/blobs/bytes/limits.ts';
import type { ClusterStore } from '../../../node/blobs/cluster/cluster-store.ts';
import type { LocalStore } from '../../../node/blobs/local/local-store.ts';
import { openLocalStore, type OpenStoreOptions } from '../../../node/blobs/local/open-local-store.ts';
import { LocalUploads } from '../../../node/blobs/local-uploads.ts';
import { blobName, type BlobName } from '../../../src/content/cas/digest.ts';

const GIB = 1024 ** 3;

export function nameOf(bytes: Uint8Array): BlobName {
  return blobName('sha256', createHash('sha256').update(bytes).digest('hex'));
}

export async function* chunksOf(bytes: Uint8Array, size = 1000): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

export async function bytesOf(stream: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of stream) chunks.push(chunk);
  return Buffer.concat(chunks);
}

/** Deterministic bytes that are different for each number. */
export function sample(number: number, size: number): Buffer {
  const seed = createHash('sha256').update(`sample ${number}`).digest();
  return Buffer.alloc(size, seed);
}

/** Different blobs of one size. @param first the number of the first sample */
export function bufferedBlobs(count: number, size: number, first = 0): BufferedBlob[] {
  const all = Array.from({ length: count }, (_, at) => sample(first + at, size));
  return all.map((bytes) => ({ name: nameOf(bytes), bytes }));
}

/** Opens a store that is closed at the end of the test. */
export async function openStore(folder: string, options: Partial<OpenStoreOptions> = {}): Promise<LocalStore> {
  const store = await openLocalStore(folder, { capacityBytes: GIB, ...options });
  onTestFinished(() => store.close().catch(() => {}));
  return store;
}

export async function put(store: LocalStore, bytes: Uint8Array, options: { readonly size?: number } = {}) {
  return await store.put(nameOf(bytes), chunksOf(bytes), { size: options.size ?? null, keepUntil: null });
}

export async function read(store: LocalStore, name: BlobName): Promise<Buffer> {
  return await bytesOf((await store.open(name, { start: 0, end: Number.MAX_SAFE_INTEGER })).stream);
}

/** The uploads of a node without other members. */
export function uploadsTo(local: LocalStore, limits: Partial<BlobLimits> = {}): LocalUploads {
  const replicate: ClusterStore['replicate'] = async (_, store) => ({ ...(await store()), copies: 1 });
  return new LocalUploads({ local, cluster: { replicate } }, { ...BLOB_LIMITS, ...limits });
}

/** The names of all files except those of the index. */
export async function filesIn(folder: string): Promise<readonly string[]> {
  const found = await readdir(folder, { recursive: true, withFileTypes: true });
  const index = join(folder, 'index');
  return found.filter((file) => file.isFile() && file.parentPath !== index).map((file) => file.name);
}

/** Lets `LocalStore.remove` remove a copy as it does a confirmed surplus copy. */
export const asSurplus: JudgeCopy = ({ isPinned }) =>
  isPinned ? { stays: true, reason: 'pinned' } : { stays: false, reason: 'heldByOthers' };
