const BLOCK_BYTES = 64 * 1024;
const NEWLINE = 0x0a;

/** Reads the bytes from `start` up to, but not including, `end`; fewer at the end of the file. */
export type ReadRange = (start: number, end: number) => Promise<Uint8Array>;

/**
 * Returns the offset of the last `lines` lines in the first `size` bytes. An unfinished line at the end counts as a
 * line.
 */
export async function findTail(read: ReadRange, size: number, lines: number): Promise<number> {
  if (lines <= 0) return size;
  let left = lines;
  for (let end = size; end > 0;) {
    const start = Math.max(0, end - BLOCK_BYTES);
    const block = await read(start, end);
    for (let at = block.length - 1; at >= 0; at--) {
      // The newline at the very end finishes the last line; it does not begin one.
      if (block[at] !== NEWLINE || start + at === size - 1) continue;
      left -= 1;
      if (left === 0) return start + at + 1;
    }
    end = start;
  }
  return 0;
}
