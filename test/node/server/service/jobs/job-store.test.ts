import { describe, expect, it, vi } from 'vitest';
import type { JobListFilter } from '../../../../../src/api/endpoints/jobs.ts';
import type { Replica } from '../../../../../node/server/replica/replica.ts';
import { JobStore } from '../../../../../node/server/service/jobs/job-store.ts';
import type { StateStore } from '../../../../../node/server/storage/ports.ts';
import type { Job } from '../../../../../src/jobs/job.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { copiedLogKey, logKey } from '../../../../../src/state/tables/records.ts';
import { I1, jobId, R1, started, submit, TestReplica } from '../../../../src/builders.ts';

/** Newest first, as the state's database returns them. */
function storeOf(newestFirst: readonly Job[]): JobStore {
  const store = {
    async *candidates(_search: unknown, before: string | null) {
      for (const job of newestFirst) if (before === null || job.id < before) yield { id: job.id, job };
    },
  } as unknown as StateStore;
  return jobStore(store);
}

function jobStore(store: StateStore): JobStore {
  const applier = { read: <Answer>(query: (asked: StateStore) => Promise<Answer>) => query(store) };
  return new JobStore({ applier, state: { jobs: new Map() } } as unknown as Replica);
}

function jobWith(n: number, stdin: string): Job {
  return { id: jobId(n), state: 'queued', spec: { command: ['cat'], stdin }, past: [] } as unknown as Job;
}

async function pagesOf(store: JobStore, limit: number): Promise<number[]> {
  const sizes: number[] = [];
  for (let cursor: string | null = null; ;) {
    const page = await store.list({ filter: {}, limit, cursor });
    sizes.push(page.jobs.length);
    if (page.nextCursor === null) return sizes;
    cursor = page.nextCursor;
  }
}

const ALL = { filter: {}, limit: 100, cursor: null };

describe('JobStore', () => {
  it('prefers the log that the machine of an attempt archived to a copy', async () => {
    const whole = { blob: 'sha256:aa', at: 0, times: 0, stdout: 9, stderr: 0 };
    const copy = { ...whole, stdout: 5 };
    const kept = new Map([[copiedLogKey(jobId(1), 1), copy]]);
    const store = jobStore({
      get: async (_table: string, key: string) => kept.get(key) ?? null,
    } as unknown as StateStore);
    expect(await store.findLog(jobId(1), 1)).toEqual(copy);
    expect(await store.findWholeLog(jobId(1), 1)).toBeNull();
    kept.set(logKey(jobId(1), 1), whole);
    expect(await store.findLog(jobId(1), 1)).toEqual(whole);
  });

  it('ends a page early when its jobs are large, and continues after them', async () => {
    const stdin = 'x'.repeat(LIMITS.specBytes);
    const jobs = Array.from({ length: 20 }, (_, position) => jobWith(20 - position, stdin));
    expect(await pagesOf(storeOf(jobs), 1000)).toEqual([16, 4]);
  });

  it('finds running jobs in memory, newest first, and filters them like others', async () => {
    const replica = TestReplica.withRunner();
    const placement = { runner: R1, incarnation: I1 };
    const resources = { cpu: 0.1 };
    for (const n of [3, 1, 5, 2, 4]) {
      replica.local(submit(n, { placement, spec: { resources, project: n === 4 ? 'other' : 'p' } }));
    }
    replica.system(started(1, 1), started(3, 1), started(4, 1), started(5, 1));
    const store = new JobStore({ state: replica.state } as unknown as Replica);
    const listed = async (filter: JobListFilter, cursor: string | null, limit = 10) =>
      (await store.list({ filter, limit, cursor })).jobs.map(({ id }) => id);
    expect(await listed({ state: ['running'] }, null)).toEqual([5, 4, 3, 1].map(jobId));
    expect(await listed({ state: ['assigned'] }, null)).toEqual([jobId(2)]);
    expect(await listed({ state: ['assigned', 'running'] }, null)).toEqual([5, 4, 3, 2, 1].map(jobId));
    expect(await listed({ state: ['running'], project: 'p' }, null, 2)).toEqual([5, 3].map(jobId));
    expect(await listed({ state: ['running'], project: 'p' }, jobId(3))).toEqual([jobId(1)]);
  });

  it('reads only one page of running jobs', async () => {
    const jobs = new Map(Array.from({ length: 100 }, (_, n) => [jobId(n), { ...jobWith(n, ''), state: 'running' }]));
    const read = vi.spyOn(jobs, 'get');
    const state = { allocations: new Map([['r', { jobs: new Set(jobs.keys()) }]]), jobs };
    const store = new JobStore({ state } as unknown as Replica);
    const page = await store.list({ filter: { state: ['running'] }, limit: 3, cursor: jobId(50) });
    expect(page.jobs.map(({ id }) => id)).toEqual([49, 48, 47].map(jobId));
    expect(read).toHaveBeenCalledTimes(3);
  });

  it.each([
    ['CHECKOUT', [2]],
    [' test  unit ', [1]],
    ['test', [2, 1]],
    ['test deploy', []],
    ['t.st', []],
    [jobId(2), [2]],
  ])('finds the jobs with the words %j', async (search, found) => {
    const store = storeOf([
      { ...jobWith(2, ''), spec: { name: 'Checkout tests', command: ['true'] } },
      { ...jobWith(1, ''), spec: { command: ['npm', 'test', 'unit'] } },
    ]);
    expect((await store.list({ ...ALL, filter: { search } })).jobs.map(({ id }) => id)).toEqual(found.map(jobId));
  });

  it('filters by the time of submission, which includes `since` and excludes `until`', async () => {
    const store = storeOf([4, 3, 2, 1].map((n) => ({ ...jobWith(n, ''), submittedAt: n * 1000 })));
    const { jobs } = await store.list({ ...ALL, filter: { since: 2000, until: 4000 } });
    expect(jobs.map(({ id }) => id)).toEqual([3, 2].map(jobId));
  });

  it('ends a search through long commands early', async () => {
    const command = ['x'.repeat(LIMITS.listCharacters / 2)];
    const store = storeOf([3, 2, 1].map((n) => ({ ...jobWith(n, ''), spec: { command } })));
    expect(await store.list({ ...ALL, filter: { search: 'y' } })).toEqual({ jobs: [], nextCursor: jobId(2) });
  });

  it('filters by the runner of the last attempt', async () => {
    const on = (n: number, attempts: object) => ({ ...jobWith(n, ''), ...attempts });
    const here = { runner: 'here' };
    const there = { runner: 'there' };
    const store = storeOf([
      on(4, { state: 'running', past: [there], current: here }),
      on(3, { state: 'running', past: [here], current: there }),
      on(2, { past: [there, here] }),
      on(1, {}),
    ]);
    const { jobs } = await store.list({ ...ALL, filter: { runner: 'here' } });
    expect(jobs.map(({ id }) => id)).toEqual([4, 2].map(jobId));
  });

  it('ends a page of small jobs at its limit', async () => {
    const jobs = Array.from({ length: 20 }, (_, position) => jobWith(20 - position, ''));
    expect(await pagesOf(storeOf(jobs), 8)).toEqual([8, 8, 4]);
  });
});
