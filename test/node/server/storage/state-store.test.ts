import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { GroupId } from '../../../../src/base/ids.ts';
import { createGroup } from '../../../../src/jobs/group.ts';
import { FINAL_STATES } from '../../../../src/jobs/job.ts';
import { REPLICA_LIMITS } from '../../../../node/server/replica/limits.ts';
import { seal } from '../../../../node/server/storage/sealed.ts';
import { openStateDatabase, readJobRows } from '../../../../node/server/storage/state-database.ts';
import { ensureIndex } from '../../../../node/server/storage/state-index.ts';
import type { StateStore } from '../../../../node/server/storage/ports.ts';
import type { StateRecord } from '../../../../src/state/tables/tables.ts';
import { openStateStore } from '../../../../node/server/storage/state-store.ts';
import { collect, contents, job, jobId, jobRecord, nodeRecord } from './state-builders.ts';
import { AMONG, isAmong, jobsOf, takeChanges } from './state-model.ts';
import { crashCopy, tempFolder } from './temp-folder.ts';

const A = jobId(1);
const B = jobId(2);
const C = jobId(3);

describe('records', () => {
  test('are stored across restarts with the applied index', async () => {
    const folder = await tempFolder();
    const store = await openStateStore(folder);
    expect(store.applied).toBe(0);
    await store.write([nodeRecord('n', '1'), jobRecord(A, 'queued')], 7);
    await store.write([nodeRecord('n', '2'), { table: 'job', key: B, value: null }], 9);
    expect(store.applied).toBe(9);
    await store.close();
    const again = await openStateStore(folder);
    expect(await contents(again)).toEqual({ applied: 9, records: [jobRecord(A, 'queued'), nodeRecord('n', '2')] });
    await again.close();
  });

  test('of one group are written with their last value', async () => {
    const store = await openStateStore(await tempFolder());
    await Promise.all([
      store.write([jobRecord(A, 'queued', 1), jobRecord(B, 'queued', 2)], 1),
      store.write([jobRecord(A, 'running', 3)], 2),
      store.write([jobRecord(A, 'succeeded', 4), { table: 'job', key: B, value: null }], 3),
    ]);
    expect(await contents(store)).toEqual({ applied: 3, records: [jobRecord(A, 'succeeded', 4)] });
    await store.close();
  });

  test('of groups are loaded before those of jobs, which need them', async () => {
    const store = await openStateStore(await tempFolder());
    const spec = { name: null, project: 'p', labels: {}, maxRunning: 1, onFailure: 'continue' } as const;
    const group = createGroup(jobId(9) as string as GroupId, spec, 'admin', { at: 1, index: 1 });
    await store.write([jobRecord(A, 'queued'), { table: 'group', key: group.id, value: group }], 1);
    const tables = (await collect(store.load())).flat().map(({ table }) => table);
    expect(tables).toEqual(['group', 'job']);
    await store.close();
  });

  test('can be read before they are written', async () => {
    const store = await openStateStore(await tempFolder());
    await store.write([jobRecord(A, 'queued', 1), jobRecord(B, 'queued', 1)], 1);
    const writing = store.write([jobRecord(A, 'running', 2), { table: 'job', key: B, value: null }], 2);
    expect(store.applied).toBe(1);
    expect(await store.get('job', A)).toEqual(job(A, 'running', 2));
    expect(await store.get('job', B)).toBeNull();
    await writing;
    expect(await store.get('job', A)).toEqual(job(A, 'running', 2));
    expect(await store.get('job', B)).toBeNull();
    await store.close();
  });

  test('are written in the order of the calls', async () => {
    const store = await openStateStore(await tempFolder());
    const ended: number[] = [];
    const calls = Array.from({ length: 300 }, (_, at) =>
      store.write([nodeRecord('n', String(at))], at + 1).then(() => ended.push(at)),
    );
    await Promise.all(calls);
    expect(ended).toEqual(Array.from({ length: 300 }, (_, at) => at));
    expect(await store.get('node', 'n')).toMatchObject({ version: '299' });
    await store.close();
  });

  test('are collected, and written when they are read or when there are enough', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const store = await openStateStore(await tempFolder());
    void store.write([jobRecord(A, 'queued', 1)], 1);
    await store.get('job', B);
    expect(store.applied).toBe(0);
    expect(await collect(store.jobs(null))).toEqual([job(A, 'queued', 1)]);
    expect(store.applied).toBe(1);
    const many = Array.from({ length: 2048 }, (_, at) => jobRecord(jobId(at), 'queued'));
    await store.write(many, 2);
    const waiting = store.write([jobRecord(A, 'running', 3)], 3);
    vi.advanceTimersByTime(50);
    await waiting;
    expect(store.applied).toBe(3);
    void store.write([jobRecord(A, 'succeeded', 4)], 4);
    await store.close();
    expect(store.applied).toBe(4);
  });

  test('of many entries do not wait for the timer, however few records they change', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const store = await openStateStore(await tempFolder());
    await store.write([jobRecord(A, 'queued', 1)], REPLICA_LIMITS.unwrittenEntries / 2);
    expect(store.applied).toBe(REPLICA_LIMITS.unwrittenEntries / 2);
    await store.close();
  });

  test('costs: that arrive during a write are collected too, and read from memory meanwhile', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    let writes = 0;
    const store = await openStateStore(await tempFolder(), 0, async () => void (writes += 1));
    const first = store.write([jobRecord(A, 'queued', 1), jobRecord(B, 'queued', 1)], 1);
    vi.advanceTimersByTime(50);
    void store.write([jobRecord(A, 'running', 2)], 2);
    const read = await Promise.all([store.get('job', A), store.get('job', B)]);
    expect(read).toEqual([job(A, 'running', 2), job(B, 'queued', 1)]);
    await first;
    const last = store.write([jobRecord(A, 'succeeded', 3)], 3);
    vi.advanceTimersByTime(50);
    await last;
    expect(writes).toBe(2);
    expect(store.applied).toBe(3);
    await store.close();
  });

  test('costs: that wait for a slow write share the next one, also when they are due or read', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    let writes = 0;
    const store = await openStateStore(await tempFolder(), 0, async () => void (writes += 1));
    const counts: Promise<number>[] = [];
    for (let index = 1; index <= 10; index += 1) {
      void store.write([jobRecord(jobId(index), 'succeeded', index)], index);
      if (index % 2 === 0) counts.push(store.countFinal());
      else vi.advanceTimersByTime(50);
    }
    expect(await Promise.all(counts)).toEqual([10, 10, 10, 10, 10]);
    expect(writes).toBe(2);
    expect(store.applied).toBe(10);
    await store.close();
  });

  test('are not read with an earlier value after their write has failed', async () => {
    const failures = [null, new Error('no room')];
    const store = await openStateStore(await tempFolder(), 0, async () => {
      const failure = failures.shift();
      if (failure instanceof Error) throw failure;
    });
    await store.write([jobRecord(A, 'queued', 1)], 1);
    await expect(store.write([jobRecord(A, 'succeeded', 2)], 2)).rejects.toThrow('no room');
    expect(await store.get('job', A)).toEqual(job(A, 'succeeded', 2));
    await expect(store.countFinal()).rejects.toThrow('no room');
    await store.close();
    expect(store.applied).toBe(1);
  });

  test('must have an increasing applied index', async () => {
    const store = await openStateStore(await tempFolder());
    await store.write([], 5);
    expect(() => store.write([], 4)).toThrow('applied index');
    await store.close();
  });
});

describe('final jobs', () => {
  test.each(FINAL_STATES)(
    'that are %s are not loaded but found, and come back when they are retried',
    async (state) => {
      const folder = await tempFolder();
      const store = await openStateStore(folder);
      await store.write([jobRecord(A, 'running', 1)], 1);
      expect((await collect(store.load())).flat()).toEqual([jobRecord(A, 'running', 1)]);
      await store.write([jobRecord(A, state, 2)], 2);
      expect((await collect(store.load())).flat()).toEqual([]);
      expect(await store.get('job', A)).toEqual(job(A, state, 2));
      expect(await collect(store.jobs(null))).toEqual([job(A, state, 2)]);
      await store.close();
      const again = await openStateStore(folder);
      expect((await collect(again.load())).flat()).toEqual([]);
      await again.write([jobRecord(A, 'queued', 3)], 3);
      expect((await collect(again.load())).flat()).toEqual([jobRecord(A, 'queued', 3)]);
      expect(await collect(again.jobs(null))).toEqual([job(A, 'queued', 3)]);
      await again.write([{ table: 'job', key: A, value: null }], 4);
      expect(await again.get('job', A)).toBeNull();
      expect(await collect(again.jobs(null))).toEqual([]);
      await again.close();
    },
  );
});

describe('final jobs by the end of their retention', () => {
  const FIRST = [jobRecord(A, 'failed', 4), jobRecord(B, 'queued', 5), jobRecord(C, 'succeeded', 6)];

  test('are sorted by it, and removed with their records', async () => {
    const store = await openStateStore(await tempFolder());
    await store.write(FIRST, 6);
    expect((await store.firstToExpire(9)).map(({ id, index }) => [id, index])).toEqual([
      [A, 4],
      [C, 6],
    ]);
    expect(await store.firstToExpire(1)).toHaveLength(1);
    void store.write([{ table: 'job', key: A, value: job(A, 'queued', 7, 1) }], 7);
    void store.write([{ table: 'job', key: C, value: null }], 8);
    expect(await store.countFinal()).toBe(0);
    await store.write([{ table: 'job', key: A, value: job(A, 'failed', 9, 1) }], 9);
    expect(await store.firstToExpire(9)).toMatchObject([{ id: A, index: 9 }]);
    await store.close();
  });

  test.each(['gone', 'of another version'])('are found again where the index is %s', async (what) => {
    const folder = await tempFolder();
    const store = await openStateStore(folder);
    await store.write(FIRST, 6);
    const kept = await store.firstToExpire(9);
    await store.close();
    const database = await openStateDatabase(join(folder, 'state-1'));
    const [stale = ''] = await database.keys({ gte: '#e', lt: '$' }).all();
    expect(stale).not.toBe('');
    await database.batch([
      { type: 'del', key: stale },
      { type: 'put', key: `${stale.slice(0, -1)}x`, value: new Uint8Array(0) },
    ]);
    if (what === 'gone') await database.del('!index');
    else await database.put('!index', seal(0));
    await database.close();
    const again = await openStateStore(folder);
    expect(await again.firstToExpire(9)).toEqual(kept);
    await again.close();
  });
});

describe('jobs that were retried and became final again', () => {
  const jobs = [0, 4, 8].map((n) => job(jobId(n), 'failed', 3, 1));
  const jobRecords = jobs.map((value): StateRecord => ({ table: 'job', key: value.id, value }));
  const revivedRecords = jobs.map(({ id }): StateRecord => ({ table: 'revived', key: id, value: { index: 3 } }));
  const newestFirst = jobs.toReversed();

  async function expectListed(store: StateStore): Promise<void> {
    for (const among of AMONG) {
      const expected = newestFirst.filter((each) => isAmong(each, among));
      expect(await collect(store.jobsAmong(among, null)), `${among.by} ${among.value}`).toEqual(expected);
    }
    expect(await store.countFinal()).toBe(jobs.length);
  }

  test('are listed, also when their records are written in any order', async () => {
    const store = await openStateStore(await tempFolder());
    await store.write(jobRecords, 1);
    await store.write([...jobRecords, ...revivedRecords], 2);
    await expectListed(store);
    await store.close();
  });

  test.each([
    { what: 'few', revivedKept: 4 },
    { what: 'more than the state has records of', revivedKept: 2 },
  ])('are listed again after the upgrade of an index without them: $what', async ({ revivedKept }) => {
    const folder = await tempFolder();
    const store = await openStateStore(folder);
    await store.write([...jobRecords, ...revivedRecords.slice(0, revivedKept)], 1);
    await store.close();
    const database = await openStateDatabase(join(folder, 'state-1'));
    await database.clear({ gte: '#', lt: '$' });
    await database.put('!index', seal(3));
    await ensureIndex(database, () => readJobRows(database), revivedKept);
    await database.close();
    const again = await openStateStore(folder);
    await expectListed(again);
    await again.close();
  });
});

describe('jobs with a common property', () => {
  test.each(AMONG)('are found by $by $value, newest first, from below an id', async (among) => {
    const store = await openStateStore(await tempFolder());
    const states = ['queued', ...FINAL_STATES] as const;
    const records = Array.from({ length: 900 }, (_, n) => jobRecord(jobId(n), states[n % states.length]!, n));
    await store.write(records, 900);
    const expected = jobsOf(takeChanges(new Map(), records)).filter((each) => isAmong(each, among));
    expect(expected.length).toBeGreaterThan(100);
    expect(await collect(store.jobsAmong(among, null))).toEqual(expected);
    const before = expected[60]!.id;
    expect(await collect(store.jobsAmong(among, before))).toEqual(expected.slice(61));
    expect(await collect(store.jobsAmong(among, '\uffff'))).toEqual(expected);
    for await (const { id } of store.jobsAmong(among, null)) if (id === before) break;
    await store.close();
  });
});

describe('the list of jobs', () => {
  test('merges live and final jobs, newest id first, below an id', async () => {
    const store = await openStateStore(await tempFolder());
    await store.write([jobRecord(A, 'failed'), jobRecord(B, 'queued'), jobRecord(C, 'succeeded')], 1);
    const ids = async (before: string | null) => (await collect(store.jobs(before))).map(({ id }) => id);
    expect(await ids(null)).toEqual([C, B, A]);
    expect(await ids(C)).toEqual([B, A]);
    expect(await ids(B)).toEqual([A]);
    expect(await ids(A)).toEqual([]);
    await store.close();
  });

  test('includes earlier writes and is consistent', async () => {
    const store = await openStateStore(await tempFolder());
    const many = Array.from({ length: 700 }, (_, at) => jobRecord(jobId(at), at % 3 === 0 ? 'queued' : 'succeeded'));
    void store.write(many, 1);
    const seen: string[] = [];
    for await (const { id } of store.jobs(null)) {
      if (seen.length === 10) {
        await store.write(
          many.map(({ key }) => ({ table: 'job', key, value: null }) as const),
          2,
        );
      }
      seen.push(id);
    }
    expect(seen).toEqual(Array.from({ length: 700 }, (_, at) => jobId(699 - at)));
    expect(await collect(store.jobs(null))).toEqual([]);
    await store.close();
  });

  test('can be read partially', async () => {
    const store = await openStateStore(await tempFolder());
    await store.write(
      Array.from({ length: 500 }, (_, at) => jobRecord(jobId(at), 'queued')),
      1,
    );
    for await (const { id } of store.jobs(null)) if (id === jobId(450)) break;
    await store.close();
  });
});

test('flushed records survive the loss of all unsynced writes', async () => {
  const folder = await tempFolder();
  const store = await openStateStore(folder);
  await store.write([jobRecord(A, 'queued'), nodeRecord('n', '1')], 5);
  const unflushed = await withoutLogs(folder, join(folder, 'unflushed'));
  expect(unflushed).toEqual({ applied: 0, records: [] });
  await store.flush();
  await store.write([jobRecord(B, 'queued')], 6);
  const flushed = await withoutLogs(folder, join(folder, 'flushed'));
  expect(flushed).toEqual({ applied: 5, records: [jobRecord(A, 'queued'), nodeRecord('n', '1')] });
  await store.close();
});

/** LevelDB's write-ahead logs are the only files that are not synced. */
async function withoutLogs(folder: string, into: string) {
  await crashCopy(join(folder, 'state-1'), join(into, 'state-1'));
  for (const name of await readdir(join(into, 'state-1'))) {
    if (name.endsWith('.log')) await rm(join(into, 'state-1', name));
  }
  const store = await openStateStore(into);
  const found = await contents(store);
  await store.close();
  return found;
}

test('after the close, calls are refused and earlier writes are on disk', async () => {
  const folder = await tempFolder();
  const store = await openStateStore(folder);
  const asked = store.write([nodeRecord('n', '1')], 1);
  await store.close();
  await asked;
  await expect(store.write([], 2)).rejects.toMatchObject({ code: 'stopping' });
  const again = await openStateStore(folder);
  expect(again.applied).toBe(1);
  await again.close();
});

test('a missing state folder is reported instead of created again', async () => {
  const folder = await tempFolder();
  await (await openStateStore(folder)).close();
  await rm(join(folder, 'state-1'), { recursive: true });
  await writeFile(join(folder, 'state.current'), 'state-1\n');
  await expect(openStateStore(folder)).rejects.toMatchObject({ code: 'corrupt' });
  await writeFile(join(folder, 'state.current'), '../elsewhere\n');
  await expect(openStateStore(folder)).rejects.toMatchObject({ code: 'corrupt' });
  await rm(join(folder, 'state.current'));
  await mkdir(join(folder, 'state-2'));
  await expect(openStateStore(folder)).rejects.toMatchObject({ code: 'corrupt' });
});
