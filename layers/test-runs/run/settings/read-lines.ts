import { resolve } from 'node:path';
import { Readable } from 'node:stream';
import { readText } from '../../../../node/client/read-input.ts';

/**
 * Returns the lines of a file that configures tests.
 * @throws Rejection `tooLarge` or `invalidRequest`, or the system's error
 */
export async function readLines(file: string): Promise<readonly string[]> {
  // The path is resolved so that `-` does not stand for standard input.
  return (await readText(resolve(file), Readable.from([]), 'testFileBytes')).split(/\r\n?|\n/);
}

/**
 * Reads one name per line, and skips empty lines and those that begin with `#`.
 * @param comment matches what may follow a name
 */
export async function readNames(file: string, comment: RegExp): Promise<readonly string[]> {
  const lines = await readLines(file);
  return lines
    .map((line) => line.trim().replace(comment, '').trim())
    .filter((line) => line !== '' && !line.startsWith('#'));
}
