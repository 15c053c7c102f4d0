import { readdir } from 'node:fs/promises';
import { errorCode } from '../../../src/base/errors.ts';
import { maskedCrc } from './coding.ts';

/**
 * The format of write-ahead logs and manifests (LevelDB's doc/log_format.md): blocks of 32 KiB with fragments of
 * records, each with a header of checksum u32 · length u16 · type u8.
 */
const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
const TYPES = { unwritten: 0, full: 1, first: 2, middle: 3, last: 4 } as const;
const LOG_NAME = /^[0-9]{6,}\.log$/;

export interface LevelDbLogRecord {
  readonly content: Buffer;
  /** The offset in the file after the record. */
  readonly end: number;
}

export interface LogFile {
  /** The records before the first one that is incomplete or damaged. */
  readonly records: readonly LevelDbLogRecord[];
  /** What follows the records. It is `unfinished` if that is nothing, or only what a crash during a write leaves. */
  readonly rest: 'unfinished' | 'damaged';
}

interface Fragment extends LevelDbLogRecord {
  readonly type: number;
}

export function readLogFile(bytes: Buffer): LogFile {
  const records: LevelDbLogRecord[] = [];
  let parts: Buffer[] = [];
  for (let at = 0; ;) {
    const fragment = readFragment(bytes, at);
    if (typeof fragment === 'string') return { records, rest: fragment };
    const { type, content, end } = fragment;
    const isFirst = type === TYPES.full || type === TYPES.first;
    if (isFirst !== (parts.length === 0)) return { records, rest: 'damaged' };
    parts.push(content);
    at = end;
    if (type === TYPES.first || type === TYPES.middle) continue;
    records.push({ content: type === TYPES.full ? content : Buffer.concat(parts), end });
    parts = [];
  }
}

/**
 * Erases each block from its first damaged fragment on, so that LevelDB skips that part even though it verifies no
 * checksums.
 */
export function eraseDamagedFragments(bytes: Buffer): void {
  for (let start = 0; start < bytes.length; start += BLOCK_BYTES) {
    const block = bytes.subarray(start, start + BLOCK_BYTES);
    let end = 0;
    for (let next = readFragment(block, 0); typeof next !== 'string'; next = readFragment(block, end)) ({ end } = next);
    block.fill(0, end);
  }
}

function readFragment(bytes: Buffer, from: number): Fragment | LogFile['rest'] {
  const left = BLOCK_BYTES - (from % BLOCK_BYTES);
  const at = left < HEADER_BYTES ? from + left : from;
  if (at + HEADER_BYTES > bytes.length) return 'unfinished';
  const length = bytes.readUInt16LE(at + 4);
  const type = bytes.readUInt8(at + 6);
  const end = at + HEADER_BYTES + length;
  if ((at % BLOCK_BYTES) + HEADER_BYTES + length > BLOCK_BYTES) return 'damaged';
  if (end > bytes.length || (type === TYPES.unwritten && length === 0)) return 'unfinished';
  if (maskedCrc(bytes.subarray(at + 6, end)) !== bytes.readUInt32LE(at)) return 'damaged';
  return { type, content: bytes.subarray(at + HEADER_BYTES, end), end };
}

/** Returns the names of a database's write-ahead logs, oldest first. */
export async function logNames(folder: string): Promise<readonly string[]> {
  try {
    const names = (await readdir(folder)).filter((name) => LOG_NAME.test(name));
    return names.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return [];
    throw error;
  }
}
