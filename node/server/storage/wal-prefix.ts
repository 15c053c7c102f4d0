import { open, readFile, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';

/**
 * LevelDB recovers from a damaged write-ahead log by skipping damaged records, which can leave a later write without an
 * earlier one. If writes are not synced, a power failure can cause that. So before LevelDB opens such a database, the
 * log is truncated at the first record that is damaged, incomplete or does not follow its predecessor. The result is a
 * consistent older state.
 *
 * The format (LevelDB's doc/log_format.md): blocks of 32 KiB of records, each with a header of masked CRC-32C u32 ·
 * length u16 · type u8. Their content is a write batch: sequence u64 · count of operations u32 · operations.
 */
const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
const BATCH_HEADER_BYTES = 12;
const TYPES = { full: 1, first: 2, middle: 3, last: 4 } as const;
const LOG_NAME = /^[0-9]{6,}\.log$/;

export async function trimToPrefix(folder: string): Promise<void> {
  let expected: bigint | null = null;
  let state: 'whole' | 'cut' = 'whole';
  for (const name of await logNames(folder)) {
    const path = join(folder, name);
    if (state === 'cut') {
      await rm(path);
      continue;
    }
    const bytes = await readFile(path);
    const prefix = goodPrefix(bytes, expected);
    if (prefix.bytes < bytes.length) {
      await truncate(path, prefix.bytes);
      state = 'cut';
    }
    // An empty older log may have lost all its records, so the records of newer logs have no valid predecessor.
    if (prefix.next === null) state = 'cut';
    expected = prefix.next;
  }
}

/** The write-ahead logs of a database, oldest first. */
export async function logNames(folder: string): Promise<readonly string[]> {
  try {
    const names = (await readdir(folder)).filter((name) => LOG_NAME.test(name));
    return names.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return [];
    throw error;
  }
}

async function truncate(path: string, bytes: number): Promise<void> {
  const file = await open(path, 'r+');
  try {
    await file.truncate(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

interface Prefix {
  /** The size of the valid part of the file. */
  readonly bytes: number;
  /** The sequence that the next batch must have, or null if there was no batch yet. */
  readonly next: bigint | null;
}

function goodPrefix(bytes: Buffer, expected: bigint | null): Prefix {
  let good: Prefix = { bytes: 0, next: expected };
  let at = 0;
  for (;;) {
    const record = readRecord(bytes, at);
    if (record === null) return good;
    const { sequence, count, end } = record;
    if (good.next !== null && sequence !== good.next) return good;
    good = { bytes: end, next: sequence + BigInt(count) };
    at = end;
  }
}

interface LogRecord {
  readonly sequence: bigint;
  readonly count: number;
  readonly end: number;
}

/** Returns the record at an offset, which may have several fragments, or null if it is incomplete or damaged. */
function readRecord(bytes: Buffer, from: number): LogRecord | null {
  let at = from;
  let head: Buffer = Buffer.alloc(0);
  for (let position: 'start' | 'inside' = 'start'; ; position = 'inside') {
    const fragment = readFragment(bytes, at);
    if (fragment === null) return null;
    const starts = fragment.type === TYPES.full || fragment.type === TYPES.first;
    if (starts !== (position === 'start')) return null;
    if (head.length < BATCH_HEADER_BYTES) {
      head = Buffer.concat([head, fragment.content.subarray(0, BATCH_HEADER_BYTES - head.length)]);
    }
    at = fragment.end;
    if (fragment.type === TYPES.full || fragment.type === TYPES.last) break;
  }
  if (head.length < BATCH_HEADER_BYTES) return null;
  return { sequence: head.readBigUInt64LE(0), count: head.readUInt32LE(8), end: at };
}

function readFragment(bytes: Buffer, from: number): { type: number; content: Buffer; end: number } | null {
  const left = BLOCK_BYTES - (from % BLOCK_BYTES);
  const at = left < HEADER_BYTES ? from + left : from;
  if (at + HEADER_BYTES > bytes.length) return null;
  const length = bytes.readUInt16LE(at + 4);
  const type = bytes.readUInt8(at + 6);
  const end = at + HEADER_BYTES + length;
  if (type < TYPES.full || type > TYPES.last || end > bytes.length) return null;
  if (maskedCrc32c(bytes.subarray(at + 6, end)) !== bytes.readUInt32LE(at)) return null;
  return { type, content: bytes.subarray(at + HEADER_BYTES, end), end };
}

const CASTAGNOLI = 0x82f63b78;
const CRC_TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ CASTAGNOLI : crc >>> 1;
  return crc;
});

function maskedCrc32c(bytes: Uint8Array): number {
  let crc = 0xffffffff;
  for (const byte of bytes) crc = (CRC_TABLE[(crc ^ byte) & 0xff] ?? 0) ^ (crc >>> 8);
  crc = ~crc >>> 0;
  // LevelDB's util/crc32c.h: a CRC of data that holds CRCs is masked.
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}
