import { Rejection } from '../../../../../src/base/errors.ts';

/** The layout of version 2 of a pack's index, from gitformat-pack(5). */
const HEADER = 'ff744f6300000002';
const IDS_START = 8 + 256 * 4;
const CHECKSUM_BYTES = 4;
const OFFSET_BYTES = 4;
const LARGE_OFFSET_BYTES = 8;
/** An offset with this bit is a position in the table of large offsets. */
const LARGE = 2 ** 31;

export interface PackedObject {
  readonly id: string;
  /** The number of bytes that the object occupies in the pack. */
  readonly bytes: number;
}

/**
 * Lists the objects of a git pack, without the pack itself.
 * @param idBytes the length of the repository's hashes
 * @throws Rejection `invalidRequest` if the bytes are not an index
 */
export function readPackIndex(bytes: Uint8Array, packBytes: number, idBytes: number): readonly PackedObject[] {
  const index = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (index.length < IDS_START || index.toString('hex', 0, HEADER.length / 2) !== HEADER) throw damaged();
  // The last entry of the fan-out table, which precedes the ids, is the number of objects.
  const count = index.readUInt32BE(IDS_START - 4);
  const offsetsStart = IDS_START + count * (idBytes + CHECKSUM_BYTES);
  const largeOffsetsStart = offsetsStart + count * OFFSET_BYTES;
  if (index.length < largeOffsetsStart) throw damaged();

  const offsetOf = (ordinal: number): number => {
    const offset = index.readUInt32BE(offsetsStart + ordinal * OFFSET_BYTES);
    if (offset < LARGE) return offset;
    const position = largeOffsetsStart + (offset - LARGE) * LARGE_OFFSET_BYTES;
    if (index.length < position + LARGE_OFFSET_BYTES) throw damaged();
    return Number(index.readBigUInt64BE(position));
  };
  const objects = Array.from({ length: count }, (_, ordinal) => ({
    id: index.toString('hex', IDS_START + ordinal * idBytes, IDS_START + (ordinal + 1) * idBytes),
    offset: offsetOf(ordinal),
  })).sort((a, b) => a.offset - b.offset);
  // A pack ends with its hash.
  const end = packBytes - idBytes;
  return objects.map(({ id, offset }, ordinal) => ({ id, bytes: (objects[ordinal + 1]?.offset ?? end) - offset }));
}

function damaged(): Rejection {
  return new Rejection('invalidRequest', 'the index of a git pack is damaged');
}
