/** A terminal's code for colours and emphasis (SGR in ECMA-48), with its parameters. */
// oxlint-disable-next-line no-control-regex -- Terminal codes begin with the escape character.
export const STYLE_CODE = /\x1b\[([\d;:]{0,64})m/g;
const RESET = '\x1b[0m';

type Attribute = 'colour' | 'background' | 'weight' | 'slant' | 'line';

/** For each attribute, the parameters that set it, such as `38;5;33`. */
export type TextStyle = Map<Attribute, string>;

const SETS: Readonly<Record<number, Attribute>> = { 1: 'weight', 2: 'weight', 3: 'slant', 4: 'line' };
const CLEARS: Readonly<Record<number, Attribute>> = {
  22: 'weight',
  23: 'slant',
  24: 'line',
  39: 'colour',
  49: 'background',
};
const SETS_BY_TENS: Readonly<Record<number, Attribute>> = {
  3: 'colour',
  4: 'background',
  9: 'colour',
  10: 'background',
};
/** The colours of text, background and underline, which continue with `5;INDEX` or `2;RED;GREEN;BLUE`. */
const EXTENDED = new Set([38, 48, 58]);

/** Changes the style as the parameters of one code do. */
export function applyStyleCode(style: TextStyle, parameters: string): void {
  const codes = (parameters.includes(':') ? withoutColons(parameters) : parameters).split(';').map(Number);
  for (let code = codes.shift(); code !== undefined; code = codes.shift()) {
    const value = EXTENDED.has(code) ? [code, ...extendedColour(codes)].join(';') : String(code);
    const cleared = CLEARS[code];
    const set = SETS[code] ?? SETS_BY_TENS[Math.floor(code / 10)];
    if (code === 0) style.clear();
    else if (cleared !== undefined) style.delete(cleared);
    else if (set !== undefined) style.set(set, value);
  }
}

/** Returns the style at the end of a text. Both styles are the parameters of one code, and empty for plain text. */
export function styleAfter(before: string, text: string): string {
  if (!text.includes('\x1b')) return before;
  const style: TextStyle = new Map();
  applyStyleCode(style, before);
  const codes = text.slice(Math.max(0, text.lastIndexOf(RESET))).match(STYLE_CODE) ?? [];
  // A log repeats a few codes many times. Only the last use of each code matters, so skip the earlier ones.
  for (const code of [...new Set(codes.toReversed())].toReversed()) applyStyleCode(style, code.slice(2, -1));
  return [...style.values()].join(';');
}

/** Rewrites parameters with colons to the form with semicolons. `4:N` selects a kind of underline, and `4:0` none. */
function withoutColons(parameters: string): string {
  return parameters.replaceAll(/(?<![\d:])4:\d/g, (code) => (code === '4:0' ? '24' : '4')).replaceAll(/::?/g, ';');
}

/**
 * Removes an extended colour from the front of the codes, and returns it. Missing values are filled in, so that the
 * colour cannot absorb parameters that are later put after it.
 */
function extendedColour(codes: number[]): number[] {
  const byte = (): number => Math.min(255, codes.shift() ?? 0);
  return codes.shift() === 2 ? [2, byte(), byte(), byte()] : [5, byte()];
}
