import { Fault } from '../../../src/base/errors.ts';
import { type BlobName, DIGEST_FUNCTIONS, type DigestFunction } from '../../../src/content/cas/digest.ts';

/**
 * The first byte of each kind of key in the index (docs/internals/formats.md#blobs-on-disk). Numbers follow it in big
 * endian, so that keys sort by number. A name is the code of its digest function followed by the bytes of its hash. The
 * letters `p` and `o` were used by earlier versions.
 */
export const INDEX_KEY_PREFIXES = { blob: 0x62, bytes: 0x64, use: 0x75, note: 0x6e, pack: 0x6b } as const;

const USE_BYTES = 8;
export const PACK_ID_BYTES = 6;

/** Writes a name at the offset `at`, and returns the offset after it. */
export function writeName(target: Buffer, at: number, { function: digestFunction, hash }: BlobName): number {
  target[at] = DIGEST_FUNCTIONS[digestFunction].code;
  return at + 1 + target.write(hash, at + 1, 'hex');
}

/** Encodes a letter and a name, with `gap` bytes between them for the caller to fill. */
function encodeKey(letter: number, name: BlobName, gap = 0): Buffer {
  const key = Buffer.allocUnsafe(2 + gap + DIGEST_FUNCTIONS[name.function].hashBytes);
  key[0] = letter;
  writeName(key, 1 + gap, name);
  return key;
}

/** Writes a safe integer as a big-endian u64, without a BigInt. */
function writeU64(target: Buffer, at: number, value: number): void {
  target.writeUInt32BE(Math.floor(value / 2 ** 32), at);
  target.writeUInt32BE(value % 2 ** 32, at + 4);
}

function readU64(bytes: Buffer, at: number): number {
  return bytes.readUInt32BE(at) * 2 ** 32 + bytes.readUInt32BE(at + 4);
}

/** Decodes a name, or returns null if the digest function is unknown or there are too few bytes. */
export function readName(bytes: Uint8Array): BlobName | null {
  const found = FUNCTION_OF.get(bytes[0] ?? 0);
  if (found === undefined) return null;
  const { hashBytes } = DIGEST_FUNCTIONS[found];
  if (bytes.length < 1 + hashBytes) return null;
  const hash = Buffer.from(bytes.buffer, bytes.byteOffset + 1, hashBytes).toString('hex');
  return { function: found, hash };
}

const FUNCTION_OF: ReadonlyMap<number, DigestFunction> = new Map(
  Object.entries(DIGEST_FUNCTIONS).map(([name, { code }]) => [code, name as DigestFunction]),
);

export function blobKey(name: BlobName): Buffer {
  return encodeKey(INDEX_KEY_PREFIXES.blob, name);
}

/** Returns the key of an inline blob's bytes. They are stored apart from the rows, because the rows are scanned. */
export function bytesKey(name: BlobName): Buffer {
  return encodeKey(INDEX_KEY_PREFIXES.bytes, name);
}

/**
 * Returns the key prefix of all blobs whose hash starts with these digits.
 * @param digits an even number of hexadecimal digits
 */
export function hashPrefixKey(digestFunction: DigestFunction, digits: string): Buffer {
  return Buffer.concat([
    Buffer.of(INDEX_KEY_PREFIXES.blob, DIGEST_FUNCTIONS[digestFunction].code),
    Buffer.from(digits, 'hex'),
  ]);
}

/**
 * Returns the key that sorts a blob by its last use.
 * @param lastUse milliseconds since the epoch
 */
export function useKey(name: BlobName, lastUse: number): Buffer {
  const key = encodeKey(INDEX_KEY_PREFIXES.use, name, USE_BYTES);
  writeU64(key, 1, lastUse);
  return key;
}

/** Returns the prefix of the keys that `useKey` makes for this time. */
export function usesAt(lastUse: number): Buffer {
  const head = Buffer.allocUnsafe(1 + USE_BYTES);
  head.writeUInt8(INDEX_KEY_PREFIXES.use, 0);
  head.writeBigUInt64BE(BigInt(lastUse), 1);
  return head;
}

/** Returns the name and the time in a key made by `useKey`, or null if the key cannot be parsed. */
export function readUseKey(key: Uint8Array): { readonly name: BlobName; readonly lastUse: number } | null {
  const bytes = Buffer.from(key.buffer, key.byteOffset, key.byteLength);
  const name = bytes.length < 1 + USE_BYTES ? null : readName(bytes.subarray(1 + USE_BYTES));
  return name === null ? null : { name, lastUse: readU64(bytes, 1) };
}

export function packKey(pack: number): Buffer {
  const key = Buffer.alloc(1 + PACK_ID_BYTES, INDEX_KEY_PREFIXES.pack);
  key.writeUIntBE(pack, 1, PACK_ID_BYTES);
  return key;
}

/** Returns the key of a note: a named piece of metadata in the index, such as the id of the store. */
export function noteKey(name: string): Buffer {
  return Buffer.concat([Buffer.of(INDEX_KEY_PREFIXES.note), Buffer.from(name)]);
}

/** Returns the first key after all keys with this prefix. */
export function keyAfterPrefix(prefix: Uint8Array): Buffer {
  const end = Buffer.from(prefix);
  for (let at = end.length - 1; at >= 0; at -= 1) {
    const byte = end[at] ?? 0;
    if (byte < 0xff) {
      end[at] = byte + 1;
      return end.subarray(0, at + 1);
    }
  }
  return Buffer.from([0xff]);
}

/** The index entry of a blob on this node's disk. */
export interface BlobRow {
  readonly size: number;
  /**
   * The time of the last use, in milliseconds since the epoch. A blob with a retention has the end of that retention
   * here, which lies in the future. The lowest value is evicted first.
   */
  readonly lastUse: number;
  /** Whether the bytes are stored in the index instead of a file. */
  readonly inline: boolean;
  /** The pack and the offset of the bytes, if they are in a pack instead of a file of their own. */
  readonly packed?: { readonly pack: number; readonly at: number };
}

/** The first byte of a row says where the bytes of the blob are stored. */
const PLACES = { file: 1, inline: 2, pack: 3 } as const;
const ROW_BYTES = 1 + 8 + 8;
const PACKED_ROW_BYTES = ROW_BYTES + PACK_ID_BYTES + 4;

/** Returns whether the blob is in a file of its own. */
export function hasFile({ inline, packed }: BlobRow): boolean {
  return !inline && packed === undefined;
}

/** Encodes a row of the index. `readRow` decodes it. */
export function rowBytes({ size, lastUse, inline, packed }: BlobRow): Uint8Array {
  const bytes = Buffer.allocUnsafe(packed === undefined ? ROW_BYTES : PACKED_ROW_BYTES);
  bytes[0] = inline ? PLACES.inline : PLACES.file;
  writeU64(bytes, 1, size);
  writeU64(bytes, 9, lastUse);
  if (packed === undefined) return bytes;
  bytes[0] = PLACES.pack;
  bytes.writeUInt32BE(packed.at, bytes.writeUIntBE(packed.pack, ROW_BYTES, PACK_ID_BYTES));
  return bytes;
}

/** @throws Fault `corrupt` */
export function readRow(value: Uint8Array): BlobRow {
  const bytes = Buffer.isBuffer(value) ? value : Buffer.from(value);
  const place = bytes[0] ?? 0;
  const isPacked = place === PLACES.pack;
  if (place < PLACES.file || place > PLACES.pack || bytes.length !== (isPacked ? PACKED_ROW_BYTES : ROW_BYTES)) {
    throw new Fault('corrupt', 'a row of the blob index cannot be read');
  }
  const size = readU64(bytes, 1);
  const lastUse = readU64(bytes, 9);
  if (!isPacked) return { size, lastUse, inline: place === PLACES.inline };
  const packed = {
    pack: bytes.readUIntBE(ROW_BYTES, PACK_ID_BYTES),
    at: bytes.readUInt32BE(ROW_BYTES + PACK_ID_BYTES),
  };
  return { size, lastUse, inline: false, packed };
}

/** The number and total size of the blobs in the index, which are stored in the note `totals`. */
export interface IndexTotals {
  readonly blobs: number;
  readonly bytes: number;
}

export function encodeTotals({ blobs, bytes }: IndexTotals): Uint8Array {
  return Buffer.from(`${blobs} ${bytes}`);
}

export function decodeTotals(value: Uint8Array | undefined): IndexTotals {
  const [blobs = 0, bytes = 0] = value === undefined ? [] : Buffer.from(value).toString().split(' ').map(Number);
  return { blobs, bytes };
}
