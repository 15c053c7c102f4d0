import { BLOB_LIMITS } from './limits.ts';

interface BatchLimits {
  readonly batchBytes: number;
  readonly batchBlobs: number;
}

/**
 * Collects small blobs, or the files that contain them, for one read or write. The items of a batch share its syncs and
 * its round trips to other machines.
 */
export class BlobBatch<Item> {
  items: Item[] = [];
  readonly #limits: BatchLimits;
  #bytes = 0;

  constructor(limits: BatchLimits = BLOB_LIMITS) {
    this.#limits = limits;
  }

  /**
   * Adds an item. If it does not fit, it begins the next batch, and the full batch is returned; otherwise returns null.
   */
  add(item: Item, size: number): Item[] | null {
    const { batchBlobs, batchBytes } = this.#limits;
    const isFull = this.items.length === batchBlobs || (this.#bytes + size > batchBytes && this.items.length > 0);
    const full = isFull ? this.items : null;
    if (isFull) {
      this.items = [];
      this.#bytes = 0;
    }
    this.items.push(item);
    this.#bytes += size;
    return full;
  }
}

/** Divides items, in their order, into batches within the limits. A larger item is a batch of its own. */
export function* inBatches<Item>(
  items: Iterable<Item>,
  sizeOf: (item: Item) => number,
  limits?: BatchLimits,
): Generator<Item[], void> {
  const batch = new BlobBatch<Item>(limits);
  for (const item of items) {
    const full = batch.add(item, sizeOf(item));
    if (full !== null) yield full;
  }
  if (batch.items.length > 0) yield batch.items;
}
