import { assert } from '../../base/errors.ts';
import { type OrderBoundary, SortedKeys } from './sorted-keys.ts';

export type IndexTerm = string | number;

export interface IndexRule<Value> {
  /** Returns the term under which a record is found, or null if the index leaves the record out. */
  termOf(value: Value): IndexTerm | null;
  /** Orders the records with one term. Keys decide ties, and decide the whole order if this function is absent. */
  compare?(a: Value, b: Value): number;
}

/** The records that have one term. The table must not change during an iteration. */
export interface IndexSelection<Value> {
  readonly size: number;
  /** Yields the records from a place on, in order. Without a place, it yields all. */
  from(place?: OrderBoundary<Value>): IteratorObject<Value, undefined>;
  /** Yields the records before a place, in reverse order. Without a place, it yields all. */
  before(place?: OrderBoundary<Value>): IteratorObject<Value, undefined>;
}

const NOTHING: IndexSelection<never> = { size: 0, from: () => [].values(), before: () => [].values() };

/**
 * Finds the records of a table by a term, without reading the others. The order is total and depends only on the
 * records, so a replica that has loaded its state finds the same as one that has applied the whole log.
 *
 * The index holds keys, so a change of a record costs nearly nothing unless it changes the term or the order.
 */
export class RecordIndex<Value> {
  readonly #table: ReadonlyMap<string, Value>;
  readonly #rule: IndexRule<Value>;
  /** Many terms have only one record, whose key is stored as it is. */
  readonly #terms = new Map<IndexTerm, string | SortedKeys<string>>();

  constructor(table: ReadonlyMap<string, Value>, rule: IndexRule<Value>) {
    this.#table = table;
    this.#rule = rule;
  }

  /** Yields the terms in an order that may differ between replicas. */
  terms(): IteratorObject<IndexTerm, undefined> {
    return this.#terms.keys();
  }

  of(term: IndexTerm): IndexSelection<Value> {
    const keys = this.#keysOf(term);
    if (keys === null) return NOTHING;
    const recordOf = (key: string): Value => this.#recordOf(key);
    return {
      size: keys.size,
      from: (place = () => false) => keys.from((key) => place(recordOf(key))).map(recordOf),
      before: (place = () => true) => keys.before((key) => place(recordOf(key))).map(recordOf),
    };
  }

  /**
   * Updates the index, and must be called before the table changes. `before` is undefined for a new record, and `after`
   * for a removed one.
   */
  change(key: string, before: Value | undefined, after: Value | undefined): void {
    const from = before === undefined ? null : this.#rule.termOf(before);
    const to = after === undefined ? null : this.#rule.termOf(after);
    if (before !== undefined && from !== null) {
      if (after !== undefined && from === to && (this.#rule.compare?.(before, after) ?? 0) === 0) return;
      this.#remove(from, key, before);
    }
    if (after !== undefined && to !== null) this.#add(to, key, after);
  }

  clear(): void {
    this.#terms.clear();
  }

  #add(term: IndexTerm, key: string, value: Value): void {
    const keys = this.#keysOf(term);
    keys?.insertAt(this.#placeOf(key, value), key);
    this.#terms.set(term, keys ?? key);
  }

  #remove(term: IndexTerm, key: string, value: Value): void {
    const keys = this.#keysOf(term);
    assert(keys !== null, 'an index has the term of each record of its table');
    if (keys.size === 1) this.#terms.delete(term);
    else keys.deleteAt(this.#placeOf(key, value));
  }

  #keysOf(term: IndexTerm): SortedKeys<string> | null {
    const known = this.#terms.get(term) ?? null;
    return typeof known === 'string' ? new SortedKeys(known) : known;
  }

  #placeOf(key: string, value: Value): OrderBoundary<string> {
    return (other) => {
      const order = this.#rule.compare?.(this.#recordOf(other), value) ?? 0;
      return order === 0 ? other < key : order < 0;
    };
  }

  #recordOf(key: string): Value {
    return this.#table.get(key) as Value;
  }
}
