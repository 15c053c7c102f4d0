import TinyQueue from 'tinyqueue';
import type { Sees } from '../../access/grants.ts';
import { beginsId, endsId } from '../../base/object-names.ts';
import { SINGLE_TERM, HASH_PREFIX_LENGTH, hashPrefixTerm, idEndTerm } from './index-rules.ts';
import type { IndexTerm, RecordIndex, IndexSelection } from './record-index.ts';
import type { OrderBoundary } from './sorted-keys.ts';

export interface ListedRecord {
  readonly id: string;
  readonly project: string;
}

type Source<Value> = Pick<IndexSelection<Value>, 'size' | 'before'>;

/** Selections that together contain every record that a filter accepts. It is undefined if the filter was not given. */
export type Narrowing<Value> = readonly Source<Value>[] | undefined;

/** Describes the records that a list wants, and the indexes of one state that lead to them. */
export interface RecordListing<Value> {
  readonly by: Readonly<Record<'all' | 'project', RecordIndex<Value>>>;
  readonly sees: Sees;
  readonly project: string | undefined;
  /** Only the smallest of these is read, so `matches` must check every filter. */
  readonly narrowings: readonly Narrowing<Value>[];
  readonly matches: (value: Value) => boolean;
  /** The end of the previous page. */
  readonly before: OrderBoundary<Value>;
  /** Compares records in the order of the indexes. By default they are ordered by id. */
  readonly compare?: (a: Value, b: Value) => number;
}

export interface Examined<Value> {
  readonly record: Value;
  readonly isMatch: boolean;
}

/**
 * Yields the records that the narrowest filter leaves, newest first. Records that do not match are yielded too, so that
 * the caller can pause after any number of reads. The state must not change during the iteration.
 * @param after the last record of an earlier iteration, which may have been removed since, or null to begin with the
 *   newest
 */
export function newestRecords<Value extends ListedRecord>(
  { by, sees, project, narrowings, matches, before, compare = compareIds }: RecordListing<Value>,
  after: Value | null,
): IteratorObject<Examined<Value>, undefined> {
  const projects = project === undefined ? by.project.terms().map(String).toArray() : [project];
  const visible = projects.filter((name) => sees(name));
  const seesAll = project === undefined && visible.length === projects.length;
  let narrowest: readonly Source<Value>[] = seesAll
    ? [by.all.of(SINGLE_TERM)]
    : visible.map((name) => by.project.of(name));
  for (const sources of narrowings) {
    if (sources !== undefined && sizeOf(sources) < sizeOf(narrowest)) narrowest = sources;
  }
  const wanted = new Set(visible);
  const place: OrderBoundary<Value> = after === null ? before : (record) => compare(record, after) < 0;
  const candidates = narrowest.map((source) => source.before(place));
  return mergeDescending(candidates, compare).map((record) => ({
    record,
    isMatch: wanted.has(record.project) && matches(record),
  }));
}

/** Returns the narrowing for a filter that accepts one value, or any of several. */
export function narrowToTerms<Value>(
  index: RecordIndex<Value>,
  terms: IndexTerm | readonly IndexTerm[] | undefined,
): Narrowing<Value> {
  return terms === undefined ? undefined : [...new Set([terms].flat())].map((term) => index.of(term));
}

/**
 * Returns the narrowing for a filter that accepts all hashes with a prefix. The terms of the index come from
 * `hashPrefixTerm`.
 */
export function narrowToHashPrefix<Value>(index: RecordIndex<Value>, text: string | undefined): Narrowing<Value> {
  if (text === undefined) return undefined;
  if (text.length >= HASH_PREFIX_LENGTH) return [index.of(hashPrefixTerm(text))];
  return narrowToTerms(
    index,
    index
      .terms()
      .filter((term) => String(term).startsWith(text))
      .toArray(),
  );
}

/** Returns whether a user who types the text may mean the record with this id. */
export function matchesId(id: string, text: string): boolean {
  return endsId(id, text) || beginsId(id, text);
}

/** Returns the narrowing for `matchesId`, in a table that is ordered by id. */
export function narrowToSimilarId<Value extends ListedRecord>(
  by: Readonly<Record<'all' | 'idEnd', RecordIndex<Value>>>,
  text: string,
): readonly Source<Value>[] {
  function* withBeginning(place: OrderBoundary<Value> = () => true): Generator<Value, undefined> {
    const isUpToBeginning = ({ id }: Value): boolean => id < text || id.startsWith(text);
    for (const value of by.all.of(SINGLE_TERM).before((record) => place(record) && isUpToBeginning(record))) {
      if (!beginsId(value.id, text)) return;
      yield value;
    }
  }
  // The prefix source claims the size 0, because all its records match and so none is read in vain.
  return [by.idEnd.of(idEndTerm(text)), { size: 0, before: withBeginning }];
}

/** Merges sources that are in descending order. A record that several sources have is yielded once. */
function* mergeDescending<Value>(
  sources: readonly Iterator<Value, undefined>[],
  compare: (a: Value, b: Value) => number,
): Generator<Value, undefined> {
  const heads = new TinyQueue<{ readonly source: Iterator<Value, undefined>; readonly value: Value }>([], (a, b) =>
    compare(b.value, a.value),
  );
  const advance = (source: Iterator<Value, undefined>): void => {
    const { value } = source.next();
    if (value !== undefined) heads.push({ source, value });
  };
  for (const source of sources) advance(source);
  let previous: Value | undefined;
  for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
    if (head.value !== previous) yield head.value;
    previous = head.value;
    advance(head.source);
  }
}

function compareIds(a: ListedRecord, b: ListedRecord): number {
  return Number(a.id > b.id) - Number(a.id < b.id);
}

function sizeOf(sources: readonly { readonly size: number }[]): number {
  return sources.reduce((sum, { size }) => sum + size, 0);
}
