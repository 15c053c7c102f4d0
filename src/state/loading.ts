import { assert } from '../base/errors.ts';
import type { JobId } from '../base/ids.ts';
import { isFinal, waitsForDependencies, type UnfinishedJob } from '../jobs/job.ts';
import { expectKnownLevel, levelOf } from './tables/cluster-level.ts';
import { allocate, enterJob, holdsRunner, setExpiry, setScheduleDue } from './tables/derived.ts';
import { countRecord } from './tables/holdings.ts';
import { followUpKey } from './tables/records.ts';
import type { ClusterState } from './tables/state.ts';
import type { Table } from './tables/table.ts';
import { type StateRecord, type StateTable, throwWithoutLayer } from './tables/tables.ts';

/**
 * Loads one record of the state database. Groups must come before jobs, because a group limits how many of its jobs may
 * run; otherwise the order does not matter. Call `finishLoading` after the last record.
 * @throws Rejection `wrongVersion` when a newer program wrote the state, or one with further layers
 */
export function loadRecord(state: ClusterState, record: StateRecord): void {
  if (record.value === null) return;
  switch (record.table) {
    case 'cluster':
      expectKnownLevel(levelOf({ cluster: record.value }));
      state.cluster = record.value;
      break;
    case 'job':
      if (isFinal(record.value)) break;
      state.jobs.set(record.value.id, record.value);
      state.holdings.liveJobs.add(record.value.plan.project, 1);
      // Jobs that hold a runner are entered when all runners are loaded. They are few compared with those that wait.
      if (!holdsRunner(record.value)) enterJob(state, record.value);
      break;
    case 'log':
    case 'audit':
      break;
    default:
      loadRow(state, state.tables.get(record.table) ?? throwWithoutLayer(record.table), record.key, record.value);
  }
}

function loadRow<Value>(
  state: ClusterState,
  table: Table<StateTable, string, Value>,
  storedKey: string,
  stored: Value,
): void {
  const { key, value } = table.compact(storedKey, table.options.upgrade?.(stored) ?? stored);
  countRecord(state.holdings, table.options.counts ?? [], table.get(key) ?? null, value);
  table.set(key, value);
  setExpiry(state, table, key, value);
}

/**
 * Derives the parts of the state that need all records. This blocks the event loop, so only short work belongs here.
 */
export function finishLoading(state: ClusterState): void {
  for (const table of state.tables.values()) {
    if (table.options.newest !== undefined) sortByIndex(table as Map<string, { readonly index: number }>);
  }
  for (const record of state.runners.values()) allocate(state, record);
  for (const job of state.jobs.values()) if (holdsRunner(job)) enterJob(state, job);
  for (const { semaphores } of state.leasedPermits.values()) state.relations.countLeased(semaphores, 1);
  // Queued jobs were loaded before all settings were known, so their shares are determined again.
  state.use.regroup();
  dropMetDependencies(state);
  for (const [key, { at }] of state.followUps) state.followUpOrder.set({ kind: 'followUp', key, at });
  for (const [name, schedule] of state.schedules) setScheduleDue(state, name, schedule);
}

/** Restores the order in which records were put; those of one entry are ordered by key. */
function sortByIndex<Value extends { readonly index: number }>(records: Map<string, Value>): void {
  const sorted = [...records].toSorted(([a, { index: i }], [b, { index: j }]) => i - j || (a < b ? -1 : 1));
  records.clear();
  for (const [key, record] of sorted) records.set(key, record);
}

/**
 * After a load, removes the dependencies that were met since the records of the waiting jobs were written. Whether a
 * job was notified of an end follows from its sequence, because the follow-up of an end visits the dependents in that
 * order, and a job that was revived since has a later sequence than all that depended on it before.
 */
function dropMetDependencies(state: ClusterState): void {
  const { jobs, relations } = state;
  const met = new Map<JobId, Set<JobId>>();
  for (const on of relations.awaited()) {
    const isNotified = wasNotifiedOfEnd(state, on);
    if (isNotified === null) continue;
    for (const id of relations.dependentsOf(on).values()) {
      const job = jobs.get(id);
      if (job === undefined || !isNotified(job)) continue;
      const ends = met.get(id) ?? new Set();
      met.set(id, ends.add(on));
    }
  }
  for (const [id, ends] of met) {
    const before = jobs.get(id);
    assert(before !== undefined && waitsForDependencies(before), 'a job that waits for others is in memory');
    const after = { ...before, missing: before.missing.filter((on) => !ends.has(on)) };
    assert(after.missing.length > 0, 'a job whose dependencies are all met was written as such');
    jobs.set(id, after);
    relations.meet(before, after);
  }
}

/** Returns a test for whether a dependent was notified of an end of this job, or null if none was. */
function wasNotifiedOfEnd(
  { jobs, followUps }: ClusterState,
  on: JobId,
): ((dependent: UnfinishedJob) => boolean) | null {
  const live = jobs.get(on);
  if (live !== undefined) return (live.revivals ?? 0) === 0 ? null : ({ sequence }) => sequence < live.sequence;
  const followUp = followUps.get(followUpKey('dependents', on));
  if (followUp?.kind !== 'dependents') return () => true;
  const { since = 0, after = 0 } = followUp;
  return ({ sequence }) => sequence < since || sequence <= after;
}
