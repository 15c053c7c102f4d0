import type { Page } from '../../src/api/views/views.ts';

/** After so many requests, the user decides whether the search continues. */
const REQUESTS_MAX = 32;

/** Reads from a list whose pages may be short or empty although more follow, until it has `limit` items. */
export async function fillPage<Item>(
  after: string | undefined,
  limit: number,
  read: (part: { readonly cursor: string | undefined; readonly limit: number }) => Promise<Page<Item>>,
): Promise<Page<Item>> {
  const items: Item[] = [];
  for (let cursor = after, requests = 1; ; requests += 1) {
    const { items: more, nextCursor } = await read({ cursor, limit: limit - items.length });
    items.push(...more);
    if (nextCursor === null || items.length >= limit || requests === REQUESTS_MAX) return { items, nextCursor };
    cursor = nextCursor;
  }
}
