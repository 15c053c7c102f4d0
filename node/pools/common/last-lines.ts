import { constants } from 'node:fs';
import { open } from 'node:fs/promises';

const LINES = 3;
const LENGTH = 600;

/** How much of a worker's output is worth reading for `lastLines`. */
export const OUTPUT_END_BYTES = 4096;

/** The end of a worker's output as one line, for the message of its machine. */
export function lastLines(output: string): string {
  const lines = output.split('\n').map((line) => line.replaceAll(/\p{Cc}/gu, ' ').trim());
  return lines
    .filter((line) => line !== '')
    .slice(-LINES)
    .join(' | ')
    .slice(-LENGTH)
    .toWellFormed();
}

/** Jobs can replace the file, so a link or a pipe is not read. @throws a system error */
export async function lastLinesOfFile(path: string): Promise<string> {
  await using file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  const position = Math.max(0, (await file.stat()).size - OUTPUT_END_BYTES);
  const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(OUTPUT_END_BYTES), position });
  return lastLines(buffer.toString('utf8', 0, bytesRead));
}
