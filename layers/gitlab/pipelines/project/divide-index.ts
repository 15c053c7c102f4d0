import { mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * The size of an index of about 3,000 files. A smaller index stays whole, because joining its parts in each job would
 * cost more than it saves.
 */
const WHOLE_INDEX_BYTES = 256 * 1024;
/**
 * The boundary for content-defined chunking: a part ends with the byte `first` if the next byte is below `secondBelow`.
 * In the hashes of an index, that happens once in about 200 entries. A boundary depends only on the bytes near it, so a
 * new entry changes only one part.
 */
const MARK = { first: 0xa5, secondBelow: 16 };
/** The minimum size of a part, which limits the number of parts if the paths contain the mark. */
const PART_BYTES_MIN = 4 * 1024;
const NAME_DIGITS = 6;

/**
 * Replaces a large index of git by a folder with its parts, which the script of a job joins again. The index changes
 * with every commit and has 90 bytes for each file, but most parts stay the same and need no new upload.
 */
export async function divideIndex(file: string): Promise<void> {
  if ((await stat(file)).size <= WHOLE_INDEX_BYTES) return;
  const index = await readFile(file);
  await rm(file);
  await mkdir(file);
  for (let start = 0, number = 0; start < index.length; number += 1) {
    const end = endOfPart(index, start);
    await writeFile(join(file, String(number).padStart(NAME_DIGITS, '0')), index.subarray(start, end));
    start = end;
  }
}

function endOfPart(index: Buffer, start: number): number {
  let at = index.indexOf(MARK.first, start + PART_BYTES_MIN);
  while (at >= 0 && (index[at + 1] ?? 0) >= MARK.secondBelow) at = index.indexOf(MARK.first, at + 1);
  return at < 0 ? index.length : at + 1;
}
