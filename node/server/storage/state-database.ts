import { z } from 'zod';
import type { Index } from '../../../raft/index.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { Job } from '../../../src/jobs/job.ts';
import {
  copiedLogKey,
  decodeRecord,
  encodeRecord,
  logKey,
  type RecordFormat,
  type StateRecord,
} from '../../../src/state/member.ts';
import { type Database, openDatabase } from '../../platform/fs/database.ts';
import { checkBeforeOpening, OPENING_BYTES } from '../../platform/leveldb/check-database.ts';
import { logNames } from '../../platform/leveldb/log-file.ts';
import { seal, unseal } from './sealed.ts';
import { indexRowsOf } from './state-index.ts';
import {
  APPLIED_KEY,
  COMPARED_RECORDS,
  EMPTY_RANGE,
  FINAL_JOB_PREFIX,
  FLUSHED_KEY,
  JOB_RECORDS,
  LIVE_RECORDS,
  recordLocationOf,
  TABLE_PREFIXES,
} from './state-keys.ts';
import { trimToPrefix } from './wal-prefix.ts';

export type StateDatabase = Database<string>;
export type DatabaseRow = [key: string, value: Uint8Array];
export type DatabaseSnapshot = ReturnType<StateDatabase['snapshot']>;

export interface RowRange {
  readonly gte?: string;
  readonly lt?: string;
  readonly reverse?: true;
  /** The number of rows of the first read. Later reads are larger, up to the default. */
  readonly step?: number;
  readonly snapshot?: DatabaseSnapshot;
}

export type StateOperation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: string };

const WRITE_BUFFER_BYTES = 16 * 1024 * 1024;
const CACHE_BYTES = 32 * 1024 * 1024;
const READ_ROWS = 256;
const COUNT_ROWS = 2048;
const READ_BYTES = 256 * 1024;

const FLUSH_TRIES = 100;

const JOB_ID_LENGTH = 36;

const OWN_VALUES = { gte: '!', lt: '#' } as const;

const appliedSchema = z.int().nonnegative();

/**
 * Verifies the tables that the start reads, and in a small state all others.
 * @throws Fault `corrupt`
 */
export async function checkStateDatabase(folder: string): Promise<void> {
  await checkBeforeOpening(folder, { ranges: [OWN_VALUES, ...LIVE_RECORDS], bytes: OPENING_BYTES });
}

export async function openStateDatabase(folder: string): Promise<StateDatabase> {
  await trimToPrefix(folder);
  return openDatabase<string>(folder, {
    keys: 'utf8',
    compression: 'snappy',
    writeBufferBytes: WRITE_BUFFER_BYTES,
    cacheBytes: CACHE_BYTES,
  });
}

export const encodeApplied: (applied: Index) => Uint8Array = seal;

/**
 * Returns the applied index of a database, or 0 for a new one.
 * @throws Fault `corrupt`, Rejection `wrongVersion`
 */
export async function readApplied(database: StateDatabase, snapshot?: DatabaseSnapshot): Promise<Index> {
  const stored = await database.get(APPLIED_KEY, snapshot === undefined ? {} : { snapshot });
  return stored === undefined ? 0 : unseal(stored, appliedSchema, 'the applied index');
}

export async function* readJobRows(database: StateDatabase): AsyncGenerator<DatabaseRow> {
  for (const range of JOB_RECORDS) yield* readRows(database, range);
}

/**
 * Makes everything that was written to a database durable, although ordinary writes are not synced. We use
 * CompactRange, which in LevelDB 1.20 first calls TEST_CompactMemTable (db_impl.cc) and so waits until the memtable is
 * a synced table named by the synced manifest. CompactRange reports no errors, but after a failure every later write
 * fails, so we make one write to detect that. It also skips the flush if a concurrent write merges the request into its
 * own batch, so we repeat it until the old write-ahead log is gone, which only a flush removes.
 */
export async function flushDatabase(database: StateDatabase): Promise<void> {
  const unflushed = await logNames(database.location);
  for (let tries = 0; tries < FLUSH_TRIES; tries += 1) {
    await database.compactRange(EMPTY_RANGE.start, EMPTY_RANGE.end);
    await database.put(FLUSHED_KEY, new Uint8Array(0));
    if (!(await logNames(database.location)).some((name) => unflushed.includes(name))) return;
  }
  throw new Fault('diskFailed', `LevelDB does not remove its write-ahead log in ${database.location}`);
}

export async function* readRows(database: StateDatabase, range: RowRange): AsyncGenerator<DatabaseRow> {
  const { step = READ_ROWS, ...options } = range;
  const iterator = database.iterator({ ...options, fillCache: false, highWaterMarkBytes: READ_BYTES });
  try {
    for (let size = step; ; size = Math.min(size * 2, READ_ROWS)) {
      const rows = await iterator.nextv(size);
      if (rows.length === 0) return;
      yield* rows;
    }
  } finally {
    await iterator.close();
  }
}

/** Returns the rows that are compared between members, from this key on. */
export async function* readCompared(
  database: StateDatabase,
  from: string,
  snapshot: DatabaseSnapshot,
): AsyncGenerator<DatabaseRow> {
  for (const { gte, lt } of COMPARED_RECORDS) {
    if (from < lt) yield* readRows(database, { gte: from > gte ? from : gte, lt, snapshot });
  }
}

/** Yields the rows of a range in batches. The next batch is read while the current one is processed. */
export async function* readParts(
  database: StateDatabase,
  range: Pick<RowRange, 'gte' | 'lt'>,
): AsyncGenerator<readonly DatabaseRow[]> {
  const iterator = database.iterator({ ...range, fillCache: false, highWaterMarkBytes: READ_BYTES });
  const read = (): Promise<DatabaseRow[]> => {
    const rows = iterator.nextv(READ_ROWS);
    // The read may fail before anyone awaits it, which must not count as an unhandled rejection.
    rows.catch(() => undefined);
    return rows;
  };
  let next = read();
  try {
    for (;;) {
      const rows = await next;
      if (rows.length === 0) return;
      next = read();
      yield rows;
    }
  } finally {
    // The last read must end before the iterator is closed. Its error was already thrown, or nobody wants its rows.
    await next.catch(() => undefined);
    await iterator.close();
  }
}

export async function countRows(database: StateDatabase, range: Pick<RowRange, 'gte' | 'lt'>): Promise<number> {
  const keys = database.keys({ ...range, fillCache: false, highWaterMarkBytes: READ_BYTES });
  try {
    let count = 0;
    for (;;) {
      const some = await keys.nextv(COUNT_ROWS);
      if (some.length === 0) return count;
      count += some.length;
    }
  } finally {
    await keys.close();
  }
}

/**
 * Returns the stored versions of jobs whose old index rows cannot be derived from these records. Only purged and
 * revived jobs leave such rows.
 */
export async function readFormerJobs(
  database: StateDatabase,
  records: Iterable<StateRecord>,
): Promise<ReadonlyMap<string, Job>> {
  const keys: string[] = [];
  for (const { table, key, value } of records) {
    if (table !== 'job' || (value !== null && (value.revivals ?? 0) === 0)) continue;
    keys.push(TABLE_PREFIXES.job + key, FINAL_JOB_PREFIX + key);
  }
  const former = new Map<string, Job>();
  if (keys.length === 0) return former;
  for (const stored of await database.getMany(keys)) {
    if (stored === undefined) continue;
    const job = decodeRecord('job', stored);
    former.set(job.id, job);
  }
  return former;
}

/**
 * Adds the database operations for a record. A job that becomes final moves to the table of final jobs, and one that
 * is retried moves back.
 * @param formerJobs the result of `readFormerJobs`
 */
export function addOperations(
  operations: StateOperation[],
  record: StateRecord,
  formerJobs: ReadonlyMap<string, Job>,
  format: RecordFormat,
): void {
  const place = recordLocationOf(record);
  // Check the table, because records of other tables, such as `revived`, can have the key of a job.
  const former = record.table === 'job' ? formerJobs.get(record.key) : undefined;
  if (former !== undefined) for (const { key } of indexRowsOf(former)) operations.push({ type: 'del', key });
  operations.push(
    record.value === null
      ? { type: 'del', key: place.key }
      : { type: 'put', key: place.key, value: encodeRecord(record.table, record.value, format) },
  );
  if (place.formerKey !== null) operations.push({ type: 'del', key: place.formerKey });
  if (record.value === null && former !== undefined) {
    for (const key of logLocationKeys(former)) operations.push({ type: 'del', key });
  }
  if (record.table === 'job' && record.value !== null) {
    for (const { key, value } of indexRowsOf(record.value)) operations.push({ type: 'put', key, value });
  }
}

/**
 * Returns the records to write, without the log locations of jobs that have been purged. `apply` cannot filter them,
 * because it cannot read final jobs.
 * @param changed all records of the batch, by their key in the database
 */
export async function withoutOrphans(
  database: StateDatabase,
  changed: ReadonlyMap<string, StateRecord>,
): Promise<readonly StateRecord[]> {
  const records = [...changed.values()];
  const unsure = new Set<string>();
  const gone = new Set<string>();
  for (const { table, key, value } of records) {
    if (table !== 'log' || value === null) continue;
    const job = key.slice(0, JOB_ID_LENGTH);
    const changedJob = changed.get(TABLE_PREFIXES.job + job);
    if (changedJob === undefined) unsure.add(job);
    else if (changedJob.value === null) gone.add(job);
  }
  const jobs = [...unsure];
  // Nearly all of these jobs are final by now, so we look among the final jobs first.
  const final = jobs.length === 0 ? [] : await database.getMany(jobs.map((job) => FINAL_JOB_PREFIX + job));
  const others = jobs.filter((_, i) => final[i] === undefined);
  const live = others.length === 0 ? [] : await database.getMany(others.map((job) => TABLE_PREFIXES.job + job));
  for (const [i, job] of others.entries()) if (live[i] === undefined) gone.add(job);
  if (gone.size === 0) return records;
  return records.filter(({ table, key }) => table !== 'log' || !gone.has(key.slice(0, JOB_ID_LENGTH)));
}

/** Returns the keys of the log locations of a job. */
function logLocationKeys({ id, past }: Job): readonly string[] {
  const keys = past.flatMap(({ attempt }) => [logKey(id, attempt), copiedLogKey(id, attempt)]);
  return keys.map((key) => TABLE_PREFIXES.log + key);
}
