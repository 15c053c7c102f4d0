/** Further changes of style in a line are ignored, so that a screen of lines has a bounded number of elements. */
const SPANS_MAX = 64;
// oxlint-disable-next-line no-control-regex -- Terminal codes begin with the escape character.
const COLOUR = /\x1b\[([\d;:]*)m/;

/** In the order of their codes. White is the colour of all text, which is readable in both themes. */
const COLOURS = ['grey', 'red', 'green', 'yellow', 'blue', 'magenta', 'cyan', ''];
/** Less difference between the channels of a colour counts as grey. */
const CHROMA_MIN = 40;

export interface Span {
  readonly text: string;
  readonly classes: string;
}

type Style = Partial<Record<'colour' | 'background' | 'weight' | 'slant' | 'line', string>>;

const STYLES: Readonly<Record<number, Style>> = {
  1: { weight: 'bold' },
  2: { weight: 'faint' },
  3: { slant: 'italic' },
  4: { line: 'underline' },
  22: { weight: '' },
  23: { slant: '' },
  24: { line: '' },
  39: { colour: '' },
  49: { background: '' },
};

/** Splits a line at its colour codes. Every colour becomes the nearest of a few that have enough contrast. */
export function spansOf(line: string): Span[] {
  const spans: Span[] = [];
  let style: Style = {};
  for (const [i, part] of line.split(COLOUR).entries()) {
    if (i % 2 === 1) style = spans.length < SPANS_MAX ? withCodes(style, part) : {};
    if (i % 2 === 1 || part === '') continue;
    const classes = Object.values(style)
      .filter(Boolean)
      .map((name) => `ansi-${name}`)
      .join(' ');
    const before = spans.at(-1)?.classes === classes ? spans.pop() : undefined;
    spans.push({ text: (before?.text ?? '') + part, classes });
  }
  return spans;
}

function withCodes(before: Style, parameters: string): Style {
  const codes = parameters
    .replaceAll('::', ':')
    .replaceAll(/(?<!\d)4:\d/g, '4')
    .split(/[;:]/)
    .map(Number);
  let style = before;
  for (let code = codes.shift(); code !== undefined; code = codes.shift()) {
    const [kind, digit] = [Math.floor(code / 10), code % 10];
    const colour = code === 38 || code === 48 ? extendedColour(codes) : COLOURS[digit];
    if (code === 0) style = {};
    else if (colour === undefined || ![3, 4, 9, 10].includes(kind)) style = { ...style, ...STYLES[code] };
    else style = kind === 3 || kind === 9 ? { ...style, colour } : { ...style, background: 'filled' };
  }
  return style;
}

/** Removes `5;INDEX` or `2;RED;GREEN;BLUE` from the codes. */
function extendedColour(codes: number[]): string {
  if (codes.shift() === 2) return nearest(codes.splice(0, 3));
  const index = codes.shift() ?? 7;
  if (index < 16) return COLOURS[index % 8] ?? '';
  return index > 231 ? '' : nearest([36, 6, 1].map((unit) => 51 * (Math.floor((index - 16) / unit) % 6)));
}

function nearest(channels: readonly number[]): string {
  const [low, high] = [Math.min(...channels), Math.max(...channels)];
  if (high - low < CHROMA_MIN) return '';
  return COLOURS[channels.reduce((code, value, i) => code + (2 * value > low + high ? 2 ** i : 0), 0)] ?? '';
}
