import { createRequire } from 'node:module';
import type * as StringWidth from 'string-width';

/** Matches text in which every character is one column wide and one code unit long. */
const SIMPLE = /^[\x20-\x7e…█░]*$/;

/** Returns the width of the text on a terminal. The text must not contain control characters. */
export function widthOf(text: string): number {
  return SIMPLE.test(text) ? text.length : measure(text);
}

/** Truncates the text to this width, with an ellipsis. */
export function truncateToWidth(text: string, columns: number): string {
  if (widthOf(text) <= columns) return text;
  if (columns <= 0) return '';
  if (SIMPLE.test(text)) return `${text.slice(0, columns - 1)}…`;
  let kept = '';
  let width = 0;
  for (const { segment } of new Intl.Segmenter().segment(text)) {
    width += widthOf(segment);
    if (width > columns - 1) break;
    kept += segment;
  }
  return `${kept}…`;
}

/** Breaks the text into lines at spaces. A word that is wider than a line stays whole. */
export function wrap(text: string, columns: number): readonly string[] {
  if (widthOf(text) <= columns) return [text];
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const fits = lines.length > 0 && widthOf(`${lines.at(-1)} ${word}`) <= columns;
    lines.push(fits ? `${lines.pop()} ${word}` : word);
  }
  return lines;
}

export function padEnd(text: string, columns: number): string {
  return text + ' '.repeat(Math.max(0, columns - widthOf(text)));
}

/**
 * Measures text with `string-width`. The package is loaded on demand, because it takes longer to load than all other
 * modules of a command.
 */
function measure(text: string): number {
  const { default: stringWidth } = createRequire(import.meta.url)('string-width') as typeof StringWidth;
  return stringWidth(text);
}
