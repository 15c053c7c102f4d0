import { LIMITS } from '../../../src/base/limits.ts';

const GAP = '\n[… output left out …]\n';

/**
 * Keeps the beginning and the end of a text that is longer than the limit. Clipping a text after each piece that is
 * appended gives the same as clipping it once.
 */
export function clipOutput(text: string, limit: number = LIMITS.testOutputLength): string {
  if (text.length <= limit) return text;
  const head = Math.floor((limit - GAP.length) / 2);
  const tail = limit - GAP.length - head;
  return `${text.slice(0, head)}${GAP}${text.slice(-tail)}`.toWellFormed();
}
