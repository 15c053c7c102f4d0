import { compactValue } from '../../base/compact-value.ts';
import { assert } from '../../base/errors.ts';
import { type Feature, FEATURES, FIRST_LEVEL, levelHas } from '../../base/features.ts';
import type { Timestamp } from '../../base/time.ts';
import type { ChangeEvent } from './change-event.ts';
import type { Counting } from './holdings.ts';
import { type IndexRule, RecordIndex } from './record-index.ts';

/** What follows from a record of a table. All of it is derived when a record is put and when it is loaded. */
export interface TableOptions<Key, Value> {
  /** When the leader's `clock` command removes the record; null: never. */
  expiresAt?(value: Value): Timestamp | null;
  /** What is reported of each change of a record. A null value: it is gone. */
  event?(key: Key, value: Value | null): ChangeEvent;
  /** `entry`: only once for each entry of the log, with the record as it is at the end of the entry. */
  readonly eventPer?: 'change' | 'entry';
  /** How many of the records that were put last are kept. Each needs the log `index` at which it was put. */
  readonly newest?: number;
  /** The limits that all projects share and that its records count towards. */
  readonly counts?: readonly Counting<Value>[];
  /** Completes a record that an earlier version wrote without the fields of this one. */
  upgrade?(stored: Value): Value;
}

/** How the keys of a table begin in the state database (docs/internals/formats.md#tables). */
export type TableStorage =
  /** With `{NAME}`. `feature` introduces the table. */
  | { readonly feature: Feature }
  /** With one letter. This is only for the tables of levels 1 and 2, which use all letters. */
  | { readonly letter: string };

const TABLE_NAME = /^[a-z][A-Za-z0-9]{0,31}$/;

/** The records of one kind, by key. Only a `ChangeSet` and the loading of a state change them. */
export class Table<Name extends string, Key extends string, Value> extends Map<Key, Value> {
  /** It is stored in keys and compared between members, so it must never change. */
  readonly name: Name;
  /** What precedes the key of each record in the state database. */
  readonly prefix: string;
  /** The lowest level of the cluster at which its records may be written. */
  readonly level: number;
  readonly options: TableOptions<Key, Value>;
  readonly #indexes: Pick<RecordIndex<unknown>, 'change' | 'clear'>[] = [];

  constructor(name: Name, options: TableStorage & TableOptions<Key, Value>) {
    super();
    assert(TABLE_NAME.test(name), `the table name ${name} is in camel case and has at most 32 characters`);
    this.name = name;
    this.options = options;
    if ('letter' in options) {
      assert(/^[a-z]$/.test(options.letter), `the table ${name} has one letter in lower case`);
      this.prefix = options.letter;
      this.level = FIRST_LEVEL;
    } else {
      const level = FEATURES[options.feature];
      assert(levelHas(level, 'namedTables'), `the table ${name} is not older than named tables`);
      this.prefix = `{${name}}`;
      this.level = level;
    }
  }

  /** Adds indexes to a table that is still empty. They are available as `by.NAME`. */
  withIndexes<Index extends string>(
    rules: Readonly<Record<Index, IndexRule<Value>>>,
  ): this & { readonly by: Readonly<Record<Index, RecordIndex<Value>>> } {
    const indexes = Object.entries<IndexRule<Value>>(rules).map(
      ([name, rule]) => [name, new RecordIndex(this, rule)] as const,
    );
    this.#indexes.push(...indexes.map(([, index]) => index));
    return Object.assign(this, { by: Object.fromEntries(indexes) as Record<Index, RecordIndex<Value>> });
  }

  /** Returns the form in which a record is put into the table. Tables with indexes grow with history, so memory counts. */
  compact(key: Key, value: Value): { readonly key: Key; readonly value: Value } {
    if (this.#indexes.length === 0) return { key, value };
    const earlier = this.get(key);
    return { key: earlier === undefined ? compactValue(key) : key, value: compactValue(value, earlier) };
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
