import TinyQueue from 'tinyqueue';
import { assert } from '../base/errors.ts';

export interface HeapEntry {
  /** The entry's index in the heap, or -1 if it is not in the heap. Only the heap changes it. */
  heapIndex: number;
}

/** A heap whose entries can be moved and removed. Between two calls, the sort key of at most one entry may change. */
export class IndexedHeap<Entry extends HeapEntry> {
  readonly #entries: Entry[] = [];
  readonly #compare: (a: Entry, b: Entry) => number;

  constructor(compare: (a: Entry, b: Entry) => number) {
    this.#compare = compare;
  }

  get length(): number {
    return this.#entries.length;
  }

  peek(): Entry | undefined {
    return this.#entries[0];
  }

  /** Adds the entry, or moves it to where it belongs after a change. */
  put(entry: Entry): void {
    assert(entry.heapIndex === -1 || this.#entries[entry.heapIndex] === entry, 'an entry knows its place in the heap');
    if (entry.heapIndex === -1) this.#set(this.#entries.length, entry);
    this.#moveUp(entry);
    this.#moveDown(entry);
  }

  remove(entry: Entry): void {
    const index = entry.heapIndex;
    if (index === -1) return;
    assert(this.#entries[index] === entry, 'an entry knows its place in the heap');
    entry.heapIndex = -1;
    const last = this.#entries.pop();
    if (last === undefined || last === entry) return;
    this.#set(index, last);
    this.put(last);
  }

  /** Yields the entries in order, at a cost that depends only on how many are taken. The heap must not change. */
  *values(): Generator<Entry, undefined> {
    const entries = this.#entries;
    const at = (index: number): Entry => entries[index] as Entry;
    // Each entry comes after its parent, so the next one is among the children of those that were yielded.
    const reached = new TinyQueue<number>([], (a, b) => this.#compare(at(a), at(b)));
    if (entries.length > 0) reached.push(0);
    for (let index = reached.pop(); index !== undefined; index = reached.pop()) {
      yield at(index);
      for (const child of [2 * index + 1, 2 * index + 2]) if (child < entries.length) reached.push(child);
    }
    return undefined;
  }

  #moveUp(entry: Entry): void {
    while (entry.heapIndex > 0) {
      const index = entry.heapIndex;
      const parent = this.#entries[(index - 1) >> 1] as Entry;
      if (this.#compare(parent, entry) <= 0) return;
      this.#set(parent.heapIndex, entry);
      this.#set(index, parent);
    }
  }

  #moveDown(entry: Entry): void {
    for (;;) {
      const index = entry.heapIndex;
      const left = this.#entries[2 * index + 1];
      const right = this.#entries[2 * index + 2];
      if (left === undefined) return;
      const child = right !== undefined && this.#compare(right, left) < 0 ? right : left;
      if (this.#compare(entry, child) <= 0) return;
      this.#set(child.heapIndex, entry);
      this.#set(index, child);
    }
  }

  #set(index: number, entry: Entry): void {
    this.#entries[index] = entry;
    entry.heapIndex = index;
  }
}
