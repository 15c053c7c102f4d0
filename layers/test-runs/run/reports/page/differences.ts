import { type Content, element } from '../../results/markup.ts';

/** The most lines of an output that get a colour. Each makes the page larger, so later lines stay plain. */
const COLOURED_LINES_MAX = 1000;

/**
 * The colour of a side of a diff. Where the output names the sides, the expected one is green. Otherwise added lines
 * are green.
 */
type Colour = 'green' | 'red';
type Style = Colour | 'cause' | 'frame';

/** A diff that has begun in the output. */
interface Diff {
  /** The colour of the lines with a minus sign. */
  readonly minus: Colour;
  /** The column of the signs. It is null until the first line with a sign, which is indented at least by `indent`. */
  readonly column: number | null;
  readonly indent: number;
}

/** The lines that begin a diff. `offset` is the column of the signs, relative to the indentation of that line. */
const HEADERS: readonly { readonly pattern: RegExp; readonly minus: Colour; readonly offset: number | null }[] = [
  // jest, vitest, Playwright, testify and node:assert
  { pattern: /^(?:-|---) (?:Expected|Snapshot)\b|^\+ actual - expected/, minus: 'green', offset: 0 },
  // mocha
  { pattern: /^\+ expected - actual/, minus: 'red', offset: 0 },
  // pytest
  { pattern: /^(?:AssertionError: )?assert /, minus: 'green', offset: 2 },
  // unittest
  { pattern: /^AssertionError: .*(?: != | differ)/, minus: 'red', offset: null },
  // The conventions for Go's cmp
  { pattern: /-(?:want|expected),? \+(?:got|actual)/, minus: 'green', offset: null },
  { pattern: /-(?:got|actual),? \+(?:want|expected)/, minus: 'red', offset: null },
];
const HUNK = /^@@ -\d/;
const SINGLE_LINES: readonly (readonly [RegExp, Style])[] = [
  [/^(?:[Ee]xpected(?: [a-z]+)?|right|want) *: /, 'green'],
  [/^(?:Received(?: [a-z]+)?|[Aa]ctual|left|got) *: /, 'red'],
  [/^>(?: +\d+ \|| {3})/, 'cause'],
  [/^at .*:\d+\)?$/, 'frame'],
];
/** The sign or the label of a coloured line. */
const PREFIX = /^E?\s*(?:[-+]|[a-zA-Z ]+:)\s*/;

/** Returns the output of a test as text, with colours for the differences that frameworks print. */
export function withDifferences(output: string): Content {
  const lines = output.split('\n');
  const styles = stylesOf(lines);
  const isSide = (index: number): boolean => styles[index] === 'green' || styles[index] === 'red';
  const isPair = (index: number): boolean =>
    isSide(index) &&
    isSide(index + 1) &&
    styles[index] !== styles[index + 1] &&
    !isSide(index - 1) &&
    !isSide(index + 2);
  const partnerOf = (index: number): string | undefined => {
    if (isPair(index)) return lines[index + 1];
    return isPair(index - 1) ? lines[index - 1] : undefined;
  };
  let coloured = 0;
  return lines.map((line, index) => {
    const style = styles[index];
    const end = index === lines.length - 1 ? '' : '\n';
    if (style === undefined) return line + end;
    coloured += 1;
    if (coloured > COLOURED_LINES_MAX) return line + end;
    const other = partnerOf(index);
    return [element('span', { class: style }, other === undefined ? line : withChange(line, other)), end];
  });
}

function stylesOf(lines: readonly string[]): readonly (Style | undefined)[] {
  let diff: Diff | null = null;
  return lines.map((printed, index) => {
    // pytest begins each line of an error with `E`. A space replaces it, so that the columns stay the same.
    const line = printed.replace(/^E(?= |$)/, ' ');
    const text = line.trim();
    const indent = line.length - line.trimStart().length;
    if (text === '') return undefined;
    if (diff !== null && !continues(diff, text, indent)) diff = null;
    diff = diffBegunBy(text, indent, lines[index + 1] ?? '', diff) ?? diff;
    if (diff?.column === null && /^[-+](?![-\d])/.test(text)) diff = { ...diff, column: indent };
    if (diff?.column !== indent) return SINGLE_LINES.find(([pattern]) => pattern.test(text))?.[1];
    if (/^\+ \w+ - \w+$/.test(text) && HEADERS.some(({ pattern }) => pattern.test(text))) return undefined;
    if (text.startsWith('-')) return diff.minus;
    if (!text.startsWith('+')) return undefined;
    return diff.minus === 'red' ? 'green' : 'red';
  });
}

function continues({ column, indent: least }: Diff, text: string, indent: number): boolean {
  if (column === null) return indent >= least && !text.startsWith('at ');
  // pytest has headings between the parts of an explanation.
  if (indent === column) return /^(?!--- [A-Z]+:)[-+?@\\]/.test(text) || least < column;
  return indent > column;
}

function diffBegunBy(text: string, indent: number, next: string, current: Diff | null): Diff | null {
  const header = HEADERS.find(({ pattern }) => pattern.test(text));
  if (header !== undefined)
    return { minus: header.minus, column: header.offset === null ? null : indent + header.offset, indent };
  const isUnified = HUNK.test(text) || (text.startsWith('--- ') && next.trimStart().startsWith('+++ '));
  return isUnified && current?.column !== indent ? { minus: current?.minus ?? 'red', column: indent, indent } : null;
}

/** Highlights the part of `line` between the prefix and the suffix that it shares with `other`, if it shares any. */
function withChange(line: string, other: string): Content {
  const prefix = PREFIX.exec(line)?.[0] ?? '';
  const wordsOf = (text: string): readonly string[] => text.replace(PREFIX, '').match(/[\p{L}\p{N}\p{M}]+|./gsu) ?? [];
  const own = wordsOf(line);
  const others = wordsOf(other);
  const shortest = Math.min(own.length, others.length);
  let head = 0;
  let tail = 0;
  while (head < shortest && own[head] === others[head]) head += 1;
  while (head + tail < shortest && own.at(-1 - tail) === others.at(-1 - tail)) tail += 1;
  const end = own.length - tail;
  if (head + tail === 0 || head === end || /^\W*(?:Expected|Received|Snapshot|Actual)\b(?!.*:)/.test(line)) return line;
  const part = (from: number, to?: number): string => own.slice(from, to).join('');
  return [prefix, part(0, head), element('mark', {}, part(head, end)), part(end)];
}
