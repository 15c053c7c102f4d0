import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Replica } from '../../../../node/server/replica/replica.ts';
import { JobStore, type ListQuery } from '../../../../node/server/service/jobs/job-store.ts';
import type { StateStore } from '../../../../node/server/storage/ports.ts';
import { openStateStore } from '../../../../node/server/storage/state-store.ts';
import { omitUndefined } from '../../../../node/cli/flags/flag-values.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import type { EndedAttempt, FinalState, Job } from '../../../../src/jobs/job.ts';
import { planOf } from '../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { lower } from '../../../tooling/shared-limits/contest.ts';
import { collect, GROUP, job, jobId, jobRecord, liveAmong } from './state-builders.ts';
import { tempFolder } from './temp-folder.ts';

type Search = Pick<ListQuery, 'filter' | 'projects'>;

interface Listing {
  readonly limit: number;
  readonly live: ReadonlyMap<JobId, Job>;
}

function jobWith(n: number, fields: Partial<JobSpec>, state: FinalState | 'queued' = 'succeeded', runner = 'r'): Job {
  const spec = { command: ['true'], ...fields };
  return { ...job(jobId(n), state), spec, plan: planOf(spec), past: [{ attempt: 1, runner } as EndedAttempt] };
}

async function storeWith(jobs: readonly Job[]): Promise<StateStore> {
  const store = await openStateStore(await tempFolder());
  onTestFinished(() => store.close());
  await store.write(
    jobs.map((value) => ({ table: 'job', key: value.id, value })),
    1,
  );
  return store;
}

async function listAll(
  store: Pick<StateStore, 'candidates'>,
  search: Search,
  { limit, live }: Listing,
): Promise<string[]> {
  const applier = { read: <Answer>(query: (asked: typeof store) => Promise<Answer>) => query(store) };
  const jobs = new JobStore({ applier, state: { jobs: live } } as unknown as Replica);
  const ids: string[] = [];
  let cursor: string | null = null;
  do {
    const page = await jobs.list({ ...search, limit, cursor });
    ids.push(...page.jobs.map(({ id }) => id));
    cursor = page.nextCursor;
  } while (cursor !== null);
  return ids;
}

function candidates(store: StateStore, search: Search) {
  return collect(store.candidates({ ...search, live: new Map() }, null));
}

test('a list with any filter has the same jobs as one that reads all jobs', async () => {
  const maybe = <Value>(...values: Value[]) => fc.option(fc.constantFrom(...values), { nil: undefined, freq: 2 });
  const rarely = <Value>(...values: Value[]) => fc.oneof(fc.constant(undefined), maybe(...values));
  const projects = ['default', 'a', 'ab', 'a/b', 'a/b/c/d/e/f', 'a/b/c/d/x/f'];
  const labels = [{ a: '1' }, { a: '2' }, { a: '1', b: '' }, { invocation: 'i' }, { invocation: 'i', a: '1' }];
  const names = ['Build', 'build\0', 'ΟΔΟΣ \u212Aelvin'];
  const states = ['queued', 'failed', 'succeeded'] as const;
  const runners = ['r', 'w-0123456789abcdef0123'];
  const fields = fc.record({
    project: maybe(...projects),
    queue: maybe('q'),
    name: maybe(...names),
    labels: maybe<Record<string, string>>(...labels),
    group: maybe(GROUP),
  });
  const samples = await fc.sample(fc.tuple(fields, fc.constantFrom(...states), fc.constantFrom(...runners)), {
    numRuns: 200,
  });
  const jobs = samples.map(([spec, state, runner], n) => jobWith(n, omitUndefined(spec), state, runner));
  const store = await storeWith(jobs);
  const fewLive = liveAmong(jobs);
  // With so many, the store takes their order from the database.
  const manyLive = Object.defineProperty(new Map(fewLive), 'size', { value: 1_000_000 });
  const listings = fc.record({ limit: fc.constantFrom(7, 100), live: fc.constantFrom(fewLive, manyLive) });
  const withoutIndex = {
    async *candidates(_search: unknown, before: string | null) {
      for (const one of jobs.toReversed()) if (before === null || one.id < before) yield { id: one.id, job: one };
    },
  };
  const filters = fc.record({
    state: fc.option(fc.subarray([...states], { minLength: 1 }), { nil: undefined, freq: 2 }),
    project: rarely(...projects),
    queue: rarely('q', 'default'),
    name: rarely(...names),
    label: rarely<Record<string, string>>(...labels),
    group: rarely(GROUP),
    runner: rarely(...runners, 'cdef0123', '89abcdef0123'),
    search: rarely('UILD', 'kelvin', 'οδος', 'true build', '0001'),
    shortId: fc.oneof({ arbitrary: fc.constant(undefined), weight: 9 }, maybe('00000007', '-000000000012')),
  });
  const grants = maybe([], ['a'], ['a/*'], ['default', 'ab', 'a/b/*'], ['a/b/c/d/e/*'], ['a*']);
  await fc.assert(
    fc.property(filters, grants, listings, async (filter, granted, listing) => {
      const search = { filter, ...(granted && { projects: granted }) };
      expect(await listAll(store, search, listing)).toEqual(await listAll(withoutIndex, search, listing));
    }),
    { numRuns: 100 },
  );
});

describe('among many other final jobs', () => {
  const common = { project: 'large/app', queue: 'busy', name: 'test', labels: { tool: 'bazel' } };
  const others = Array.from({ length: 300 }, (_, n) => jobWith(n + 2, common));
  const rare = [
    jobWith(0, { project: 'small/app', name: 'release', labels: { tool: 'bazel', tag: 'v1' } }, 'failed', 'old'),
    jobWith(1, { queue: 'busy' }),
  ];

  test('a search examines only the jobs of its rarest condition', async () => {
    const store = await storeWith([...rare, ...others]);
    const searches: Search[] = [
      { filter: { label: { tag: 'v1' } } },
      { filter: { label: { tool: 'bazel', tag: 'v1' } } },
      { filter: { label: { tool: 'bazel' }, state: ['failed'] } },
      { filter: { state: ['failed', 'queued', 'lost'] } },
      { filter: { name: 'release' } },
      { filter: { shortId: '00000000' } },
      { filter: { runner: 'old' } },
      { filter: { queue: 'default' } },
      { filter: { project: 'default', queue: 'busy' } },
      { filter: {}, projects: ['small', 'small/*'] },
      { filter: { label: { tool: 'bazel' } }, projects: ['small/app', 'other'] },
    ];
    for (const search of searches) expect(await candidates(store, search), JSON.stringify(search)).toHaveLength(1);
  });

  test('a search for words decodes only the jobs that contain one', async () => {
    const found = await candidates(await storeWith([...rare, ...others]), { filter: { search: 'Release' } });
    expect(found.flatMap((candidate) => candidate.job?.id ?? [])).toEqual([jobId(0)]);
  });
});

test.each<[string, Search['filter']]>([
  ['words', { search: 'wanted' }],
  ['two common labels that hardly any job combines', { label: { tool: 'bazel', stage: 'test' } }],
])('a search for %s examines a limited number of jobs in each request', async (_, filter) => {
  lower('listScanMax', 20);
  const wanted = jobWith(0, { name: 'wanted', labels: { tool: 'bazel', stage: 'test' } });
  const others = Array.from({ length: 200 }, (_unused, n) =>
    jobWith(n + 1, { labels: n % 2 === 0 ? { tool: 'bazel' } : { stage: 'test' } }),
  );
  const store = await storeWith([wanted, ...others]);
  const examinedByRequest: number[] = [];
  const counting: Pick<StateStore, 'candidates'> = {
    async *candidates(search, before) {
      let examined = 0;
      try {
        for await (const candidate of store.candidates(search, before)) {
          examined += 1;
          yield candidate;
        }
      } finally {
        examinedByRequest.push(examined);
      }
    },
  };
  expect(await listAll(counting, { filter }, { limit: 10, live: new Map() })).toEqual([wanted.id]);
  expect(Math.max(...examinedByRequest)).toBe(20);
});

test('the position of a search does not reveal which final jobs of other projects match', async () => {
  const jobs = Array.from({ length: 20 }, (_, n) =>
    jobWith(n, n % 2 === 0 ? { project: 'own' } : { project: 'other', name: 'secret' }),
  );
  const passed = await candidates(await storeWith(jobs), { filter: { name: 'secret' }, projects: ['own'] });
  const own = jobs.filter(({ plan }) => plan.project === 'own').map(({ id }) => id);
  expect(passed.map(({ id }) => id)).toEqual(expect.arrayContaining([jobId(18)]));
  expect(own).toEqual(expect.arrayContaining(passed.map(({ id }) => id)));
});

test('a job in memory is preferred, since the database lacks the progress of its dependencies', async () => {
  const store = await storeWith([jobWith(1, {}, 'queued')]);
  const newer = jobWith(1, { name: 'newer' }, 'queued');
  expect(await collect(store.candidates({ filter: {}, live: liveAmong([newer]) }, null))).toEqual([
    { id: newer.id, job: newer },
  ]);
});

test('a job that ends while a search begins is found', async () => {
  const room = Promise.withResolvers<void>();
  const store: StateStore = await openStateStore(await tempFolder(), 0, () => {
    if (store.applied > 0) return room.promise;
    void store.write([jobRecord(jobId(1), 'failed')], 2);
    return Promise.resolve();
  });
  onTestFinished(() => store.close());
  void store.write([jobRecord(jobId(1), 'queued')], 1);
  const found = candidates(store, { filter: {} });
  expect((await found.finally(room.resolve)).map(({ id }) => id)).toEqual([jobId(1)]);
});
