import { isFinal } from '../../../src/jobs/job.ts';
import { type StateRecord, type StateTable, TABLE_LETTERS } from '../../../src/state/tables/tables.ts';

/**
 * The keys of the state database: the table's letter and the record's key. Final jobs have a separate letter, so that
 * they need not be read at the start. Keys of the store itself begin with `!`, those of the index (state-index.ts) with
 * `#`. Both sort before every table.
 */
export { TABLE_LETTERS };
export const FINAL_JOB_LETTER = 'f';

export const APPLIED_KEY = '!applied';
export const FLUSHED_KEY = '!flushed';
/** The version of the rows in `INDEX_ROWS`. */
export const INDEX_VERSION_KEY = '!index';
export const INDEX_ROWS = { gte: '#', lt: '$' } as const;
/** All records, of every table. */
export const ALL_RECORDS = { gte: 'a', lt: '~' } as const;
/** All records except final jobs, log locations and the audit log. */
export const LIVE_RECORDS = [
  { gte: 'a', lt: TABLE_LETTERS.log },
  { gte: 'g', lt: TABLE_LETTERS.audit },
] as const;
/**
 * Records that are equal on all members at the same log index. Log locations are not: whether one is kept for a job that
 * was purged and then tried again depends on which changes are written together.
 */
export const COMPARED_RECORDS = [
  { gte: 'a', lt: TABLE_LETTERS.log },
  { gte: FINAL_JOB_LETTER, lt: '~' },
] as const;
/** An empty range after all keys. */
export const EMPTY_RANGE = { start: '~', end: '~~' } as const;

const TABLES = new Map(Object.entries(TABLE_LETTERS).map(([table, letter]) => [letter, table as StateTable]));
TABLES.set(FINAL_JOB_LETTER, 'job');

/** Returns the table of a key, or null if the table is unknown. */
export function tableOf(key: string): StateTable | null {
  return TABLES.get(key.charAt(0)) ?? null;
}

/** Of live and final jobs. */
export const JOB_RECORDS = [
  { gte: FINAL_JOB_LETTER, lt: 'g' },
  { gte: TABLE_LETTERS.job, lt: 'k' },
] as const;

export function isJobKey(key: string): boolean {
  return tableOf(key) === 'job';
}

export interface Place {
  readonly at: string;
  /** The key under which an older version of the record may exist and must be deleted. */
  readonly not: string | null;
}

export function placeOf(record: StateRecord): Place {
  if (record.table !== 'job') return { at: TABLE_LETTERS[record.table] + record.key, not: null };
  const live = TABLE_LETTERS.job + record.key;
  const final = FINAL_JOB_LETTER + record.key;
  return record.value !== null && isFinal(record.value) ? { at: final, not: live } : { at: live, not: final };
}
