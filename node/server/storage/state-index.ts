import { z } from 'zod';
import type { JobId } from '../../../src/base/ids.ts';
import { BUILD_LABEL } from '../../../src/jobs/action-labels.ts';
import { isFinal, type Job, keptUntil } from '../../../src/jobs/job.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import { decodeRecord, Tables } from '../../../src/state/member.ts';
import type { Database } from '../../platform/fs/database.ts';
import type { JobsAmong, KeptJob } from './ports.ts';
import { seal, unseal } from './sealed.ts';
import { FINAL_JOB_PREFIX, INDEX_ROWS, INDEX_VERSION_KEY, TABLE_PREFIXES, tableOf } from './state-keys.ts';

/**
 * Index rows, by which jobs with a property are found without reading all jobs. They are derived from the jobs and
 * written and deleted in the same batch. Snapshots do not contain them. An index with another version is rebuilt.
 *
 *     #e · end of its retention, milliseconds in 16 digits · job id → index of its record         final jobs
 *     #s · state · NUL · job id                                                                   final jobs
 *     #g · group's id · NUL · job id                                                              jobs of a group
 *     #p · parent's id · NUL · job id                                                             children
 *     #n · id of the job that waits · NUL · job id                                                with `awaitedBy`
 *     #j · project · NUL · job id                                                                 of named projects
 *     #d · schedule · NUL · job id                                                                of schedules
 *     #q · queue · NUL · job id                                                                   of named queues
 *     #i · label `invocation` · NUL · job id                                                      actions of a build
 *
 * Earlier versions keep these rows too. Further properties, such as the default project, are in job-terms.ts.
 */
const INDEX_VERSION = 4;
/**
 * An earlier version with the same rows, but without some of those of jobs that were retried and became final again.
 */
const VERSION_WITH_GAPS = 3;
const KEPT_UNTIL = '#e';
const INDEX_PREFIXES: Readonly<Record<JobsAmong['by'], string>> = {
  finalState: '#s',
  group: '#g',
  parent: '#p',
  awaitedBy: '#n',
  project: '#j',
  queue: '#q',
  schedule: '#d',
  invocation: '#i',
};
const NOTHING = new Uint8Array(0);
/** A string that sorts after every id. */
const AFTER_IDS = '~';
const TIME_DIGITS = 16;
const JOB_ID_LENGTH = 36;
/** The number of rows in one batch when the index is rebuilt. */
const REBUILD_ROWS = 1000;
const REVIVED = new Tables().revived;

export const KEPT_UNTIL_ROWS = { gte: KEPT_UNTIL, lt: '#f' } as const;

export const PROJECT_ROWS = { gte: INDEX_PREFIXES.project, lt: '#k' } as const;

export interface IndexRow {
  readonly key: string;
  readonly value: Uint8Array;
}

export function indexRowsOf(job: Job): IndexRow[] {
  const { id, plan, state } = job;
  const keys: string[] = [];
  if (plan.project !== DEFAULT_NAME) keys.push(prefixOf('project', plan.project) + id);
  if (plan.queue !== DEFAULT_NAME) keys.push(prefixOf('queue', plan.queue) + id);
  if (plan.group !== null) keys.push(prefixOf('group', plan.group) + id);
  if (plan.parent !== null) keys.push(prefixOf('parent', plan.parent) + id);
  if (plan.awaitedBy !== undefined) keys.push(prefixOf('awaitedBy', plan.awaitedBy) + id);
  if (job.schedule !== undefined) keys.push(prefixOf('schedule', job.schedule.name) + id);
  const invocation = job.spec.labels?.[BUILD_LABEL];
  if (invocation !== undefined) keys.push(prefixOf('invocation', invocation) + id);
  const rows = keys.map((key) => ({ key, value: NOTHING }));
  if (!isFinal(job)) return rows;
  rows.push({ key: prefixOf('finalState', state) + id, value: NOTHING });
  rows.push({ key: keptUntilKey(keptUntil(job), id), value: Buffer.from(String(job.index)) });
  return rows;
}

function keptUntilKey(until: number, id: JobId): string {
  return KEPT_UNTIL + String(until).padStart(TIME_DIGITS, '0') + id;
}

/** Returns the range of the rows of final jobs whose retention ends after that of this one. */
export function keptAfter({ until, id }: KeptJob): { readonly gte: string; readonly lt: string } {
  return { ...KEPT_UNTIL_ROWS, gte: `${keptUntilKey(until, id)}\0` };
}

/** Returns the project in a key of `PROJECT_ROWS`. */
export function projectOfRow(key: string): string {
  return key.slice(INDEX_PREFIXES.project.length, -JOB_ID_LENGTH - 1);
}

/** Returns what the keys of the jobs with a property begin with. */
export function indexPrefix({ by, value }: JobsAmong): string {
  return prefixOf(by, value);
}

function prefixOf(by: JobsAmong['by'], value: string): string {
  return `${INDEX_PREFIXES[by]}${value}\0`;
}

function jobIdOf(key: string): JobId {
  return key.slice(-JOB_ID_LENGTH) as JobId;
}

export function keptJobOf([key, value]: readonly [string, Uint8Array]): KeptJob {
  return {
    id: jobIdOf(key),
    index: Number(Buffer.from(value).toString()),
    until: Number(key.slice(2, -JOB_ID_LENGTH)),
  };
}

/** Returns the index rows for rows of records. */
export function indexRowsOfAll(rows: readonly (readonly [string, Uint8Array])[]): IndexRow[] {
  return rows.flatMap(([key, value]) => (tableOf(key) === 'job' ? indexRowsOf(decodeRecord('job', value)) : []));
}

export function encodeIndexVersion(): Uint8Array {
  return seal(INDEX_VERSION);
}

/**
 * Completes or rebuilds the index if it is missing or has another version.
 * @param revivedKept how many records of retried jobs the state keeps at most
 */
export async function ensureIndex(
  database: Database<string>,
  rowsOfJobs: () => AsyncIterable<[string, Uint8Array]>,
  revivedKept: number = REVIVED.options.newest ?? 0,
): Promise<void> {
  const stored = await database.get(INDEX_VERSION_KEY);
  const version = stored === undefined ? null : unseal(stored, z.int(), 'the version of the index');
  if (version === INDEX_VERSION) return;
  if (version !== VERSION_WITH_GAPS || !(await fillGaps(database, revivedKept)))
    await rebuildIndex(database, rowsOfJobs());
  await database.put(INDEX_VERSION_KEY, encodeIndexVersion());
}

/**
 * Writes the rows of all jobs that were retried and became final again, which takes much less time than reading all
 * jobs. Returns false if there may be more of these jobs than the state has records of.
 */
async function fillGaps(database: Database<string>, revivedKept: number): Promise<boolean> {
  const prefix = TABLE_PREFIXES.revived;
  const revived = await database.keys({ gte: prefix, lt: prefix + AFTER_IDS }).all();
  if (revived.length >= revivedKept) return false;
  for (let from = 0; from < revived.length; from += REBUILD_ROWS) {
    const ids = revived.slice(from, from + REBUILD_ROWS).map(jobIdOf);
    const keys = ids.flatMap((id) => [TABLE_PREFIXES.job + id, FINAL_JOB_PREFIX + id]);
    const values = await database.getMany(keys);
    await writeIndexRows(
      database,
      keys.flatMap((key, at) => (values[at] === undefined ? [] : [[key, values[at]]])),
    );
  }
  return true;
}

async function rebuildIndex(database: Database<string>, jobs: AsyncIterable<[string, Uint8Array]>): Promise<void> {
  // The version is deleted first, so that an earlier program that is installed again does not use an incomplete index
  // either.
  await database.del(INDEX_VERSION_KEY);
  await database.clear(INDEX_ROWS);
  let rows: [string, Uint8Array][] = [];
  for await (const row of jobs) {
    if (rows.push(row) < REBUILD_ROWS) continue;
    await writeIndexRows(database, rows);
    rows = [];
  }
  await writeIndexRows(database, rows);
}

async function writeIndexRows(
  database: Database<string>,
  jobs: readonly (readonly [string, Uint8Array])[],
): Promise<void> {
  await database.batch(indexRowsOfAll(jobs).map((row) => ({ type: 'put', ...row })));
}
