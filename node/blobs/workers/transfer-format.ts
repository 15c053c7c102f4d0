import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { DIGEST_FUNCTIONS, type Digest, FILE_FUNCTIONS } from '../../../src/content/cas/digest.ts';
import type { ByteReader } from '../../platform/streams/byte-reader.ts';

// The format in which blobs travel between a worker and a member (docs/internals/formats.md#files-of-workers).

/** The maximum number of blobs in one request, and their maximum total size if there are several. */
export const BATCH = { blobs: 1024, bytes: 1024 * 1024 } as const;
/** The limits of the answer for the root of a tree, if it includes blobs below the root. */
export const READ_AHEAD = { blobs: 128, bytes: 128 * 1024 } as const;
/**
 * The maximum number of entries of a tree whose files are located in the bucket, and the maximum size of that answer.
 * The member keeps the answer for `keptMs` and the worker for as long again, which together is less than the lifetime
 * of its addresses.
 */
export const LOCATED = { entries: 100_000, bytes: 32 * 1024 * 1024, keptMs: 0.4 * LIMITS.bucketAddressMs } as const;
export const SIZE_BYTES = 8;
const HASH_BYTES = 32;
const RECEIPT_DIGITS = 64;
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

export function tooLargeForNode(): Rejection {
  return new Rejection('tooLarge', 'they are larger than the space for the blobs of a member (--blob-space)');
}

/** Combines two receipts by XOR. The order does not matter, and a receipt that occurs twice cancels out. */
export function combineReceipts(one: string, other: string): string {
  return (BigInt(`0x${one}`) ^ BigInt(`0x${other}`)).toString(16).padStart(RECEIPT_DIGITS, '0');
}
