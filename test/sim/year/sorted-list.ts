/** Items in an order in which no two are equal. It stands in for an index of LevelDB. */
export class SortedList<Key, Item extends Key> {
  readonly #compare: (a: Key, b: Key) => number;
  readonly #items: Item[] = [];

  constructor(compare: (a: Key, b: Key) => number) {
    this.#compare = compare;
  }

  get size(): number {
    return this.#items.length;
  }

  add(item: Item): void {
    this.#items.splice(this.#positionAfter(item), 0, item);
  }

  /** @param item must be in the list */
  remove(item: Item): void {
    this.#items.splice(this.#positionAfter(item) - 1, 1);
  }

  /** @param after null begins with the first item */
  page(after: Key | null, limit: number): readonly Item[] {
    const start = after === null ? 0 : this.#positionAfter(after);
    return this.#items.slice(start, start + limit);
  }

  #positionAfter(key: Key): number {
    let low = 0;
    let high = this.#items.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(this.#items[middle] as Item, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export function compareTexts(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
