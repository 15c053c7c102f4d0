import type { Timestamp } from '../../base/time.ts';
import type { ChangeEvent } from './change-event.ts';

/** What follows from a record of a table. All of it is derived when a record is put and when it is loaded. */
export interface TableOptions<Key, Value> {
  /** When the leader's `clock` command removes the record; null: never. */
  expiresAt?(value: Value): Timestamp | null;
  /** What is reported of each change of a record. A null value: it is gone. */
  event?(key: Key, value: Value | null): ChangeEvent;
  /** `entry`: only once for each entry of the log, with the record as it is at the end of the entry. */
  readonly eventPer?: 'change' | 'entry';
  /** How many records are kept: those that were put last. Their order is that in which they were put. */
  readonly newest?: number;
  /** Completes a record that an earlier version wrote without the fields of this one. */
  upgrade?(stored: Value): Value;
}

/** The records of one kind, by key. Only a `ChangeSet` and the loading of a state change them. */
export class Table<Name extends string, Key extends string, Value> extends Map<Key, Value> {
  /** In changes and in messages. */
  readonly name: Name;
  /** The first character of the keys of its records in the state database. */
  readonly letter: string;
  readonly options: TableOptions<Key, Value>;

  constructor(name: Name, letter: string, options: TableOptions<Key, Value> = {}) {
    super();
    this.name = name;
    this.letter = letter;
    this.options = options;
  }
}
