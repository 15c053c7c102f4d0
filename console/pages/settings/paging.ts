import type { Page } from '../../../src/api/fields/fields.ts';
import { useLocation } from '../../routing/location.ts';

export const PAGE_ROWS = 50;
/** The `Refresh` option of `useQuery` that polls, for data that changes without an event. */
export const POLLING_REFRESH = { everyMs: 5000 };

/** Returns the `limit` and `cursor` of a list request. The cursor is the parameter `after` of the address. */
export function usePageQuery(): { readonly limit: number; readonly cursor?: string } {
  const cursor = useLocation().searchParams.get('after');
  return { limit: PAGE_ROWS, ...(cursor !== null && { cursor }) };
}

/** Returns one page of a list that the API returns as a whole. */
export function pageOf<Item>(all: readonly Item[], keyOf: (item: Item) => string, cursor = ''): Page<Item> {
  const rest = all.filter((item) => keyOf(item) > cursor).toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  const last = rest.length > PAGE_ROWS ? rest[PAGE_ROWS - 1] : undefined;
  return { items: rest.slice(0, PAGE_ROWS), nextCursor: last === undefined ? null : keyOf(last) };
}
