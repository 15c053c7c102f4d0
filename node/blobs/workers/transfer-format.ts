import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { DIGEST_FUNCTIONS, type Digest, FILE_FUNCTIONS } from '../../../src/content/cas/digest.ts';
import type { ByteReader } from '../../platform/streams/byte-reader.ts';

// The format in which blobs travel between a worker and a member (docs/internals/formats.md#files-of-workers).

/** The maximum number of blobs in one request, and their maximum total size if there are several. */
export const WORKER_BATCH_LIMITS = { blobs: 1024, bytes: 1024 * 1024 } as const;
/** The limits of the answer for the root of a tree, if it includes blobs below the root. */
export const READ_AHEAD_LIMITS = { blobs: 128, bytes: 128 * 1024 } as const;
/**
 * The limits for locating the files of a tree in the bucket: the entries of the tree, and the size of the answer. The
 * member and then the worker each cache the answer for `keptMs`, which together is less than the lifetime of its signed
 * URLs.
 */
export const LOCATE_TREE_LIMITS = {
  entries: 100_000,
  bytes: 32 * 1024 * 1024,
  keptMs: 0.4 * LIMITS.bucketAddressMs,
} as const;
/** The length of the header that holds the size of a blob, a big-endian u64. */
export const SIZE_BYTES = 8;
const HASH_BYTES = 32;
const RECEIPT_DIGITS = 64;
/** The receipt for no blobs, which is the neutral element of `combineReceipts`. */
export const NO_RECEIPT = '0'.repeat(RECEIPT_DIGITS);

export function sizeHeader(size: number): Uint8Array<ArrayBuffer> {
  const header = Buffer.alloc(SIZE_BYTES);
  header.writeBigUInt64BE(BigInt(size));
  return header;
}

/** Returns a new buffer in which each blob is preceded by its size. */
export function withSizes(blobs: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const all = Buffer.allocUnsafeSlow(blobs.reduce((sum, { length }) => sum + SIZE_BYTES + length, 0));
  let at = 0;
  for (const bytes of blobs) {
    at = all.writeBigUInt64BE(BigInt(bytes.length), at);
    all.set(bytes, at);
    at += bytes.length;
  }
  return all;
}

export function digestHeader({ function: by, hash, size }: Digest): Uint8Array {
  return Buffer.concat([Buffer.of(DIGEST_FUNCTIONS[by].code), Buffer.from(hash, 'hex'), sizeHeader(size)]);
}

/**
 * Reads the next digest, or returns null at the end of the stream.
 * @throws Rejection `invalidRequest`
 */
export async function readDigestHeader(reader: ByteReader): Promise<Digest | null> {
  const code = await reader.readExactly(1);
  if (code === null) return null;
  const by = FILE_FUNCTIONS.find((name) => DIGEST_FUNCTIONS[name].code === code[0]);
  const rest = await reader.readExactly(HASH_BYTES + SIZE_BYTES);
  if (by === undefined || rest === null) throw new Rejection('invalidRequest', 'the digest of a blob is malformed');
  return { function: by, hash: rest.toString('hex', 0, HASH_BYTES), size: Number(rest.readBigUInt64BE(HASH_BYTES)) };
}

/** Returns the Rejection for a worker's files that exceed a member's space for blobs. */
export function tooLargeForNode(): Rejection {
  return new Rejection('tooLarge', 'they are larger than the space for the blobs of a member (--blob-space)');
}

/** Combines two receipts by XOR. The order does not matter, and a receipt that occurs twice cancels out. */
export function combineReceipts(one: string, other: string): string {
  return (BigInt(`0x${one}`) ^ BigInt(`0x${other}`)).toString(16).padStart(RECEIPT_DIGITS, '0');
}
