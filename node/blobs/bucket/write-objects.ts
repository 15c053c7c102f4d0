import { hash } from 'node:crypto';
import { Fault } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { CatalogObject } from '../../../src/space/bucket.ts';
import { ByteReader } from '../../platform/streams/byte-reader.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BucketObjects } from './bucket-objects.ts';
import {
  BLOCK_BYTES,
  type CatalogChange,
  type CatalogedBlob,
  encodeChanges,
  encodeIndex,
  type ObjectLocation,
} from './catalog-format.ts';

export const CHECKSUM_BYTES = 16;

/** Returns the checksum that the catalog stores for one block of a large blob. */
export function checksumOf(block: Uint8Array): Buffer {
  return hash('sha256', block, 'buffer').subarray(0, CHECKSUM_BYTES);
}

/**
 * Stores blobs of at most `BLOCK_BYTES` as one object, and returns each with its location. Their bytes must already be
 * verified.
 */
export async function writePack<Blob extends { readonly bytes: Uint8Array }>(
  objects: Pick<BucketObjects, 'put'>,
  round: Timestamp,
  blobs: readonly Blob[],
): Promise<readonly { readonly blob: Blob; readonly location: ObjectLocation }[]> {
  if (blobs.length === 0) return [];
  const object = await objects.put('content', round, Buffer.concat(blobs.map(({ bytes }) => bytes)));
  let end = 0;
  return blobs.map((blob) => {
    const offset = end;
    end += blob.bytes.length;
    return { blob, location: { object, offset, checksums: null } };
  });
}

/**
 * Stores a blob of more than `BLOCK_BYTES` as an object of its own.
 * @param content must fail at its end if it does not match the name of the blob
 */
export async function writeLarge(
  objects: Pick<BucketObjects, 'put'>,
  round: Timestamp,
  { size, content }: { readonly size: number; readonly content: AsyncIterable<Uint8Array> },
): Promise<ObjectLocation> {
  const checksums: Buffer[] = [];
  async function* blocks(): AsyncGenerator<Uint8Array, void> {
    const reader = new ByteReader(content);
    try {
      for (let offset = 0; offset < size; offset += BLOCK_BYTES) {
        const block = await reader.readExactly(Math.min(BLOCK_BYTES, size - offset));
        if (block === null) throw wrongSize(size);
        checksums.push(checksumOf(block));
        yield block;
      }
      // The content is verified only when its end is read.
      if ((await reader.read()) !== null) throw wrongSize(size);
    } finally {
      await reader.close();
    }
  }
  const object = await objects.put('content', round, blocks());
  return { object, offset: 0, checksums: Buffer.concat(checksums) };
}

function wrongSize(size: number): Fault {
  return new Fault('corrupt', `a blob does not have the ${size} bytes that were recorded for it`);
}

/** Stores the index of an object, from which the entries of its blobs can be rebuilt. */
export async function writeIndex(
  objects: Pick<BucketObjects, 'putIndex'>,
  blobs: readonly CatalogedBlob[],
): Promise<void> {
  const [first] = blobs;
  if (first !== undefined) await objects.putIndex(first.object, encodeIndex(blobs));
}

/** Stores changes as the parts of a checkpoint. */
export async function writeParts(
  objects: Pick<BucketObjects, 'put'>,
  round: Timestamp,
  pages: AsyncIterable<readonly CatalogChange[]>,
  { bucketCheckpointPartBlobs }: Pick<BlobLimits, 'bucketCheckpointPartBlobs'>,
): Promise<readonly CatalogObject[]> {
  const parts: CatalogObject[] = [];
  let changes: CatalogChange[] = [];
  for await (const page of pages) {
    for (const change of page) {
      if (changes.push(change) < bucketCheckpointPartBlobs) continue;
      parts.push((await writeChanges(objects, round, changes)).object);
      changes = [];
    }
  }
  if (changes.length > 0) parts.push((await writeChanges(objects, round, changes)).object);
  return parts;
}

/** Stores a segment of the journal or a part of a checkpoint. */
export async function writeChanges(
  objects: Pick<BucketObjects, 'put'>,
  round: Timestamp,
  changes: readonly CatalogChange[],
): Promise<{ readonly object: CatalogObject; readonly bytes: Uint8Array }> {
  const bytes = encodeChanges(changes);
  const id = await objects.put('catalog', round, bytes);
  return { object: { id, sha256: hash('sha256', bytes), bytes: bytes.length }, bytes };
}
