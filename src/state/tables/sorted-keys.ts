/** The size of a chunk: small enough that moving its keys is cheap, large enough that there are few chunks. */
const CHUNK_KEYS = 512;

/** A place in an order, given as a test that holds for all keys before that place and for no others. */
export type OrderBoundary<Key> = (key: Key) => boolean;

/**
 * Keys in an order that only the caller knows. Unlike a `SortedRun`, this class stores nothing beside each key, so an
 * entry takes about ten bytes. The keys must not change during an iteration.
 */
export class SortedKeys<Key> {
  /** The keys in order, divided into chunks. No chunk is empty. */
  #chunks: Key[][];
  #size = 1;

  constructor(first: Key) {
    this.#chunks = [[first]];
  }

  get size(): number {
    return this.#size;
  }

  insertAt(place: OrderBoundary<Key>, key: Key): void {
    const { at, chunk, offset } = this.#find(place);
    this.#size += 1;
    if (chunk.length < CHUNK_KEYS) {
      // A copy has no spare capacity, which would be most of the memory of the many short chunks.
      this.#chunks[at] = chunk.toSpliced(offset, 0, key);
      return;
    }
    // After an append, the usual case, the previous chunk stays full.
    const middle = offset === chunk.length ? offset : chunk.length >> 1;
    const all = chunk.toSpliced(offset, 0, key);
    this.#chunks = this.#chunks.toSpliced(at, 1, all.slice(0, middle), all.slice(middle));
  }

  /** Removes the first key that is not before the place. There must be one. */
  deleteAt(place: OrderBoundary<Key>): void {
    const { at, chunk, offset } = this.#find(place);
    this.#size -= 1;
    if (chunk.length === 1) this.#chunks.splice(at, 1);
    else chunk.splice(offset, 1);
  }

  /** Yields the keys from the place on, in order. */
  *from(place: OrderBoundary<Key>): Generator<Key, undefined> {
    const start = this.#find(place);
    for (let at = start.at; at < this.#chunks.length; at += 1) {
      const chunk = this.#chunks[at] ?? [];
      for (let i = at === start.at ? start.offset : 0; i < chunk.length; i += 1) yield chunk[i] as Key;
    }
  }

  /** Yields the keys before the place, in reverse order. */
  *before(place: OrderBoundary<Key>): Generator<Key, undefined> {
    const start = this.#find(place);
    for (let at = start.at; at >= 0; at -= 1) {
      const chunk = this.#chunks[at] ?? [];
      for (let i = (at === start.at ? start.offset : chunk.length) - 1; i >= 0; i -= 1) yield chunk[i] as Key;
    }
  }

  /** Returns the position of the first key that is not before the place, or else the end of the last chunk. */
  #find(place: OrderBoundary<Key>): { readonly at: number; readonly chunk: Key[]; readonly offset: number } {
    const last = this.#chunks.at(-1) ?? [];
    if (last.length === 0 || place(last.at(-1) as Key)) {
      return { at: Math.max(0, this.#chunks.length - 1), chunk: last, offset: last.length };
    }
    const at = countBefore(this.#chunks, (chunk) => place(chunk.at(-1) as Key));
    const chunk = this.#chunks[at] ?? last;
    return { at, chunk, offset: countBefore(chunk, place) };
  }
}

function countBefore<Item>(items: readonly Item[], place: OrderBoundary<Item>): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (place(items[middle] as Item)) low = middle + 1;
    else high = middle;
  }
  return low;
}
