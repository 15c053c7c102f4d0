/** Longer lines are divided, so that a job without line ends does not fill the memory. */
const LINE_LENGTH = 64 * 1024;

/** The lines of one stream of a log without their ends, as many at a time as have arrived. */
export async function* logLines(
  chunks: AsyncIterable<{ readonly data: Uint8Array }>,
): AsyncGenerator<readonly string[], void> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const { data } of chunks) {
    const lines = (rest + decoder.decode(data, { stream: true })).split(/\r?\n/);
    rest = (lines.at(-1)?.length ?? 0) > LINE_LENGTH ? '' : (lines.pop() ?? '');
    if (lines.length > 0) yield lines;
  }
  if (rest !== '') yield [rest];
}
