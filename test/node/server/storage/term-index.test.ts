import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TERM_ROWS, termKeysOf } from '../../../../node/server/storage/job-terms.ts';
import type { StateStore } from '../../../../node/server/storage/ports.ts';
import {
  addOperations,
  encodeApplied,
  openStateDatabase,
  type StateOperation,
  readFormerJobs,
} from '../../../../node/server/storage/state-database.ts';
import { APPLIED_KEY } from '../../../../node/server/storage/state-keys.ts';
import { openStateStore } from '../../../../node/server/storage/state-store.ts';
import { isFinal } from '../../../../src/jobs/job.ts';
import type { StateRecord } from '../../../../src/state/tables/tables.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { candidatesFor, collect, job, jobId, jobRecord } from './state-builders.ts';
import { tempFolder } from './temp-folder.ts';

/** Enough for several steps of a build. */
const JOBS = 400;
const history = Array.from({ length: JOBS }, (_, n) => jobRecord(jobId(n), 'failed'));
const purged = (n: number): StateRecord => ({ table: 'job', key: jobId(n), value: null });
const named = (n: number) => ({ name: `job ${jobId(n)}` });

async function write(folder: string, records: readonly StateRecord[], applied: number): Promise<void> {
  const store = await openStateStore(folder);
  await store.write(records, applied);
  await store.close();
}

/** Version 0.4.0 writes records and their index rows, and knows nothing of terms. */
async function writeWithoutTerms(folder: string, records: readonly StateRecord[], applied: number): Promise<void> {
  const database = await openStateDatabase(join(folder, 'state-1'));
  const former = await readFormerJobs(database, records);
  const operations: StateOperation[] = [{ type: 'put', key: APPLIED_KEY, value: encodeApplied(applied) }];
  for (const record of records) addOperations(operations, record, former, 'plain');
  await database.batch(operations);
  await database.close();
}

async function folderWithoutTerms(): Promise<string> {
  const folder = await tempFolder();
  await write(folder, [], 1);
  await writeWithoutTerms(folder, history, 2);
  return folder;
}

async function usesTerms(store: StateStore): Promise<boolean> {
  return (await candidatesFor(store, { name: 'no job has it' })).every((found) => !isFinal(found));
}

/** Waits for the build, and closes the store. */
async function expectExactTerms(folder: string, store: StateStore): Promise<void> {
  await waitUntil('the index to be complete', async () => (await usesTerms(store)) || null);
  const final = (await collect(store.jobs(null))).filter(isFinal);
  await store.close();
  const database = await openStateDatabase(join(folder, 'state-1'));
  onTestFinished(() => database.close());
  expect(await database.keys(TERM_ROWS).all()).toEqual(final.flatMap(termKeysOf).toSorted());
}

test('the terms of a job go when it is purged or retried', async () => {
  const folder = await tempFolder();
  await write(folder, history.slice(0, 3), 1);
  const store = await openStateStore(folder);
  await store.write([purged(0), { table: 'job', key: jobId(1), value: job(jobId(1), 'queued', 2, 1) }], 2);
  await expectExactTerms(folder, store);
});

test('a complete index is used at once after a restart', async () => {
  const folder = await tempFolder();
  await write(folder, history, 1);
  const ensureRoom = vi.fn(async () => {});
  const store = await openStateStore(folder, 0, ensureRoom);
  expect(await usesTerms(store)).toBe(true);
  await store.close();
  expect(ensureRoom).not.toHaveBeenCalled();
});

test('the store opens and finds all jobs before their terms are written', async () => {
  const folder = await folderWithoutTerms();
  const room = Promise.withResolvers<void>();
  const store = await openStateStore(folder, 0, () => room.promise);
  expect(await candidatesFor(store, named(7))).toContainEqual(history[7]?.value);
  room.resolve();
  await expectExactTerms(folder, store);
});

test('a job that is purged during a step of the build leaves no terms', async () => {
  const folder = await folderWithoutTerms();
  const stepHasRead = Promise.withResolvers<void>();
  const room = Promise.withResolvers<void>();
  const ensureRoom = vi.fn(async () => {});
  ensureRoom.mockImplementationOnce(() => {
    stepHasRead.resolve();
    return room.promise;
  });
  const store = await openStateStore(folder, 0, ensureRoom);
  await stepHasRead.promise;
  const written = store.write([purged(0)], 3);
  // The write must not end before the step, so it only gets a chance to.
  await Promise.race([store.flush(), new Promise((resolve) => setTimeout(resolve, 100))]);
  room.resolve();
  await written;
  await expectExactTerms(folder, store);
});

test('a build continues after a restart', async () => {
  const folder = await folderWithoutTerms();
  await (await openStateStore(folder)).close();
  await write(folder, [purged(1), jobRecord(jobId(JOBS), 'lost')], 3);
  await expectExactTerms(folder, await openStateStore(folder));
});

test('the terms are built again after an earlier version has added and purged jobs', async () => {
  const folder = await tempFolder();
  await write(folder, history, 1);
  const added = jobRecord(jobId(JOBS), 'lost');
  await writeWithoutTerms(folder, [purged(3), added], 2);
  const store = await openStateStore(folder);
  expect(await candidatesFor(store, named(JOBS))).toContainEqual(added.value);
  await expectExactTerms(folder, store);
});
