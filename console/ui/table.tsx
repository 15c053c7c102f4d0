import type { ComponentChildren, VNode } from 'preact';
import { pathWith, useLocation } from '../routing/location.ts';

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** The `main` column takes the remaining width. The title of an `actions` column is only for screen readers. */
  readonly kind?: 'main' | 'number' | 'actions';
  /** Whether the column is left out on narrow screens. */
  readonly isOptional?: boolean;
}

interface TableProps<Row> {
  /** The name of the table for screen readers. */
  readonly label: string;
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  readonly columns: readonly (Column<Row> | false)[];
  readonly empty?: ComponentChildren;
}

/** Shows a table of up to about 100 rows. The keys `j` and `k` move between the first links of its rows. */
export function Table<Row>({ label, rows, keyOf, columns, empty }: TableProps<Row>): VNode {
  if (rows.length === 0) return <>{empty}</>;
  const shown = columns.filter((column) => column !== false);
  const classOf = ({ kind, isOptional }: Column<Row>): string =>
    `${kind === undefined ? '' : `cell-${kind}`} ${isOptional === true ? 'optional' : ''}`;
  const hasMain = shown.some(({ kind }) => kind === 'main');
  const widths = shown.map(({ kind }) => (hasMain && kind !== 'main' ? 'minmax(auto, max-content)' : 'auto'));
  return (
    <div class="table" role="region" aria-label={label} tabIndex={0}>
      <table style={{ '--columns': widths.join(' ') }}>
        <thead>
          <tr>
            {shown.map((column) => (
              <th scope="col" class={classOf(column)}>
                <span class={column.kind === 'actions' ? 'visually-hidden' : undefined}>{column.title}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={keyOf(row)}>
              {shown.map((column) => (
                <td class={classOf(column)}>{column.cell(row)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Links to further pages of a list. The parameter `after` of the address holds the position. */
export function Pager({ next }: { readonly next: string | null | undefined }): VNode | null {
  const isFirst = !useLocation().searchParams.has('after');
  if (isFirst && (next ?? null) === null) return null;
  return (
    <nav class="actions" aria-label="Pages">
      {!isFirst && (
        <a class="button" href={pathWith({ after: null })}>
          First page
        </a>
      )}
      {typeof next === 'string' && (
        <a class="button" href={pathWith({ after: next })}>
          Next page
        </a>
      )}
    </nav>
  );
}
