import { hash } from 'node:crypto';
import type { Digest, DigestFunction } from '../../../../../src/content/cas/digest.ts';
import { blobHash, digester } from '../../../../../node/blobs/bytes/index.ts';
import { singleChunk } from '../../../../../node/platform/streams/single-chunk.ts';
import type { CasStore } from './cas-store.ts';

const KIB = 1024;

/**
 * The sizes of a chunk in bytes. Clients that split blobs themselves receive the average, and derive the minimum as a
 * quarter of it and the maximum as four times it.
 */
export const CDC_CHUNK_BYTES = { min: 128 * KIB, average: 512 * KIB, max: 2048 * KIB } as const;

/**
 * The bits of the rolling hash that must be zero at the end of a chunk: more of them before the average length, fewer
 * after it. These are the masks of the reference implementation for this average and normalization level 2, as two
 * halves of 64 bits.
 */
const SHORT = { high: 0x0000d917, low: 0x67537000 } as const;
const LONG = { high: 0x0000d907, low: 0x03537000 } as const;

/** FastCDC's table with a random number of 64 bits for each byte value, as two halves. */
const GEAR = { high: new Uint32Array(256), low: new Uint32Array(256) } as const;
for (let byte = 0; byte < 256; byte += 1) {
  const digest = hash('md5', Buffer.alloc(64, byte), 'buffer');
  GEAR.high[byte] = digest.readUInt32BE(0);
  GEAR.low[byte] = digest.readUInt32BE(4);
}

/**
 * Stores the chunks of a blob as separate blobs, so that a client downloads only those that it lacks.
 * @returns the chunks in order
 * @throws as `CasStore.read`, `CasStore.put`
 */
export async function splitBlob(store: CasStore, whole: Digest, project: string): Promise<readonly Digest[]> {
  const digestOf = await digester(whole.function);
  const chunks: Digest[] = [];
  for await (const bytes of cutIntoChunks(await store.read(whole))) {
    const digest = digestOf(bytes);
    if (digest.hash !== whole.hash) await store.put(digest, singleChunk(bytes), project);
    chunks.push(digest);
  }
  return chunks;
}

/**
 * Concatenates existing blobs into a new one.
 * @param whole the expected digest, or null to compute it
 * @throws as `CasStore.upload` when the chunks do not match the digest; Rejection `notFound` for a missing chunk
 */
export async function spliceBlob(
  store: CasStore,
  chunks: readonly Digest[],
  whole: Digest | null,
  { by, project }: { readonly by: DigestFunction; readonly project: string },
): Promise<Digest> {
  if (whole !== null && (await store.missing([whole])).length === 0) return whole;
  const digest = whole ?? (await digestOfChunks(store, chunks, by));
  await store.upload(digest, readChunks(store, chunks), project);
  return digest;
}

async function digestOfChunks(store: CasStore, chunks: readonly Digest[], by: DigestFunction): Promise<Digest> {
  const hasher = await blobHash(by);
  let size = 0;
  for await (const bytes of readChunks(store, chunks)) {
    hasher.update(bytes);
    size += bytes.length;
  }
  return { function: by, hash: hasher.digest(), size };
}

async function* readChunks(store: CasStore, chunks: readonly Digest[]): AsyncGenerator<Uint8Array, void> {
  for (const chunk of chunks) yield* await store.read(chunk);
}

/**
 * Splits a blob at positions that depend on its content, so that a changed blob shares most chunks with its previous
 * version. This is FastCDC of 2020 (Xia and others, "The Design of Fast Content-Defined Chunking for Data Deduplication
 * Based Storage Systems").
 */
export async function* cutIntoChunks(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let buffered: Uint8Array[] = [];
  let length = 0;
  for await (const bytes of source) {
    buffered.push(bytes);
    length += bytes.length;
    if (length < 2 * CDC_CHUNK_BYTES.max) continue;
    let rest: Uint8Array = Buffer.concat(buffered);
    while (rest.length >= CDC_CHUNK_BYTES.max) {
      const cut = firstChunkLength(rest);
      yield rest.subarray(0, cut);
      rest = rest.subarray(cut);
    }
    buffered = [rest];
    length = rest.length;
  }
  for (let rest: Uint8Array = Buffer.concat(buffered); rest.length > 0;) {
    const cut = firstChunkLength(rest);
    yield rest.subarray(0, cut);
    rest = rest.subarray(cut);
  }
}

/**
 * Returns the length of the first chunk. The bytes must contain the rest of the blob, or at least `CDC_CHUNK_BYTES.max`
 * of it.
 */
function firstChunkLength(bytes: Uint8Array): number {
  const end = Math.min(bytes.length, CDC_CHUNK_BYTES.max);
  if (end <= CDC_CHUNK_BYTES.min) return end;
  // The reference implementation advances two bytes at a time and ignores an odd last one.
  const center = Math.min(CDC_CHUNK_BYTES.average, end) & ~1;
  const last = end & ~1;
  let high = 0;
  let low = 0;
  for (let at = CDC_CHUNK_BYTES.min; at < last; at += 1) {
    const byte = bytes[at] ?? 0;
    const sum = ((low << 1) >>> 0) + (GEAR.low[byte] ?? 0);
    high = (((high << 1) | (low >>> 31)) + (GEAR.high[byte] ?? 0) + (sum > 0xffff_ffff ? 1 : 0)) | 0;
    low = sum | 0;
    const mask = at < center ? SHORT : LONG;
    if ((high & mask.high) === 0 && (low & mask.low) === 0) return at;
  }
  return end;
}
