import { applyStyleCode, STYLE_CODE, type TextStyle } from '../../src/base/text-style.ts';

/** The number of spans after which the rest of a line is unstyled, to bound the number of elements on the screen. */
const SPANS_MAX = 64;

/**
 * The colours in the order of their ANSI codes. White maps to the normal text colour, which is readable in both themes.
 */
const COLOURS = ['grey', 'red', 'green', 'yellow', 'blue', 'magenta', 'cyan', ''];
/** A colour whose channels differ by less than this counts as grey. */
const CHROMA_MIN = 40;

/** A piece of a log line with one style, which is given as CSS classes. */
export interface StyledSpan {
  readonly text: string;
  readonly classes: string;
}

const EMPHASES: Readonly<Record<string, string>> = { 1: 'bold', 2: 'faint', 3: 'italic', 4: 'underline' };

/**
 * Splits a line at its colour codes. Every colour becomes the nearest of a few that have enough contrast.
 * @param inherited The style that is in effect at the beginning of the line (`LogLine.style`).
 */
export function spansOf(line: string, inherited = ''): StyledSpan[] {
  const spans: StyledSpan[] = [];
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

/** Returns the name of the colour that the parameters of a style code select, or '' for the normal text colour. */
function colourOf(parameters: string): string {
  const [code = 0, form, ...values] = parameters.split(';').map(Number);
  if (form === 2) return nearest(values);
  const [index = code % 10] = values;
  if (index < 16) return COLOURS[index % 8] ?? '';
  // The palette of 256 colours has a 6 × 6 × 6 cube at the indexes 16 to 231, and shades of grey after it.
  return index > 231 ? '' : nearest([36, 6, 1].map((unit) => 51 * (Math.floor((index - 16) / unit) % 6)));
}

function nearest(channels: readonly number[]): string {
  const low = Math.min(...channels);
  const high = Math.max(...channels);
  if (high - low < CHROMA_MIN) return '';
  // Red, green and blue are the bits 0, 1 and 2 of an ANSI colour code.
  return COLOURS[channels.reduce((code, value, i) => code + (2 * value > low + high ? 2 ** i : 0), 0)] ?? '';
}
