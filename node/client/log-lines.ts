import { LineSplitter } from '../../src/base/line-splitter.ts';

/** The length at which a line is split, so that a job that prints no newline cannot fill the memory. */
const LINE_LENGTH = 64 * 1024;

/** Yields the lines of one stream of a log without their line endings, as many at a time as have arrived. */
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
