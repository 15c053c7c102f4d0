import { LineSplitter } from '../../src/base/line-splitter.ts';

/** Longer lines are divided, so that a job without line ends does not fill the memory. */
const LINE_LENGTH = 64 * 1024;

/** The lines of one stream of a log without their ends, as many at a time as have arrived. */
export async function* logLines(
  chunks: AsyncIterable<{ readonly data: Uint8Array }>,
): AsyncGenerator<readonly string[], void> {
  const splitter = new LineSplitter({ endings: 'crlf', maxLength: LINE_LENGTH });
  for await (const { data } of chunks) {
    const lines = [...splitter.push(data)];
    if (lines.length > 0) yield lines;
  }
  for (const last of splitter.end()) yield [last];
}
