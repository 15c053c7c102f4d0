import type { Page } from '../../../src/api/views/views.ts';
import { plain } from './plain-text.ts';
import type { Result } from './result.ts';
import { type Overflow, overflowOf, readableCell } from './table-columns.ts';
import { truncateToWidth, padEnd, widthOf, wrap } from './text-width.ts';

const GAP = '  ';
/** Optional columns are omitted before any remaining column is shrunk below this width. */
const SHRUNK_WIDTH = 24;

interface Column {
  readonly name: string;
  /** The index of the column's cell in each row. */
  readonly at: number;
  readonly overflow: Overflow;
  width: number;
}

export interface TableLayout<Item> {
  readonly heading: readonly string[];
  readonly rowOf: (item: Item) => readonly string[];
  /** Columns that a narrow terminal omits, the least important first. */
  readonly optional?: readonly string[];
}

/**
 * Formats rows under a heading. A pipe gets each row on one line, with all cells as they are given.
 * @param columns the width of the terminal, or null if there is none
 * @param optional the names of the columns that a narrow terminal omits, the least important first
 */
export function table(
  heading: readonly string[],
  rows: readonly (readonly string[])[],
  columns: number | null = null,
  optional: readonly string[] = [],
): string {
  const { lines, omitted } = layOutTable(heading, rows, columns, optional);
  const note =
    omitted.length === 0 ? [] : wrap(`(no room for ${omitted.join(', ')}; add | cat to see all)`, columns ?? Infinity);
  return [...lines.flat(), ...note].join('\n');
}

/**
 * Fits a table to the terminal. Returns the lines of the heading and of each row, and the names of the omitted columns
 * that have values.
 */
export function layOutTable(
  heading: readonly string[],
  rows: readonly (readonly string[])[],
  columns: number | null,
  optional: readonly string[],
): { readonly lines: readonly (readonly string[])[]; readonly omitted: readonly string[] } {
  const now = Date.now();
  const cells = rows.map((row) =>
    row.map((cell, at) => (columns === null ? plain(cell) : readableCell(heading, at, plain(cell), now))),
  );
  // A terminal whose size was never set reports 0 columns, so 0 counts as unlimited.
  const room = columns || Infinity;
  const all = heading.map((name, at): Column => ({
    name,
    at,
    overflow: at === 0 ? 'keep' : overflowOf(name),
    // Spreading the rows into `Math.max` would overflow the stack, because there may be more than 100,000.
    width: cells.reduce((widest, row) => Math.max(widest, widthOf(row[at] ?? '')), name.length),
  }));
  const empty = all.filter(({ at }) => at > 0 && cells.every((row) => !row[at]));
  const spare = optional.flatMap((name) => all.filter((column) => column.name === name && !empty.includes(column)));
  let shown = all;
  for (const next of [...empty, ...spare]) if (!fits(shown, room)) shown = shown.filter((column) => column !== next);
  // Prose is hard to read in a very narrow column, so a last column that does not fit is printed below its row.
  const below = shown
    .slice(-1)
    .filter(({ overflow, width }) => overflow === 'wrap' && width > SHRUNK_WIDTH && !fits(shown, room));
  const beside = shown.filter((column) => !below.includes(column));
  shrink(beside, room);
  return {
    lines: [heading, ...cells].map((row) => [
      ...rowLines(row, beside, room),
      ...below.flatMap(({ at }) => indentedLines(row[at] ?? '', room)),
    ]),
    omitted: spare.filter((column) => !shown.includes(column)).map(({ name }) => name),
  };
}

function fits(shown: readonly Column[], room: number): boolean {
  return (
    totalWidth(shown.map(({ overflow, width }) => (overflow === 'keep' ? width : Math.min(width, SHRUNK_WIDTH)))) <=
    room
  );
}

/** Narrows the columns to fit, the widest first. Columns with the overflow `keep` are the last resort. */
function shrink(shown: readonly Column[], room: number): void {
  const flexible = shown.filter(({ overflow }) => overflow !== 'keep');
  const steps = [
    [flexible, SHRUNK_WIDTH / 2],
    [shown, SHRUNK_WIDTH / 3],
  ] as const;
  for (const [narrowed, least] of steps) {
    for (let most = room; most >= least && totalWidth(shown.map(({ width }) => width)) > room; most--) {
      for (const column of narrowed) column.width = Math.min(column.width, Math.max(most, column.name.length));
    }
  }
}

function totalWidth(widths: readonly number[]): number {
  return widths.reduce((sum, width) => sum + width, GAP.length * (widths.length - 1));
}

/**
 * Returns the lines of one row. Text that is wider than its column stays whole, and pushes the cells that it would
 * cover to the next line, as in `df`.
 */
function rowLines(row: readonly string[], shown: readonly Column[], room: number): readonly string[] {
  const lines = [''];
  let start = 0;
  let first = 0;
  for (const { at, width, overflow } of shown) {
    const cell = row[at] ?? '';
    const parts = overflow === 'wrap' ? wrap(cell, width) : [overflow === 'cut' ? truncateToWidth(cell, width) : cell];
    let next = first;
    for (const [index, part] of parts.filter(Boolean).entries()) {
      const indent = Math.min(start, Math.max(GAP.length, room - widthOf(part)));
      while (lines[next] && widthOf(lines[next] + GAP) > indent) next++;
      lines[next] = padEnd(lines[next] ?? '', indent) + part;
      if (index === 0) first = next;
      next++;
    }
    start += width + GAP.length;
  }
  return lines.map((line) => line.trimEnd());
}

function indentedLines(text: string, room: number): readonly string[] {
  return text === '' ? [] : wrap(text, room - GAP.length).map((line) => GAP + line);
}

/** Formats names and values, one pair per line. Null values are omitted. */
export function formatFields(pairs: readonly (readonly [name: string, value: string | null])[]): string {
  const shown = pairs.flatMap(([name, value]) => (value === null ? [] : [[name, plain(value)]]));
  const width = shown.reduce((widest, [name = '']) => Math.max(widest, name.length), 0);
  return shown.map(([name = '', value = '']) => `${name.padEnd(width)}${GAP}${value}`).join('\n');
}

/** Returns a result that prints the items as a table, or with `--json` as one line each. */
export function listResult<Item>(items: readonly Item[], { heading, rowOf, optional }: TableLayout<Item>): Result {
  return { items, text: (columns) => table(heading, items.map(rowOf), columns, optional) };
}

/** Returns the result of `listResult` for one page, with a note if there are more pages. */
export function pageResult<Item>({ items, nextCursor }: Page<Item>, layout: TableLayout<Item>): Result {
  const note = nextCursor === null ? undefined : `Showing the first ${items.length}; use --limit N to see more`;
  return { ...listResult(items, layout), note };
}
