import { hash, randomBytes } from 'node:crypto';
import { Fault } from '../../../src/base/errors.ts';
import { type BlobName, type Digest, DIGEST_FUNCTIONS, type DigestFunction } from '../../../src/content/cas/digest.ts';

/** The maximum number of blobs in one pack. */
export const PACK_BLOBS = 16_384;
export const NONCE_BYTES = 16;
const SIZE_BYTES = 8;
export const ENTRY_BYTES_MAX = 1 + DIGEST_FUNCTIONS.sha512.hashBytes + SIZE_BYTES;

const FUNCTIONS = new Map<number, DigestFunction>(
  Object.entries(DIGEST_FUNCTIONS).map(([name, { code }]) => [code, name as DigestFunction]),
);

/**
 * Encodes the index of a pack: a nonce, and for each blob the code of its hash function u8 · hash · size u64 BE. The ID
 * is the SHA-256 of the index, and so covers the bytes of the blobs too. The nonce gives the same blobs a new ID when
 * they are sent again, so that a late deletion cannot hit them. A list of missing blobs has the same format, with sizes
 * of 0.
 */
export function encodeIndex(
  blobs: readonly Digest[],
  nonce: Buffer = randomBytes(NONCE_BYTES),
): { readonly id: string; readonly bytes: Uint8Array } {
  const buffer = Buffer.alloc(NONCE_BYTES + blobs.length * ENTRY_BYTES_MAX);
  let at = nonce.copy(buffer);
  for (const blob of blobs) {
    at = buffer.writeUInt8(DIGEST_FUNCTIONS[blob.function].code, at);
    at += buffer.write(blob.hash, at, 'hex');
    at = buffer.writeBigUInt64BE(BigInt(blob.size), at);
  }
  const bytes = buffer.subarray(0, at);
  return { id: hash('sha256', bytes), bytes };
}

/** @throws Fault `corrupt` */
export function decodeIndex(bytes: Uint8Array): readonly Digest[] {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const blobs: Digest[] = [];
  if (buffer.length < NONCE_BYTES) throw new Fault('corrupt', 'an index is malformed');
  for (let at = NONCE_BYTES; at < buffer.length;) {
    const by = FUNCTIONS.get(buffer.readUInt8(at));
    const end = by === undefined ? Infinity : at + 1 + DIGEST_FUNCTIONS[by].hashBytes;
    if (by === undefined || end + SIZE_BYTES > buffer.length) throw new Fault('corrupt', 'an index is malformed');
    blobs.push({ function: by, hash: buffer.toString('hex', at + 1, end), size: Number(buffer.readBigUInt64BE(end)) });
    at = end + SIZE_BYTES;
  }
  return blobs;
}

/** Returns a blob's name as a binary string for use as a map key. It needs half the memory of the hexadecimal name. */
export function compactName({ function: by, hash: digits }: BlobName): string {
  return Buffer.from(`0${DIGEST_FUNCTIONS[by].code}${digits}`, 'hex').toString('latin1');
}
