import { describe, expect, test, vi } from 'vitest';
import { flushDatabase, openStateDatabase } from '../../../../node/server/storage/state-database.ts';
import { openStateStore } from '../../../../node/server/storage/state-store.ts';
import type { Incarnation, NodeId } from '../../../../src/base/ids.ts';
import type { EndedAttempt } from '../../../../src/jobs/job.ts';
import { copiedLogKey, logKey } from '../../../../src/state/tables/records.ts';
import type { StateRecord } from '../../../../src/state/tables/tables.ts';
import { collect, job, jobId } from './state-builders.ts';
import { tempFolder } from './temp-folder.ts';

const A = jobId(1);
const B = jobId(2);
const PLACE = { blob: 'sha256:aa', at: 0, times: 1, stdout: 2, stderr: 3 };

const ATTEMPT: EndedAttempt = {
  attempt: 1,
  runner: 'r' as NodeId,
  incarnation: 'i' as Incarnation,
  assignedAt: 1,
  state: 'ended',
  outcome: 'succeeded',
  startedAt: 1,
  endedAt: 2,
  exitCode: 0,
  signal: null,
  reason: null,
  usage: null,
};

function ended(id: string): StateRecord {
  return { table: 'job', key: id, value: { ...job(id, 'succeeded'), past: [ATTEMPT] } };
}
const gone = (id: string): StateRecord => ({ table: 'job', key: id, value: null });
const log = (id: typeof A): StateRecord => ({ table: 'log', key: logKey(id, 1), value: PLACE });

describe("the location of a job's log", () => {
  test('is kept as long as the job, also after a restart', async () => {
    const folder = await tempFolder();
    const store = await openStateStore(folder);
    await store.write([ended(A), ended(B)], 1);
    const copy: StateRecord = { table: 'log', key: copiedLogKey(A, 1), value: PLACE };
    await store.write([log(A), copy, log(B)], 2);
    await store.write([gone(A)], 3);
    await store.close();
    const again = await openStateStore(folder);
    for (const key of [logKey(A, 1), copiedLogKey(A, 1)]) expect(await again.get('log', key)).toBeNull();
    expect(await again.get('log', logKey(B, 1))).toEqual(PLACE);
    // A start does not read them.
    expect((await collect(again.load())).flat()).toEqual([]);
    await again.close();
  });

  test('is not stored for a job that was purged, in the same write or before', async () => {
    const store = await openStateStore(await tempFolder());
    await store.write([ended(A), ended(B)], 1);
    await store.write([gone(A)], 2);
    await store.write([log(A)], 3);
    await Promise.all([store.write([log(B)], 4), store.write([gone(B)], 5)]);
    for (const id of [A, B]) expect(await store.get('log', logKey(id, 1))).toBeNull();
    await store.close();
  });

  test('is kept when the job is retried', async () => {
    const store = await openStateStore(await tempFolder());
    await store.write([{ table: 'job', key: A, value: { ...job(A, 'running'), past: [ATTEMPT] } }], 1);
    await store.write([log(A)], 2);
    await store.write([ended(A)], 3);
    await store.flush();
    expect(await store.get('log', logKey(A, 1))).toEqual(PLACE);
    await store.close();
  });
});

test('a flush that LevelDB has skipped is repeated, but not forever', async () => {
  await using database = await openStateDatabase(await tempFolder());
  await database.put('key', new Uint8Array(2_000_000));
  const compact = vi.spyOn(database, 'compactRange').mockResolvedValueOnce();
  await flushDatabase(database);
  expect(compact).toHaveBeenCalledTimes(2);
  expect(Number(database.getProperty('leveldb.approximate-memory-usage'))).toBeLessThan(1_000_000);
  compact.mockResolvedValue();
  await expect(flushDatabase(database)).rejects.toMatchObject({ code: 'diskFailed' });
});
