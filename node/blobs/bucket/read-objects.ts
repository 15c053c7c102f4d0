// Reads that check what an object holds. They use no cache and record nothing, unlike those of `BucketReader`.
import { ByteReader } from '../../platform/streams/byte-reader.ts';
import { concat } from '../bytes/blob-bytes.ts';
import { areIntact } from '../bytes/blob-hash.ts';
import type { BucketObjects, ObjectSource } from './bucket-objects.ts';
import {
  BLOCK_BYTES,
  type CatalogChange,
  type CatalogedBlob,
  decodeIndex,
  decodeUnverified,
  endOf,
} from './catalog-format.ts';
import { CHECKSUM_BYTES, checksumOf } from './write-objects.ts';

type Objects = Pick<BucketObjects, 'get'>;

/** No index is larger: a pack has at most 4,096 blobs, and a large blob has 16 bytes of checksums for each MiB. */
const INDEX_BYTES_MAX = 16 * 1024 * 1024;

/** Returns whether an object has the last byte of a blob. */
export async function hasEnd(objects: Objects, blob: CatalogedBlob, source?: ObjectSource): Promise<boolean> {
  const end = endOf(blob);
  const stream = await objects.get('content', blob.object, { offset: Math.max(0, end - 1), length: 1 }, source);
  return stream !== null && (await concat(stream)).length === Math.min(1, end);
}

/** Returns whether an object has any byte. */
export async function hasBytes(objects: Objects, object: string): Promise<boolean> {
  const stream = await objects.get('content', object, { offset: 0, length: 1 });
  return stream !== null && (await concat(stream)).length === 1;
}

/** Returns whether the end of a blob is right: all of a blob in a pack, or the last block of a large one. */
export async function hasRightEnd(objects: Objects, blob: CatalogedBlob): Promise<boolean> {
  if (blob.checksums === null) return (await readPacked(objects, [blob])).length === 1;
  return await reachesEnd(objects, blob, Math.floor((blob.size - 1) / BLOCK_BYTES) * BLOCK_BYTES);
}

/** Reads all bytes of some blobs of one object, and returns those that are intact. */
export async function intactAmong<Blob extends CatalogedBlob>(
  objects: Objects,
  blobs: readonly Blob[],
  source?: ObjectSource,
): Promise<readonly Blob[]> {
  const [first] = blobs;
  if (first === undefined) return [];
  if (first.checksums !== null) return (await reachesEnd(objects, first, 0, source)) ? [first] : [];
  return (await readPacked(objects, blobs, source)).map(({ blob }) => blob);
}

/** Reads some blobs of one pack with one request, and leaves out those that are missing or wrong. */
export async function readPacked<Blob extends CatalogedBlob>(
  objects: Objects,
  blobs: readonly Blob[],
  source?: ObjectSource,
): Promise<readonly { readonly blob: Blob; readonly bytes: Uint8Array }[]> {
  const [first] = blobs;
  if (first === undefined) return [];
  const offset = Math.min(...blobs.map((blob) => blob.offset));
  const length = Math.max(...blobs.map(endOf)) - offset;
  const stream = await objects.get('content', first.object, { offset, length }, source);
  if (stream === null) return [];
  const all = await concat(stream);
  const read = blobs.map((blob) => ({
    blob,
    name: blob.name,
    bytes: all.subarray(blob.offset - offset, endOf(blob) - offset),
  }));
  const intact = await areIntact(read);
  return read.filter((_, at) => intact[at]);
}

/** Yields the verified blocks of a large blob from `start` up to the one with `end`, but stops at a missing or wrong one. */
export async function* intactBlocks(
  objects: Objects,
  { object, size, checksums }: CatalogedBlob,
  { start, end }: { readonly start: number; readonly end: number },
  source?: ObjectSource,
): AsyncGenerator<Uint8Array, void> {
  const until = Math.min(size, Math.ceil(end / BLOCK_BYTES) * BLOCK_BYTES);
  const stream = await objects.get('content', object, { offset: start, length: until - start }, source);
  if (stream === null) return;
  const reader = new ByteReader(stream);
  try {
    for (let offset = start; offset < until; offset += BLOCK_BYTES) {
      const block = await reader.readExactly(Math.min(BLOCK_BYTES, until - offset));
      const at = (offset / BLOCK_BYTES) * CHECKSUM_BYTES;
      const expected = checksums?.subarray(at, at + CHECKSUM_BYTES);
      if (block === null || expected === undefined || !checksumOf(block).equals(expected)) return;
      yield block;
    }
    // Reading the end of the answer lets the next request use the same connection.
    await reader.read();
  } finally {
    await reader.close();
  }
}

/** Returns the blobs that the index of an object lists, or null if the index is missing or damaged. */
export async function readIndex(objects: Objects, id: string): Promise<readonly CatalogedBlob[] | null> {
  const read = async (): Promise<readonly CatalogedBlob[] | null> => {
    const stream = await objects.get('index', id, { offset: 0, length: INDEX_BYTES_MAX });
    return stream === null ? null : decodeIndex(await concat(stream));
  };
  // A single wrong answer may be the fault of the connection.
  return (await read()) ?? (await read());
}

/** The parts of a checkpoint are large, so few are read at a time. */
export const JOURNAL_READS_AT_ONCE = 4;

/** Returns the changes of a segment or of a part of a checkpoint, or null if it is missing or damaged. */
export async function readChanges(objects: Objects, id: string): Promise<readonly CatalogChange[] | null> {
  const read = async (): Promise<readonly CatalogChange[] | null> => {
    const stream = await objects.get('catalog', id);
    return stream === null ? null : decodeUnverified(await concat(stream));
  };
  // A single wrong answer may be the fault of the connection.
  return (await read()) ?? (await read());
}

async function reachesEnd(
  objects: Objects,
  blob: CatalogedBlob,
  start: number,
  source?: ObjectSource,
): Promise<boolean> {
  let offset = start;
  for await (const { length } of intactBlocks(objects, blob, { start, end: blob.size }, source)) offset += length;
  return offset === blob.size;
}
