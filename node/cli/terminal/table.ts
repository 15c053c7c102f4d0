import type { Page } from '../../../src/api/views/views.ts';
import { plain } from './plain-text.ts';
import type { Result } from './result.ts';
import { cut, padEnd, widthOf } from './text-width.ts';

const GAP = '  ';
/** The minimum width of a truncated column. In a narrower terminal, lines wrap. */
const CUT_MIN = 8;
/** Other columns are omitted to give the last one this width. */
const LAST_WANTED = 16;

interface Column {
  readonly name: string;
  readonly at: number;
  readonly width: number;
}

export interface TableLayout<Item> {
  readonly heading: readonly string[];
  readonly rowOf: (item: Item) => readonly string[];
  /** Columns that a narrow terminal omits, the least important first. */
  readonly optional?: readonly string[];
}

/**
 * Rows under a heading, each column as wide as its widest cell. To fit a terminal, columns without any value and then
 * optional ones are left out, which a last line says; after that cells are cut, but never those of the first column.
 * @param columns of the terminal; null for no limit
 * @param optional names of columns that may be omitted, the least important first
 */
export function table(
  heading: readonly string[],
  rows: readonly (readonly string[])[],
  columns: number | null = null,
  optional: readonly string[] = [],
): string {
  const lines = [heading, ...rows.map((row) => row.map(plain))];
  const all = heading.map((name, at) => ({
    name,
    at,
    // A spread of all lines would overflow the stack: there may be more than 100,000.
    width: lines.reduce((widest, line) => Math.max(widest, widthOf(line[at] ?? '')), 0),
  }));
  const omitted = columns === null ? [] : omittedColumns(all, lines.slice(1), columns, optional);
  const shown = all.filter((column) => !omitted.includes(column));
  const widths = cutWidths(
    shown.map(({ width }) => width),
    columns ?? Infinity,
  );
  const text = lines.map((line) =>
    formatLine(
      shown.map(({ at }) => line[at] ?? ''),
      widths,
    ),
  );
  const missed = omitted.filter(({ name }) => optional.includes(name)).map(({ name }) => name);
  if (missed.length > 0 && rows.length > 0) text.push(`(no room for ${missed.join(', ')}; add | cat to see all)`);
  return text.join('\n');
}

function omittedColumns(
  all: readonly Column[],
  rows: readonly (readonly string[])[],
  columns: number,
  optional: readonly string[],
): readonly Column[] {
  const empty = all.filter(({ at }) => at > 0 && rows.every((row) => (row[at] ?? '') === ''));
  const named = optional.flatMap((name) => all.filter((column) => column.name === name && !empty.includes(column)));
  const omitted: Column[] = [];
  for (const next of [...empty, ...named]) {
    const widths = all.filter((column) => !omitted.includes(column)).map(({ width }) => width);
    const last = Math.min(widths.pop() ?? 0, LAST_WANTED);
    if (totalWidth([...widths, last]) <= columns) break;
    omitted.push(next);
  }
  return omitted;
}

/** Cuts the last column first, then the widest others. */
function cutWidths(natural: readonly number[], columns: number): readonly number[] {
  const widths = [...natural];
  const others = widths.map((_, at) => at).slice(1, -1);
  const order = [widths.length - 1, ...others.toSorted((a, b) => (widths[b] ?? 0) - (widths[a] ?? 0))];
  for (const at of order) {
    const width = widths[at] ?? 0;
    const excess = totalWidth(widths) - columns;
    if (excess > 0) widths[at] = Math.max(Math.min(width, CUT_MIN), width - excess);
  }
  return widths;
}

function totalWidth(widths: readonly number[]): number {
  return widths.reduce((sum, width) => sum + width, GAP.length * (widths.length - 1));
}

/** Names and values, one pair per line. Null values are omitted. */
export function fields(pairs: readonly (readonly [name: string, value: string | null])[]): string {
  const shown = pairs.flatMap(([name, value]) => (value === null ? [] : [[name, plain(value)]]));
  const width = shown.reduce((widest, [name = '']) => Math.max(widest, name.length), 0);
  return shown.map(([name = '', value = '']) => `${name.padEnd(width)}${GAP}${value}`).join('\n');
}

function formatLine(cells: readonly string[], widths: readonly number[]): string {
  return cells
    .map((cell, at) => padEnd(cut(cell, widths[at] ?? 0), widths[at] ?? 0))
    .join(GAP)
    .trimEnd();
}

/** A table with a heading, or a line of JSON for each item. */
export function listResult<Item>(items: readonly Item[], { heading, rowOf, optional }: TableLayout<Item>): Result {
  return { items, text: (columns) => table(heading, items.map(rowOf), columns, optional) };
}

/** Like `listResult`, with a note if there are more pages. */
export function pageResult<Item>({ items, nextCursor }: Page<Item>, layout: TableLayout<Item>): Result {
  const note = nextCursor === null ? undefined : `Showing the first ${items.length}; use --limit N to see more`;
  return { ...listResult(items, layout), note };
}
