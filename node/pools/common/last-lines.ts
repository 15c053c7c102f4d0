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
