import { hash } from 'node:crypto';

const KIB = 1024;

/**
 * Bytes of a chunk. Clients that split blobs themselves receive the average and derive a quarter and four times that.
 */
export const CHUNK = { min: 128 * KIB, average: 512 * KIB, max: 2048 * KIB } as const;

/**
 * The bits of the rolling hash that must be zero at the end of a chunk: more of them before the average length, fewer
 * after it. These are the masks of the reference implementation for this average and normalization level 2, as two
 * halves of 64 bits.
 */
const SHORT = { high: 0x0000d917, low: 0x67537000 } as const;
const LONG = { high: 0x0000d907, low: 0x03537000 } as const;

const GEAR = { high: new Uint32Array(256), low: new Uint32Array(256) } as const;
for (let byte = 0; byte < 256; byte += 1) {
  const digest = hash('md5', Buffer.alloc(64, byte), 'buffer');
  GEAR.high[byte] = digest.readUInt32BE(0);
  GEAR.low[byte] = digest.readUInt32BE(4);
}

/**
 * Splits a blob at positions that depend on its content, so that a changed blob shares most chunks with its previous
 * version. This is FastCDC of 2020 (Xia and others, "The Design of Fast Content-Defined Chunking for Data Deduplication
 * Based Storage Systems").
 */
export async function* chunksOf(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let held: Uint8Array[] = [];
  let length = 0;
  for await (const bytes of source) {
    held.push(bytes);
    length += bytes.length;
    if (length < 2 * CHUNK.max) continue;
    let rest: Uint8Array = Buffer.concat(held);
    while (rest.length >= CHUNK.max) {
      const cut = cutOf(rest);
      yield rest.subarray(0, cut);
      rest = rest.subarray(cut);
    }
    held = [rest];
    length = rest.length;
  }
  for (let rest: Uint8Array = Buffer.concat(held); rest.length > 0;) {
    const cut = cutOf(rest);
    yield rest.subarray(0, cut);
    rest = rest.subarray(cut);
  }
}

/** The length of the first chunk. The bytes must contain the rest of the blob or at least the maximum chunk length. */
function cutOf(bytes: Uint8Array): number {
  const end = Math.min(bytes.length, CHUNK.max);
  if (end <= CHUNK.min) return end;
  // The reference implementation advances two bytes at a time and ignores an odd last one.
  const center = Math.min(CHUNK.average, end) & ~1;
  const last = end & ~1;
  let high = 0;
  let low = 0;
  for (let at = CHUNK.min; at < last; at += 1) {
    const byte = bytes[at] ?? 0;
    const sum = ((low << 1) >>> 0) + (GEAR.low[byte] ?? 0);
    high = (((high << 1) | (low >>> 31)) + (GEAR.high[byte] ?? 0) + (sum > 0xffff_ffff ? 1 : 0)) | 0;
    low = sum | 0;
    const mask = at < center ? SHORT : LONG;
    if ((high & mask.high) === 0 && (low & mask.low) === 0) return at;
  }
  return end;
}
