import type { Page } from '../../../src/api/views/views.ts';
import type { Result } from './result.ts';
import { table } from './table.ts';

export interface TableLayout<Item> {
  readonly heading: readonly string[];
  readonly rowOf: (item: Item) => readonly string[];
  /** Columns that a narrow terminal omits, the least important first. */
  readonly optional?: readonly string[];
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
