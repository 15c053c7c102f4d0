import { open } from 'node:fs/promises';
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
  const complete = (line: string): string => clipOutput(line.endsWith('\r') ? line.slice(0, -1) : line, maxLength);
  let begun = '';
  for await (const chunk of file.createReadStream({ encoding: 'utf8' }) as AsyncIterable<string>) {
    const [first = '', ...others] = chunk.split('\n');
    begun += first;
    for (const next of others) {
      yield complete(begun);
      begun = next;
    }
    if (begun.length > 2 * maxLength) begun = clipOutput(begun, maxLength);
  }
  if (begun !== '') yield complete(begun);
}
