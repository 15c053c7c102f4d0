import { open } from 'node:fs/promises';
import { splitLines } from '../../../../src/base/line-splitter.ts';
import { clipOutput } from '../../results/clip-output.ts';

/** One line may list all tests of a suite. Twice as much must still fit into a string. */
const LINE_MAX_LENGTH = 200 * 1024 * 1024;

/**
 * The lines of a file that tests have written; none if it is missing. A longer line than `maxLength` loses its middle,
 * where `readline` would end the process with an error that cannot be caught.
 */
export async function* linesIn(path: string, maxLength = LINE_MAX_LENGTH): AsyncGenerator<string, void> {
  await using file = await open(path).catch(() => null);
  if (file === null) return;
  const clip = (text: string): string => clipOutput(text, maxLength);
  const options = { endings: 'lf', maxLength: 2 * maxLength, onOverflow: clip } as const;
  for await (const line of splitLines(file.createReadStream(), options))
    yield clip(line.endsWith('\r') ? line.slice(0, -1) : line);
}
