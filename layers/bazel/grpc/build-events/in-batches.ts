import { abortable } from '../../../../src/async/wait.ts';

export interface InBatchesOptions<Item> {
  readonly sizeOf: (item: Item) => number;
  /** A batch ends with the item that reaches this size. */
  readonly maxSize: number;
  /** How long a batch waits for more items after the first. */
  readonly waitMs: number;
  /** Returns whether a batch ends with this item, without waiting for more. */
  readonly isLast: (item: Item) => boolean;
  /** Makes the generator throw the signal's reason, even while it waits for the next item. */
  readonly signal: AbortSignal;
}

/**
 * Groups items that arrive shortly after each other. At most one item beyond the current batch is read from the source.
 */
export async function* inBatches<Item>(
  items: AsyncIterable<Item>,
  { sizeOf, maxSize, waitMs, isLast, signal }: InBatchesOptions<Item>,
): AsyncGenerator<readonly Item[], void> {
  const iterator = items[Symbol.asyncIterator]();
  const read = (): Promise<IteratorResult<Item>> => {
    const next = abortable(iterator.next(), signal);
    // The promise may reject before anything awaits it; the next `await` reports the error.
    next.catch(() => undefined);
    return next;
  };
  for (let next = read(); ;) {
    const first = await next;
    if (first.done === true) return;
    const batch = [first.value];
    let size = sizeOf(first.value);
    let last = first.value;
    const late = Promise.withResolvers<'late'>();
    const timer = setTimeout(() => late.resolve('late'), waitMs);
    next = read();
    while (size < maxSize && !isLast(last)) {
      // A failure of the source ends this batch. The next round awaits the same promise again, and throws the error.
      const more = await Promise.race([next, late.promise]).catch(() => 'failed' as const);
      if (typeof more === 'string' || more.done === true) break;
      last = more.value;
      batch.push(last);
      size += sizeOf(last);
      next = read();
    }
    clearTimeout(timer);
    yield batch;
  }
}
