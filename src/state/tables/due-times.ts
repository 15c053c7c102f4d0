import { assert } from '../../base/errors.ts';
import { compareText } from '../../base/text.ts';
import type { Timestamp } from '../../base/time.ts';

/** Something that becomes due. */
export interface Due<Kind extends string = string> {
  readonly kind: Kind;
  readonly key: string;
  readonly at: Timestamp;
}

interface HeapItem<Kind> {
  readonly kind: Kind;
  readonly key: string;
  /** The element's index in the heap. */
  place: number;
}

/**
 * The times at which things become due, one for each kind and key. The order is total, so that every replica processes
 * them in the same order. This is a binary heap in which each element knows its index, so it can be moved or deleted in
 * place. The times are in an array of their own, because V8 would box each timestamp that is stored in a field.
 */
export class DueTimes<Kind extends string = string> {
  readonly #known = new Map<Kind, Map<string, HeapItem<Kind>>>();
  readonly #heap: HeapItem<Kind>[] = [];
  readonly #times: Timestamp[] = [];

  get size(): number {
    return this.#heap.length;
  }

  set({ kind, key, at }: Due<Kind>): void {
    const sameKind = this.#known.get(kind) ?? new Map<string, HeapItem<Kind>>();
    const known = sameKind.get(key);
    if (known !== undefined) {
      this.#settle(known, at, known.place);
      return;
    }
    const item = { kind, key, place: this.#heap.length };
    sameKind.set(key, item);
    this.#known.set(kind, sameKind);
    this.#heap.push(item);
    this.#times.push(at);
    this.#settle(item, at, item.place);
  }

  delete(kind: Kind, key: string): void {
    const sameKind = this.#known.get(kind);
    const item = sameKind?.get(key);
    if (item === undefined) return;
    sameKind?.delete(key);
    const last = this.#heap.pop();
    const lastAt = this.#times.pop();
    assert(last !== undefined && lastAt !== undefined, 'a known item is in the heap');
    if (last !== item) this.#settle(last, lastAt, item.place);
  }

  get(kind: Kind, key: string): Timestamp | null {
    const item = this.#known.get(kind)?.get(key);
    return item === undefined ? null : (this.#times[item.place] ?? null);
  }

  first(): Due<Kind> | null {
    const [item] = this.#heap;
    const [at] = this.#times;
    return item === undefined || at === undefined ? null : { kind: item.kind, key: item.key, at };
  }

  /** Returns up to `limit` of the items that are due by `at`, in order. */
  firstUntil(at: Timestamp, limit: number): readonly Due<Kind>[] {
    const found: Due<Kind>[] = [];
    for (let due = this.first(); due !== null && due.at <= at && found.length < limit; due = this.first()) {
      found.push(due);
      this.delete(due.kind, due.key);
    }
    for (const due of found) this.set(due);
    return found;
  }

  /** Puts an element at `place`, which is free, and moves it from there to where it belongs. */
  #settle(item: HeapItem<Kind>, at: Timestamp, place: number): void {
    this.#sink(item, at, this.#rise(item, at, place));
  }

  #rise(item: HeapItem<Kind>, at: Timestamp, from: number): number {
    let place = from;
    while (place > 0) {
      const above = (place - 1) >> 1;
      if (!this.#comesBefore(item, at, above)) break;
      this.#move(above, place);
      place = above;
    }
    return place;
  }

  #sink(item: HeapItem<Kind>, at: Timestamp, from: number): void {
    let place = from;
    for (;;) {
      const below = this.#earlierBelow(place);
      if (below === null || this.#comesBefore(item, at, below)) break;
      this.#move(below, place);
      place = below;
    }
    this.#heap[place] = item;
    this.#times[place] = at;
    item.place = place;
  }

  #earlierBelow(place: number): number | null {
    const left = 2 * place + 1;
    const right = left + 1;
    if (left >= this.#heap.length) return null;
    const item = this.#heap[right];
    return item !== undefined && this.#comesBefore(item, this.#times[right] ?? 0, left) ? right : left;
  }

  #move(from: number, to: number): void {
    const item = this.#heap[from] as HeapItem<Kind>;
    this.#heap[to] = item;
    this.#times[to] = this.#times[from] as Timestamp;
    item.place = to;
  }

  #comesBefore(item: HeapItem<Kind>, at: Timestamp, place: number): boolean {
    const other = this.#heap[place] as HeapItem<Kind>;
    return (at - (this.#times[place] as Timestamp) || compareItems(item, other)) < 0;
  }
}

function compareItems(a: HeapItem<string>, b: HeapItem<string>): number {
  return compareText(a.kind, b.kind) || compareText(a.key, b.key);
}
