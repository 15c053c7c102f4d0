import type { Job } from '../../../src/jobs/job.ts';
import { copiedLogKey, logKey } from '../../../src/state/tables/log-key.ts';
import type { StateRecord } from '../../../src/state/tables/tables.ts';
import type { StateDatabase } from './state-database.ts';
import { FINAL_JOB_PREFIX, TABLE_PREFIXES } from './state-keys.ts';

const JOB_ID_LENGTH = 36;

/**
 * Returns the records to write, without the log locations of jobs that are no longer kept. `apply` cannot detect those.
 * @param changed by table and key, all that changes at once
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
  // Nearly all of these jobs are final by now.
  const final = jobs.length === 0 ? [] : await database.getMany(jobs.map((job) => FINAL_JOB_PREFIX + job));
  const others = jobs.filter((_, i) => final[i] === undefined);
  const live = others.length === 0 ? [] : await database.getMany(others.map((job) => TABLE_PREFIXES.job + job));
  for (const [i, job] of others.entries()) if (live[i] === undefined) gone.add(job);
  if (gone.size === 0) return records;
  return records.filter(({ table, key }) => table !== 'log' || !gone.has(key.slice(0, JOB_ID_LENGTH)));
}

/** Returns the keys of the log locations of a job. */
export function logKeysOf({ id, past }: Job): readonly string[] {
  const keys = past.flatMap(({ attempt }) => [logKey(id, attempt), copiedLogKey(id, attempt)]);
  return keys.map((key) => TABLE_PREFIXES.log + key);
}
