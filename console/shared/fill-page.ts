import type { Page } from '../../src/api/views/views.ts';

/** The maximum number of requests for one page. After that, the user can continue with the next page. */
const REQUESTS_MAX = 32;

/**
 * Repeats a list request until it has `limit` items, the list ends, or `REQUESTS_MAX` is reached. Filtered lists need
 * this, because their pages may be short or empty although more items follow.
 */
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
