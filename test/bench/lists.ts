import { join } from 'node:path';
import type { Replica } from '../../node/server/replica/replica.ts';
import { JobStore, type ListQuery } from '../../node/server/service/jobs/job-store.ts';
import type { StateStore } from '../../node/server/storage/ports.ts';
import { openStateStore } from '../../node/server/storage/state-store.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { Figures, formatNumber } from './support/figures.ts';
import { historyJob } from './support/job-history.ts';
import type { Table } from './support/table.ts';

const JOBS = 300_000;
const JOBS_TOGETHER = 500;
const PAGE_JOBS = 50;

type Search = Pick<ListQuery, 'filter' | 'projects'>;

/** Most of these find only the oldest jobs, or none. */
const CASES: Readonly<Record<string, Search>> = {
  'no filter': { filter: {} },
  'a rare label': { filter: { label: { release: 'first' } } },
  'a rare name': { filter: { name: 'wanted' } },
  'a short id': { filter: { shortId: '00000000' } },
  'a runner': { filter: { runner: 'wanted' } },
  'the default project and queue': { filter: { project: 'default', queue: 'default' } },
  'the state `queued`': { filter: { state: ['queued'] } },
  'a common label and a rare state': { filter: { label: { tool: 'bazel' }, state: ['lost'] } },
  'the token of a team that has few jobs': { filter: {}, projects: ['small', 'small/*'] },
  "a team's token and a common label": { filter: { label: { tool: 'bazel' } }, projects: ['team-3', 'team-3/*'] },
  'two common labels that no job combines': { filter: { label: { tool: 'bazel', stage: 'test' } } },
  'words, which have no index': { filter: { search: 'wanted' } },
};

/** The database of one node alone: no HTTP, no barrier. */
export const lists: Table = {
  name: 'lists',
  heading: 'Lists among finished jobs',
  columns: [`a page of ${PAGE_JOBS} jobs by`, 'jobs found', 'requests', 'time', 'processor time'],
  async measure(run) {
    const temp = await makeTempFolder('lists');
    run.removeAtTheEnd(temp);
    const count = run.scaled(JOBS);
    run.progress(`lists: writing ${formatNumber(count)} finished jobs`);
    const store = await openStateStore(join(temp.path, 'state'));
    try {
      const written = await measureWrites(store, count);
      const rows: string[][] = [];
      for (const [what, search] of Object.entries(CASES)) {
        rows.push([what, ...(await measureList(store, search, run.rounds))]);
      }
      return [
        ...rows,
        [`writing ${formatNumber(count)} jobs`, '', '', `${written.seconds} s`, `${written.each} µs per job`],
      ];
    } finally {
      await store.close();
    }
  },
};

/** Each job is written twice, as queued and as final. Only the writes are measured. */
async function measureWrites(store: StateStore, count: number): Promise<{ seconds: string; each: string }> {
  let microseconds = 0;
  const began = performance.now();
  for (let done = 0; done < count; done += JOBS_TOGETHER) {
    const jobs = Array.from({ length: Math.min(JOBS_TOGETHER, count - done) }, (_, at) => historyJob(done + at));
    const cpu = process.cpuUsage();
    for (const stage of ['queued', 'final'] as const) {
      const records = jobs.map((job) => ({ table: 'job', key: job[stage].id, value: job[stage] }) as const);
      // A read makes the store write at once.
      await Promise.all([store.write(records, done + jobs.length), store.firstToExpire(1)]);
    }
    const { user, system } = process.cpuUsage(cpu);
    microseconds += user + system;
  }
  await store.flush();
  return { seconds: ((performance.now() - began) / 1000).toFixed(1), each: (microseconds / count).toFixed(0) };
}

/** As a client that asks again until it has what it wants. */
async function measureList(store: StateStore, search: Search, rounds: number): Promise<string[]> {
  const applier = { read: <Answer>(query: (asked: StateStore) => Promise<Answer>) => query(store) };
  const jobs = new JobStore({ applier, state: { jobs: new Map() } } as unknown as Replica);
  const figures = new Figures();
  let requests = 0;
  let found = 0;
  for (let round = 1; round <= rounds; round += 1) {
    const cpu = process.cpuUsage();
    const began = performance.now();
    requests = 0;
    found = 0;
    let cursor: string | null = null;
    do {
      const page = await jobs.list({ ...search, limit: PAGE_JOBS - found, cursor });
      requests += 1;
      found += page.jobs.length;
      cursor = page.nextCursor;
    } while (cursor !== null && found < PAGE_JOBS);
    figures.record('ms', performance.now() - began);
    const { user, system } = process.cpuUsage(cpu);
    figures.record('cpu', (user + system) / 1000);
  }
  return [String(found), String(requests), `${figures.format('ms', 1)} ms`, `${figures.format('cpu', 1)} ms`];
}
