// The entries of the catalog and their changes, in LevelDB and in the bucket (docs/internals/formats.md#the-bucket).
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { Packr } from 'msgpackr';
import { z } from 'zod';
import { Fault } from '../../../src/base/errors.ts';
import { type BlobName, DIGEST_FUNCTIONS, type DigestFunction, isHash } from '../../../src/content/cas/digest.ts';

/**
 * Blobs up to this size share a pack. A larger one is an object of its own, with a checksum for each block of this
 * size.
 */
export const BLOCK_BYTES = 1024 * 1024;

/** Where the bytes of a blob are in the bucket. */
export interface ObjectLocation {
  readonly object: string;
  readonly offset: number;
  /** The concatenated checksums of the blocks, or null for a blob in a pack. */
  readonly checksums: Uint8Array | null;
}

/** How long a blob is kept and for whom, with the same meaning as in the index of a disk. */
export interface BlobKeeping {
  readonly lastUse: number;
  readonly account: string | null;
}

export interface CatalogedBlob extends ObjectLocation, BlobKeeping {
  readonly name: BlobName;
  readonly size: number;
  /** When the collector decided to delete the blob. Until the deletion, the blob can be read, and a use saves it. */
  readonly condemnedAt: number | null;
  /** Whether a member has found the object missing or damaged. Reads still try the object, but nothing relies on it. */
  readonly isDamaged: boolean;
}

export interface CatalogEntry extends CatalogedBlob {
  /** The position in the journal since which the catalog has had this blob. */
  readonly position: number;
}

/**
 * A change to the catalog. It is decided on a catalog that may be outdated by the time that the change is applied. A
 * change therefore names the values that it was based on, and has no effect if the entry differs.
 */
export type CatalogChange =
  | ({ readonly kind: 'add' } & CatalogedBlob)
  | ({ readonly kind: 'use'; readonly name: BlobName } & BlobKeeping)
  /** Ends the retention of a deleted job's output at the time `at`. It needs the feature `bucketReleases`. */
  | { readonly kind: 'release'; readonly name: BlobName; readonly lastUse: number; readonly at: number }
  | { readonly kind: 'condemn'; readonly name: BlobName; readonly lastUse: number }
  | { readonly kind: 'drop'; readonly name: BlobName; readonly condemnedAt: number }
  | { readonly kind: 'move'; readonly name: BlobName; readonly from: string; readonly to: ObjectLocation }
  | { readonly kind: 'check'; readonly name: BlobName; readonly object: string; readonly isDamaged: boolean };

const amount = z.int().nonnegative();
const nameSchema = z
  .object({ function: z.enum(Object.keys(DIGEST_FUNCTIONS) as DigestFunction[]), hash: z.string() })
  .refine((name) => isHash(name.function, name.hash));
const keepingShape = { name: nameSchema, lastUse: amount, account: z.string().nullable() };
const locationShape = { object: z.string(), offset: amount, checksums: z.instanceof(Uint8Array).nullable() };
const unverifiedChange = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('add'), size: amount, ...keepingShape, ...locationShape }),
  z.object({ kind: z.literal('use'), ...keepingShape }),
  z.object({ kind: z.literal('drop'), name: nameSchema }),
  z.object({ kind: z.literal('move'), name: nameSchema, to: z.object(locationShape) }),
  z.object({ kind: z.literal('check'), name: nameSchema, object: z.string(), isDamaged: z.boolean() }),
]);

const FORMAT = 1;
const CRC_BYTES = 4;
const SHA256_BYTES = 32;

/** The codec of objects in the bucket. Records name their fields once for each object, which halves its size. */
const objects = new Packr({ useRecords: true, copyBuffers: true });
const rows = new Packr({ useRecords: false, copyBuffers: true });

export function encodeChanges(changes: readonly CatalogChange[]): Uint8Array {
  const plain = changes.map((change) => ({
    ...change,
    name: { function: change.name.function, hash: change.name.hash },
  }));
  return new Uint8Array(objects.pack({ format: FORMAT, changes: plain }));
}

/**
 * Decodes the changes of a segment or of a part of a checkpoint.
 * @param bytes must already be verified against the hash in the replicated state
 * @throws Fault `corrupt`
 */
export function decodeChanges(bytes: Uint8Array): readonly CatalogChange[] {
  const { format, changes } = objects.unpack(bytes) as { format: number; changes: CatalogChange[] };
  if (format !== FORMAT) throw new Fault('corrupt', `the catalog in the bucket has the unknown format ${format}`);
  return changes;
}

/**
 * Decodes a segment or a part of a checkpoint whose hash is unknown. Returns only the well-formed changes that say
 * where a blob is, whether it is intact, or how long it is kept. A wrong location does no further harm, because each
 * read verifies its bytes.
 */
export function decodeUnverified(bytes: Uint8Array): readonly CatalogChange[] | null {
  try {
    return decodeChanges(bytes).filter((change) => unverifiedChange.safeParse(change).success);
  } catch {
    // The object is damaged, and the indexes have most of what it said.
    return null;
  }
}

/**
 * Encodes the index of an object: the changes that add its blobs, after their checksum. The state has no hash for it,
 * because it is read when the state's journal is lost.
 */
export function encodeIndex(blobs: readonly CatalogedBlob[]): Uint8Array {
  const changes = encodeChanges(blobs.map(additionOf));
  return Buffer.concat([hash('sha256', changes, 'buffer'), changes]);
}

/** Returns the blobs that an index lists, or null if it is damaged. */
export function decodeIndex(bytes: Uint8Array): readonly CatalogedBlob[] | null {
  const changes = bytes.subarray(SHA256_BYTES);
  if (!hash('sha256', changes, 'buffer').equals(bytes.subarray(0, SHA256_BYTES))) return null;
  return decodeChanges(changes).filter((change) => change.kind === 'add');
}

/** Returns the change that adds a blob as intact and not condemned. */
export function additionOf(blob: Omit<CatalogedBlob, 'condemnedAt' | 'isDamaged'>): CatalogChange & CatalogedBlob {
  const { name, size, lastUse, account, object, offset, checksums } = blob;
  return { kind: 'add', name, size, lastUse, account, object, offset, checksums, condemnedAt: null, isDamaged: false };
}

/** Returns the size that an object must have at least to hold the blob. */
export function endOf({ offset, size }: Pick<CatalogedBlob, 'offset' | 'size'>): number {
  return offset + size;
}

/**
 * Encodes a row with a checksum of its key and value, because a damaged row could make the collector delete an object
 * that is in use.
 */
export function encodeRow(key: Uint8Array, fields: readonly unknown[]): Uint8Array {
  const packed = rows.pack(fields);
  const row = Buffer.allocUnsafe(CRC_BYTES + packed.length);
  row.writeUInt32BE(crc32(packed, crc32(key)));
  row.set(packed, CRC_BYTES);
  return row;
}

/** Returns the stored checksum of a row that is known to be intact. */
export function checksumOfRow(row: Uint8Array): number {
  return Buffer.from(row.buffer, row.byteOffset, CRC_BYTES).readUInt32BE();
}

/** @throws Fault `corrupt` */
export function decodeRow(key: Uint8Array, value: Uint8Array): unknown {
  const row = Buffer.from(value.buffer, value.byteOffset, value.length);
  const packed = row.subarray(CRC_BYTES);
  if (row.length < CRC_BYTES || row.readUInt32BE() !== crc32(packed, crc32(key)))
    throw new Fault('corrupt', "this member's copy of the catalog of the bucket is damaged");
  return rows.unpack(packed);
}

type EntryRow = [
  size: number,
  lastUse: number,
  account: string | null,
  object: string,
  offset: number,
  checksums: Uint8Array | null,
  condemnedAt: number | null,
  isDamaged: boolean,
  position: number,
];

export function encodeEntry(key: Uint8Array, entry: CatalogEntry): Uint8Array {
  const { size, lastUse, account, object, offset, checksums, condemnedAt, isDamaged, position } = entry;
  const row: EntryRow = [size, lastUse, account, object, offset, checksums, condemnedAt, isDamaged, position];
  return encodeRow(key, row);
}

/** @throws Fault `corrupt` */
export function decodeEntry(blob: BlobName, key: Uint8Array, value: Uint8Array): CatalogEntry {
  const row = decodeRow(key, value) as EntryRow;
  const [size, lastUse, account, object, offset, checksums, condemnedAt, isDamaged, position] = row;
  const name = { function: blob.function, hash: blob.hash };
  return { name, size, lastUse, account, object, offset, checksums, condemnedAt, isDamaged, position };
}
