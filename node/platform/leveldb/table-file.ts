import { Cursor, maskedCrc } from './coding.ts';
import { decompressSnappy } from './snappy.ts';

/**
 * The format of a table (LevelDB's doc/table_format.md): data blocks · filter block · metaindex block · index block ·
 * footer. Each block is followed by its compression u8 and a checksum u32. The index locates the data blocks, and the
 * footer the last two blocks.
 */
const TRAILER_BYTES = 5;
const FOOTER_BYTES = 48;
const MAGIC = Buffer.from('57fb808b247547db', 'hex');
const SNAPPY = 1;
const UNKNOWN_COMPRESSION = 0xff;

export interface TableBlock {
  readonly offset: number;
  /** The length without the trailer. */
  readonly size: number;
}

/** Returns the blocks whose checksum is wrong, or `all` if the blocks cannot be located. */
export function damagedBlocks(table: Buffer): readonly TableBlock[] | 'all' {
  const footer = readFooter(table);
  if (footer === null || !isIntact(table, footer.index)) return 'all';
  const { metaindex, index } = footer;
  const blocks = dataBlocks(contentOf(table, index));
  const last = blocks.at(-1);
  const dataEnd = last === undefined ? 0 : endOf(last);
  if (dataEnd < metaindex.offset) blocks.push({ offset: dataEnd, size: metaindex.offset - dataEnd - TRAILER_BYTES });
  return [...blocks, metaindex].filter((block) => !isIntact(table, block));
}

/** Makes LevelDB refuse a block by giving it an unknown compression type. LevelDB would ignore a wrong checksum. */
export function invalidateBlock(table: Buffer, { offset, size }: TableBlock): void {
  table[offset + size] = UNKNOWN_COMPRESSION;
}

/**
 * Returns the locations of the metaindex and index blocks, or null if the footer is damaged. The footer has no
 * checksum, but these two blocks must fill the space before it exactly.
 */
function readFooter(table: Buffer): { readonly metaindex: TableBlock; readonly index: TableBlock } | null {
  const start = table.length - FOOTER_BYTES;
  if (start < 0 || !table.subarray(-MAGIC.length).equals(MAGIC)) return null;
  try {
    const footer = new Cursor(table.subarray(start));
    const metaindex = readBlock(footer);
    const index = readBlock(footer);
    return endOf(metaindex) === index.offset && endOf(index) === start ? { metaindex, index } : null;
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

/**
 * Returns the data blocks that an index block lists. An entry has three lengths, the end of its key, and the location
 * of a block. Restart points follow the entries.
 */
function dataBlocks(index: Buffer): TableBlock[] {
  const restartPoints = index.readUInt32LE(index.length - 4);
  const entries = new Cursor(index.subarray(0, index.length - 4 * (restartPoints + 1)));
  const blocks: TableBlock[] = [];
  while (!entries.isAtEnd) {
    entries.varint();
    const keyLength = entries.varint();
    entries.varint();
    entries.bytes(keyLength);
    blocks.push(readBlock(entries));
  }
  return blocks;
}

function readBlock(cursor: Cursor): TableBlock {
  return { offset: cursor.varint(), size: cursor.varint() };
}

function endOf({ offset, size }: TableBlock): number {
  return offset + size + TRAILER_BYTES;
}

function isIntact(table: Buffer, { offset, size }: TableBlock): boolean {
  const checksumAt = offset + size + 1;
  return maskedCrc(table.subarray(offset, checksumAt)) === table.readUInt32LE(checksumAt);
}

function contentOf(table: Buffer, { offset, size }: TableBlock): Buffer {
  const stored = table.subarray(offset, offset + size);
  return table[offset + size] === SNAPPY ? decompressSnappy(stored) : stored;
}
