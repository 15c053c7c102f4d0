/** Returns the first `limit` records as a page. Reads one more record to find out whether another page follows. */
export function firstPage<Value, View>(
  records: IteratorObject<Value, undefined>,
  limit: number,
  toView: (value: Value) => View,
  cursorOf: (last: Value) => string,
): { readonly items: View[]; readonly nextCursor: string | null } {
  const found = records.take(limit + 1).toArray();
  const last = found.length > limit ? found[limit - 1] : undefined;
  return {
    items: found.slice(0, limit).map((value) => toView(value)),
    nextCursor: last === undefined ? null : cursorOf(last),
  };
}
