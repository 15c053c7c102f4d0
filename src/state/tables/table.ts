import { compactValue } from '../../base/compact-value.ts';
import { assert } from '../../base/errors.ts';
import type { Timestamp } from '../../base/time.ts';
import type { ChangeEvent } from './change-event.ts';
import type { LimitCounting } from './holdings.ts';
import { type IndexRule, RecordIndex } from './record-index.ts';
import { levelOfTable, type TableName } from './table-names.ts';

/** What follows from a record of a table. All of it is derived when a record is put and when it is loaded. */
export interface TableOptions<Key, Value> {
  /** Returns when the leader's `clock` command removes the record, or null if it never does. */
  expiresAt?(value: Value): Timestamp | null;
  /** Returns the event for a change of a record. The value is null if the record was removed. */
  event?(key: Key, value: Value | null): ChangeEvent;
  /**
   * With `entry`, the event is reported only once for each entry of the log, with the record as it is at the end of the
   * entry.
   */
  readonly eventPer?: 'change' | 'entry';
  /** The number of most recently put records that are kept. Each record needs the log `index` at which it was put. */
  readonly newest?: number;
  /** The limits that all projects share and that the table's records count towards. */
  readonly counts?: readonly LimitCounting<Value>[];
  /** Whether the table grows with history, so that it must not fill the memory of a member. */
  readonly isHistory?: boolean;
  /** Completes a record of an earlier version. Digests of the state must apply it too, so only the core can use it. */
  upgrade?(stored: Value): Value;
}

/** The records of one kind, by key. Only a `ChangeSet` and the loading of a state change them. */
export class Table<Name extends TableName, Key extends string, Value> extends Map<Key, Value> {
  /** The name of the table. It is stored in keys and compared between members, so it must never change. */
  readonly name: Name;
  /** The lowest level of the cluster at which the table's records may be written. */
  readonly level: number;
  readonly options: TableOptions<Key, Value>;
  readonly #indexes: Pick<RecordIndex<unknown>, 'change' | 'clear'>[] = [];
  /** The record that was compacted last. The next one has many equal strings, which need not be interned again. */
  #lastCompacted: Value | undefined;

  constructor(name: Name, options: TableOptions<Key, Value> = {}) {
    super();
    this.name = name;
    this.level = levelOfTable(name);
    this.options = options;
  }

  /** Adds indexes to a table that is still empty. They are available as `by.NAME`. */
  withIndexes<Index extends string>(
    rules: Readonly<Record<Index, IndexRule<Value>>>,
  ): this & { readonly by: Readonly<Record<Index, RecordIndex<Value>>> } {
    assert(this.size === 0, 'indexes are added before the first record');
    const indexes = Object.entries<IndexRule<Value>>(rules).map(
      ([name, rule]) => [name, new RecordIndex(this, rule)] as const,
    );
    this.#indexes.push(...indexes.map(([, index]) => index));
    return Object.assign(this, { by: Object.fromEntries(indexes) as Record<Index, RecordIndex<Value>> });
  }

  /**
   * Returns the key and value to store. In tables with indexes, which grow with history, they are compacted to save
   * memory.
   */
  compact(key: Key, value: Value): { readonly key: Key; readonly value: Value } {
    if (this.#indexes.length === 0) return { key, value };
    const earlier = this.get(key);
    this.#lastCompacted = compactValue(value, earlier ?? this.#lastCompacted);
    return { key: earlier === undefined ? compactValue(key) : key, value: this.#lastCompacted };
  }

  override set(key: Key, value: Value): this {
    this.#changeIndexes(key, value);
    return super.set(key, value);
  }

  override delete(key: Key): boolean {
    this.#changeIndexes(key, undefined);
    return super.delete(key);
  }

  override clear(): void {
    for (const index of this.#indexes) index.clear();
    super.clear();
  }

  #changeIndexes(key: Key, after: Value | undefined): void {
    if (this.#indexes.length === 0) return;
    const before = this.get(key);
    for (const index of this.#indexes) index.change(key, before, after);
  }
}
