import { applyStyleCode, STYLE_CODE, type TextStyle } from '../../src/base/text-style.ts';

/** Further changes of style in a line are ignored, so that a screen of lines has a bounded number of elements. */
const SPANS_MAX = 64;

/** In the order of their codes. White is the colour of all text, which is readable in both themes. */
const COLOURS = ['grey', 'red', 'green', 'yellow', 'blue', 'magenta', 'cyan', ''];
/** Less difference between the channels of a colour counts as grey. */
const CHROMA_MIN = 40;

export interface Span {
  readonly text: string;
  readonly classes: string;
}

const EMPHASES: Readonly<Record<string, string>> = { 1: 'bold', 2: 'faint', 3: 'italic', 4: 'underline' };

/**
 * Splits a line at its colour codes. Every colour becomes the nearest of a few that have enough contrast.
 * @param inherited the `style` of the line
 */
export function spansOf(line: string, inherited = ''): Span[] {
  const spans: Span[] = [];
  const style: TextStyle = new Map();
  for (const [i, part] of [inherited, ...line.split(STYLE_CODE)].entries()) {
    if (i % 2 === 0) applyStyleCode(style, spans.length < SPANS_MAX ? part : '0');
    if (i % 2 === 0 || part === '') continue;
    const classes = classesOf(style);
    const before = spans.at(-1)?.classes === classes ? spans.pop() : undefined;
    spans.push({ text: (before?.text ?? '') + part, classes });
  }
  return spans;
}

function classesOf(style: TextStyle): string {
  return [...style]
    .map(([attribute, value]) => (attribute === 'background' ? 'filled' : (EMPHASES[value] ?? colourOf(value))))
    .flatMap((name) => (name === '' ? [] : `ansi-${name}`))
    .join(' ');
}

function colourOf(parameters: string): string {
  const [code = 0, form, ...values] = parameters.split(';').map(Number);
  if (form === 2) return nearest(values);
  const [index = code % 10] = values;
  if (index < 16) return COLOURS[index % 8] ?? '';
  return index > 231 ? '' : nearest([36, 6, 1].map((unit) => 51 * (Math.floor((index - 16) / unit) % 6)));
}

function nearest(channels: readonly number[]): string {
  const low = Math.min(...channels);
  const high = Math.max(...channels);
  if (high - low < CHROMA_MIN) return '';
  return COLOURS[channels.reduce((code, value, i) => code + (2 * value > low + high ? 2 ** i : 0), 0)] ?? '';
}
