import { crc32 } from 'node:zlib';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { Index } from '../../../raft/index.ts';
import { ByteReader } from '../../platform/streams/byte-reader.ts';
import type { DatabaseRow } from './state-database.ts';

/**
 * A snapshot's bytes, cut into chunks anywhere. All numbers little endian.
 * Header: "QRSN" · version u8 · applied index f64. Then frames: length u32 · rows, each key length u32 · value length
 * u32 · key · value. At the end: length 0 · count of rows f64 · CRC-32 u32 of everything before it.
 */
const MAGIC = 'QRSN';
const DUMP_VERSION = 1;
const HEADER_BYTES = 13;
const TRAILER_BYTES = 12;
const ROW_HEADER_BYTES = 8;
const FRAME_BYTES = 256 * 1024;
/** The largest frame that is accepted. One row can be larger than a normal frame. */
const FRAME_BYTES_MAX = 64 * 1024 * 1024;

export async function* encodeDump(applied: Index, rows: AsyncIterable<DatabaseRow>): AsyncGenerator<Uint8Array> {
  const header = Buffer.alloc(HEADER_BYTES);
  header.write(MAGIC, 'latin1');
  header.writeUInt8(DUMP_VERSION, 4);
  header.writeDoubleLE(applied, 5);
  let crc = crc32(header);
  yield header;
  let count = 0;
  for await (const frame of frames(rows)) {
    crc = crc32(frame.bytes, crc);
    count += frame.rows;
    yield frame.bytes;
  }
  const end = Buffer.alloc(4 + TRAILER_BYTES);
  end.writeDoubleLE(count, 4);
  end.writeUInt32LE(crc32(end.subarray(0, 12), crc), 12);
  yield end;
}

async function* frames(rows: AsyncIterable<DatabaseRow>): AsyncGenerator<{ bytes: Uint8Array; rows: number }> {
  let parts: Uint8Array[] = [];
  let bytes = 0;
  let count = 0;
  const cut = () => {
    const length = Buffer.alloc(4);
    length.writeUInt32LE(bytes);
    const frame = { bytes: Buffer.concat([length, ...parts], 4 + bytes), rows: count };
    parts = [];
    bytes = 0;
    count = 0;
    return frame;
  };
  for await (const [key, value] of rows) {
    const head = Buffer.alloc(ROW_HEADER_BYTES + Buffer.byteLength(key));
    head.writeUInt32LE(head.length - ROW_HEADER_BYTES, 0);
    head.writeUInt32LE(value.length, 4);
    head.write(key, ROW_HEADER_BYTES);
    if (bytes > 0 && bytes + head.length + value.length > FRAME_BYTES) yield cut();
    parts.push(head, value);
    bytes += head.length + value.length;
    count += 1;
  }
  if (bytes > 0) yield cut();
}

export interface DumpReader {
  readonly applied: Index;
  /** The rows, one frame at a time. The dump is verified only once they have ended without an error. */
  readonly frames: AsyncGenerator<readonly DatabaseRow[]>;
}

/**
 * Reads the header of a snapshot, and returns a reader for its rows.
 * @throws Fault `corrupt`, Rejection `wrongVersion`
 */
export async function readDump(chunks: AsyncIterable<Uint8Array>): Promise<DumpReader> {
  const source = new DumpSource(chunks);
  const header = await source.read(HEADER_BYTES);
  if (header.toString('latin1', 0, 4) !== MAGIC) throw new Fault('corrupt', 'this is not a snapshot');
  const version = header.readUInt8(4);
  if (version !== DUMP_VERSION) {
    throw new Rejection(
      'wrongVersion',
      `the snapshot has version ${version}; this program supports version ${DUMP_VERSION}`,
    );
  }
  const applied = header.readDoubleLE(5);
  if (!Number.isSafeInteger(applied) || applied < 0) throw new Fault('corrupt', 'the snapshot has no applied index');
  return { applied, frames: readFrames(source) };
}

async function* readFrames(source: DumpSource): AsyncGenerator<readonly DatabaseRow[]> {
  let count = 0;
  for (;;) {
    const length = (await source.read(4)).readUInt32LE();
    if (length === 0) break;
    if (length > FRAME_BYTES_MAX) throw new Fault('corrupt', 'the snapshot has a frame that is too large');
    const rows = rowsOf(await source.read(length));
    count += rows.length;
    yield rows;
  }
  const counted = (await source.read(8)).readDoubleLE();
  const { crc } = source;
  if ((await source.read(4)).readUInt32LE() !== crc) throw new Fault('corrupt', 'the snapshot has a wrong checksum');
  if (counted !== count) throw new Fault('corrupt', 'the snapshot has missing rows');
  await source.expectEnd();
}

function rowsOf(frame: Buffer): readonly DatabaseRow[] {
  const rows: DatabaseRow[] = [];
  for (let at = 0; at < frame.length;) {
    if (at + ROW_HEADER_BYTES > frame.length) throw new Fault('corrupt', 'a row of the snapshot is truncated');
    const keyEnd = at + ROW_HEADER_BYTES + frame.readUInt32LE(at);
    const end = keyEnd + frame.readUInt32LE(at + 4);
    if (end > frame.length) throw new Fault('corrupt', 'a row of the snapshot is truncated');
    rows.push([frame.toString('utf8', at + ROW_HEADER_BYTES, keyEnd), frame.subarray(keyEnd, end)]);
    at = end;
  }
  return rows;
}

/** Reads exact numbers of bytes, and computes the checksum of all of them. */
class DumpSource {
  crc = 0;
  readonly #reader: ByteReader;

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#reader = new ByteReader(chunks);
  }

  /** @throws Fault `corrupt` if there are fewer bytes */
  async read(count: number): Promise<Buffer> {
    const bytes = await this.#reader.readExactly(count);
    if (bytes === null) throw new Fault('corrupt', 'the snapshot is truncated');
    this.crc = crc32(bytes, this.crc);
    return bytes;
  }

  /** @throws Fault `corrupt` if more bytes follow */
  async expectEnd(): Promise<void> {
    if ((await this.#reader.read()) !== null) throw new Fault('corrupt', 'there are trailing bytes after the snapshot');
  }
}
