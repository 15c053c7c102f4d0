import { Fault } from '../../../src/base/errors.ts';
import { isFinal } from '../../../src/jobs/job.ts';
import {
  decodeRecord,
  FINAL_JOB_PREFIX,
  type StateRecord,
  type StateTable,
  TABLE_PREFIXES,
} from '../../../src/state/member.ts';

/**
 * The keys of the state database, in their order:
 *
 *     !NAME          the store's own values
 *     #…             the index (state-index.ts)
 *     aKEY … zKEY    records of the tables of levels 1 and 2
 *     {TABLE}KEY     records of later tables
 */
export { FINAL_JOB_PREFIX, TABLE_PREFIXES };

export const APPLIED_KEY = '!applied';
export const FLUSHED_KEY = '!flushed';
/** The version of the rows in `INDEX_ROWS`. */
export const INDEX_VERSION_KEY = '!index';
export const INDEX_ROWS = { gte: '#', lt: '$' } as const;
/** All records, of every table. */
export const ALL_RECORDS = { gte: 'a', lt: '~' } as const;
/**
 * All records except final jobs, log locations and the audit log. The ranges also cover the keys that no table has, so
 * that a node refuses to start with records that it would otherwise ignore.
 */
export const LIVE_RECORDS = [
  { gte: INDEX_ROWS.lt, lt: TABLE_PREFIXES.log },
  { gte: 'g', lt: TABLE_PREFIXES.audit },
  { gte: '{' },
] as const;
/**
 * The records that are equal on all members at the same log index. Log locations are excluded: whether one is kept for
 * a job that was purged and then retried depends on which changes are written together.
 */
export const COMPARED_RECORDS = [
  { gte: 'a', lt: TABLE_PREFIXES.log },
  { gte: FINAL_JOB_PREFIX, lt: '~' },
] as const;
/** The records of live and final jobs. */
export const JOB_RECORDS = [
  { gte: FINAL_JOB_PREFIX, lt: 'g' },
  { gte: TABLE_PREFIXES.job, lt: 'k' },
] as const;
/** An empty range after all keys. */
export const EMPTY_RANGE = { start: '~', end: '~~' } as const;

const TABLES = new Map(Object.entries(TABLE_PREFIXES).map(([table, prefix]) => [prefix, table as StateTable]));
TABLES.set(FINAL_JOB_PREFIX, 'job');

/** Returns the key of a record in the database. For a job, this is the key that it has until it is final. */
export function databaseKey(table: StateTable, key: string): string {
  return TABLE_PREFIXES[table] + key;
}

/**
 * Returns the table of a key in the database.
 * @throws Fault `corrupt` if this program does not know the table
 */
export function tableOf(key: string): StateTable {
  const table = TABLES.get(prefixOf(key));
  if (table !== undefined) return table;
  throw new Fault('corrupt', `the state contains a key of an unknown table: ${JSON.stringify(key)}`);
}

/**
 * Decodes a row of the database.
 * @throws as `tableOf` and `decodeRecord`
 */
export function recordOf([key, value]: readonly [string, Uint8Array]): StateRecord {
  const table = tableOf(key);
  return { table, key: key.slice(prefixOf(key).length), value: decodeRecord(table, value) } as StateRecord;
}

function prefixOf(key: string): string {
  return key.startsWith('{') ? key.slice(0, key.indexOf('}') + 1) : key.charAt(0);
}

/** Where a record is stored in the database. */
export interface RecordLocation {
  readonly key: string;
  /** The key under which an older version of the record may exist and must be deleted. */
  readonly formerKey: string | null;
}

export function recordLocationOf(record: StateRecord): RecordLocation {
  const key = databaseKey(record.table, record.key);
  if (record.table !== 'job') return { key, formerKey: null };
  const final = FINAL_JOB_PREFIX + record.key;
  return record.value !== null && isFinal(record.value) ? { key: final, formerKey: key } : { key, formerKey: final };
}
