import type { Page } from '../../../src/api/views/views.ts';
import type { CommandContext } from './command-context.ts';
import { EXIT } from '../../client/exit-codes.ts';
import type { ConnectionOptions } from '../flags/options.ts';
import { table } from './table.ts';

export interface PageTable<Item> {
  readonly heading: readonly string[];
  readonly rowOf: (item: Item) => readonly string[];
  /** Columns that a narrow terminal omits, the least important first. */
  readonly optional?: readonly string[];
}

/** Prints a page of a list as a table with a heading, or each item as a line of JSON. */
export async function printPage<Item>(
  { stdout, stderr }: CommandContext,
  { json }: ConnectionOptions,
  { items, nextCursor }: Page<Item>,
  { heading, rowOf, optional }: PageTable<Item>,
): Promise<number> {
  if (json === true) {
    for (const item of items) await stdout.json(item);
    return EXIT.done;
  }
  await stdout.line(table(heading, items.map(rowOf), stdout.columns, optional));
  if (nextCursor !== null) await stderr.line(`There are more than these ${items.length}: --limit N`);
  return EXIT.done;
}
