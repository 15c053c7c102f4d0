import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { BLOB_LIMITS, type BlobLimits } from '../../../../node/blobs/bytes/limits.ts';
import { buildCacheAccount, logsAccount } from '../../../../node/blobs/local/stored-keeping.ts';
import type { UsedBlob, UseQuery } from '../../../../node/blobs/local/blob-index.ts';
import { Eviction, type EvictionDependencies } from '../../../../node/blobs/local/eviction.ts';
import { RecentBlobs } from '../../../../node/blobs/local/recent-blobs.ts';
import type { NameSelector, BytesByPurpose } from '../../../../node/blobs/needed/needs.ts';
import { type BlobName, blobName } from '../../../../src/content/cas/digest.ts';
import { pageOfUses } from '../../../support/page-of-uses.ts';

const HOUR_MS = 60 * 60_000;
const NOW = 100 * HOUR_MS;
const SIZE = 10;

/** The account and the last use of each sort of blob. */
const SORTS: Record<string, (project: string) => readonly [string | null, number]> = {
  output: (project) => [project, NOW + HOUR_MS],
  log: (project) => [logsAccount(project), NOW + HOUR_MS],
  expired: (project) => [project, NOW - HOUR_MS],
  cached: (project) => [buildCacheAccount(project), NOW - 2 * HOUR_MS],
  upload: (project) => [buildCacheAccount(project), NOW - 1000],
  unknown: () => [null, NOW - 2 * HOUR_MS],
};

const numberOf = ({ hash }: BlobName): number => Number(hash);

/** @param labels a blob of 10 bytes for each `SORT:PROJECT`; of equal ones, the earlier is the older */
function storeOf(labels: string, some: Partial<EvictionDependencies> = {}, limits: Partial<BlobLimits> = {}) {
  const blobs = new Map<number, UsedBlob>();
  const added: string[] = [];
  const add = (label: string): void => {
    const [sort = '', project = 'a'] = label.split(':');
    const [account, time] = SORTS[sort]!(project);
    const at = added.push(label) - 1;
    const name = blobName('sha256', String(at).padStart(64, '0'));
    blobs.set(at, { name, account, size: SIZE, lastUse: time + at, inline: false });
  };
  for (const label of labels.split(' ')) add(label);
  const state = {
    now: NOW,
    needed: new Set<number>(),
    parts: [] as BytesByPurpose[],
    crowding: [] as NameSelector[],
    surveys: 0,
  };
  const recent = new RecentBlobs(() => state.now, BLOB_LIMITS);
  const index = {
    get blobs() {
      return blobs.size;
    },
    get bytes() {
      return blobs.values().reduce((sum, { size }) => sum + size, 0);
    },
    leastUsed: vi.fn(async (query: UseQuery) => pageOfUses(blobs.values(), query)),
  };
  const needed = {
    mark: async () => true,
    has: (name: BlobName) => state.needed.has(numberOf(name)),
    forgetStale: () => (state.surveys += 1) > 0,
    parts: () => state.parts,
    crowding: () => state.crowding,
  };
  const capacityBytes = added.length * SIZE;
  const eviction = new Eviction(
    {
      index,
      needed,
      recent,
      capacityBytes: () => capacityBytes,
      now: () => state.now,
      quotas: () => new Map(),
      mayEvict: async (names) => names.map(() => true),
      remove: async (name) => blobs.delete(numberOf(name)),
      releaseNames: async () => false,
      ...some,
    },
    { ...BLOB_LIMITS, evictionBatch: 3, surveyBatch: 4, ...limits },
  );
  const gone = (): number[] => [...added.keys()].filter((at) => !blobs.has(at));
  /** @returns the positions of all blobs that are gone */
  const free = async (count: number): Promise<number[]> => {
    await eviction.free({ bytes: count * SIZE, least: count * SIZE });
    return gone();
  };
  return { blobs, state, index, recent, eviction, add, gone, free };
}

it.each([
  ['expired outputs before older parts of the build cache', 'cached cached expired output', 1, [2]],
  ['the oldest of the project with most', 'output:b output:b output output output output', 2, [2, 3]],
  ['artifacts before a smaller build cache', 'cached:b cached:b output output output output', 2, [2, 3]],
  ['the build cache before fewer artifacts and logs', 'log output cached cached cached', 2, [2, 3]],
  ['what version 0.4 has stored without a project', 'unknown unknown unknown output', 2, [0, 1]],
  ['everything else before new uploads', 'upload upload output:b log:b cached:b', 3, [2, 3, 4]],
  ['new uploads beyond half of the store', 'upload upload upload upload upload output:b', 2, [0, 1]],
])('evicts %s', async (_, labels, count, expected) => {
  expect(await storeOf(labels).free(count)).toEqual(expected);
});

it('spares an output that was just stored, although its time ends first', async () => {
  const { blobs, recent, state, free } = storeOf('output output output');
  recent.add(blobs.get(0)!.name);
  expect(await free(1)).toEqual([1]);
  state.now += BLOB_LIMITS.recentMs;
  expect(await free(1)).toEqual([0, 1]);
});

it('takes the output of a job that is just ending last of all recent ones', async () => {
  const { blobs, recent, state, free } = storeOf('output output output');
  for (const at of [1, 2]) recent.add(blobs.get(at)!.name);
  state.now += BLOB_LIMITS.arrivingMs;
  recent.add(blobs.get(0)!.name);
  expect(await free(2)).toEqual([1, 2]);
  expect(await free(1)).toEqual([0, 1, 2]);
});

it('frees the required space if possible, and never evicts what must stay', async () => {
  const planned = fc.record({
    label: fc.tuple(fc.constantFrom(...Object.keys(SORTS)), fc.constantFrom('a', 'b')).map((parts) => parts.join(':')),
    fate: fc.constantFrom('free', 'free', 'needed', 'neededSoon', 'onlyCopy', 'busy'),
  });
  const plans = fc.array(planned, { minLength: 1, maxLength: 30 });
  await fc.assert(
    fc.property(plans, fc.integer({ min: 1, max: 20 }), fc.nat(30), async (plan, count, quickSurveyBlobs) => {
      const having = (fate: string): number[] => [...plan.keys()].filter((at) => plan[at]!.fate === fate);
      const mayEvict = async (names: readonly BlobName[]) => {
        // A new job arrives while the other members are asked.
        for (const at of having('neededSoon')) store.state.needed.add(at);
        return names.map((name) => plan[numberOf(name)]!.fate !== 'onlyCopy');
      };
      const remove = async (name: BlobName) =>
        plan[numberOf(name)]!.fate !== 'busy' && store.blobs.delete(numberOf(name));
      const store = storeOf(plan.map(({ label }) => label).join(' '), { mayEvict, remove }, { quickSurveyBlobs });
      store.state.needed = new Set(having('needed'));
      const gone = await store.free(count);
      expect(having('free')).toEqual(expect.arrayContaining(gone));
      expect(gone).toHaveLength(Math.min(count, having('free').length));
      expect(store.eviction.evicted).toBe(gone.length);
    }),
  );
});

it('waits before the next attempt when nothing could be evicted', async () => {
  const { state, free } = storeOf('output');
  state.needed.add(0);
  expect(await free(1)).toEqual([]);
  state.needed.clear();
  expect(await free(1)).toEqual([]);
  state.now += BLOB_LIMITS.evictionPauseMs;
  expect(await free(1)).toEqual([0]);
});

it('evicts nothing while the needed blobs are unknown', async () => {
  const needed = {
    mark: async () => false,
    has: () => false,
    forgetStale: () => false,
    parts: () => [],
    crowding: () => [],
  };
  const { eviction, free } = storeOf('expired cached', { needed });
  expect(await free(1)).toEqual([]);
  expect(await eviction.usage()).toBeNull();
});

describe('names', () => {
  /** The first four blobs have a name each. */
  function withSources(labels: string, releases: boolean, limits: Partial<BlobLimits> = {}) {
    const releaseNames = vi.fn(async () => {
      if (releases) name([...store.state.needed].slice(1));
      return releases;
    });
    const store = storeOf(`cached cached cached cached ${labels}`, { releaseNames }, limits);
    const name = (blobs: readonly number[]): void => {
      store.state.needed = new Set(blobs);
      store.state.parts = [{ project: 'a', use: 'sources', bytes: blobs.length * SIZE }];
    };
    name([0, 1, 2, 3]);
    return { ...store, releaseNames };
  }

  it('are deleted while their project holds most, and their blobs then give way', async () => {
    const { free, releaseNames } = withSources('output:b', true);
    expect(await free(1)).toEqual([0]);
    expect(releaseNames).toHaveBeenCalledWith('a', 'sources', 1 / 4);
  });

  it('stay while another project holds more', async () => {
    const { free, releaseNames } = withSources('output:b output:b output:b output:b output:b', true);
    expect(await free(1)).toEqual([4]);
    expect(releaseNames).not.toHaveBeenCalled();
  });

  it('that cannot be deleted leave the loss to others', async () => {
    expect(await withSources('output:b', false).free(1)).toEqual([4]);
  });

  it('are deleted only once for each survey of a large store', async () => {
    const { eviction, free, releaseNames } = withSources('output:b', true, { quickSurveyBlobs: 1 });
    await eviction.usage();
    expect(await free(1)).toEqual([4]);
    expect(releaseNames).toHaveBeenCalledTimes(1);
  });

  it('give way before new uploads, even if a large store must be counted again for that', async () => {
    const { eviction, free } = withSources('upload:b', true, { quickSurveyBlobs: 1 });
    await eviction.usage();
    expect(await free(1)).toEqual([0]);
  });

  it('with too many entries are halved before any blob is evicted', async () => {
    const { state, free, gone, releaseNames } = withSources('expired:b', true);
    state.crowding = [{ project: 'a', kind: 'sources' }];
    releaseNames.mockImplementationOnce(async () => {
      if (gone().length === 0) state.crowding = [];
      return true;
    });
    expect(await free(1)).toEqual([4]);
    expect(releaseNames.mock.calls).toEqual([['a', 'sources', 1 / 2]]);
  });

  it('are part of the usage, beside work and blobs', async () => {
    const { eviction, state } = withSources('cached expired:b log:b', false);
    state.needed.add(4);
    // The cluster has twice as much as this node.
    state.parts = [
      { project: 'a', use: 'sources', bytes: 80 },
      { project: 'a', use: 'inputs', bytes: 20 },
    ];
    expect((await eviction.usage())?.parts).toEqual([
      { project: 'b', kind: 'expired', bytes: 10 },
      { project: 'b', kind: 'logs', bytes: 10 },
      { project: 'a', kind: 'sources', bytes: 40 },
      { project: 'a', kind: 'work', bytes: 10 },
    ]);
  });
});

describe('replaced images', () => {
  /** The first four blobs are an image each. */
  function withImages(labels: string, imagesInShare = 4, limits: Partial<BlobLimits> = {}) {
    const releaseNames = vi.fn(async () => {
      name([...store.state.needed].slice(1));
      return true;
    });
    const store = storeOf(`cached cached cached cached ${labels}`.trim(), { releaseNames }, limits);
    const name = (blobs: readonly number[]): void => {
      store.state.needed = new Set(blobs);
      const partAboveShare = Math.max(0, 1 - imagesInShare / blobs.length);
      store.state.parts = [{ project: 'a', use: 'replacedImages', bytes: blobs.length * SIZE, partAboveShare }];
    };
    name([0, 1, 2, 3]);
    return { ...store, releaseNames };
  }

  it('stay while other old content can give way', async () => {
    const { free, releaseNames } = withImages('output:b cached:b');
    expect(await free(2)).toEqual([4, 5]);
    expect(releaseNames).not.toHaveBeenCalled();
  });

  it.each([
    ['small', {}],
    ['large', { quickSurveyBlobs: 1 }],
  ])('that fill a %s store give way to an upload of several files, up to half of it', async (_, limits) => {
    const { eviction, add, free, gone } = withImages('', 4, limits);
    await eviction.usage();
    for (let files = 0; files < 2; files += 1) {
      await free(1);
      add('upload:b');
    }
    expect(gone()).toEqual([0, 1]);
  });

  it('stay if new content has more than half of the space that lasting content leaves', async () => {
    const { state, free } = withImages('upload:b upload:b upload:b');
    state.parts = [
      { project: 'a', use: 'replacedImages', bytes: SIZE },
      { project: 'a', use: 'names', bytes: 3 * SIZE },
    ];
    expect(await free(1)).toEqual([4]);
  });

  it('give way before caches that were used in the last minutes, which go only if that is not enough', async () => {
    const { state, free, releaseNames } = withImages('cached:b');
    state.needed.add(4);
    state.parts = [...state.parts, { project: 'b', use: 'caches', bytes: SIZE }];
    releaseNames.mockResolvedValue(false);
    await free(1);
    const asked = (releaseNames.mock.calls as unknown[][]).map(([, kind, , unusedMs]) => [kind, unusedMs]);
    expect(asked.slice(0, 3)).toEqual([
      ['caches', BLOB_LIMITS.recentMs],
      ['replacedImages', undefined],
      ['caches', undefined],
    ]);
  });

  it('give way for a write that would otherwise be refused', async () => {
    expect(await withImages('output:b').free(2)).toEqual([0, 4]);
  });

  it('give way although a layer that many projects share makes their part look small', async () => {
    const { state, free } = withImages('');
    state.parts = [...state.parts, { project: 'b', use: 'names', bytes: 100 * SIZE }];
    expect(await free(1)).toEqual([0]);
  });

  it('stay if a large store has received other content since its last survey', async () => {
    const { eviction, add, free } = withImages('output:b', 4, { quickSurveyBlobs: 1, surveyPart: 1 });
    await eviction.usage();
    add('log:c');
    expect(await free(2)).toEqual([4, 5]);
  });

  it('give way like other content as far as they exceed the share of their project', async () => {
    const { free, releaseNames } = withImages('output:b', 2);
    expect(await free(1)).toEqual([0]);
    expect(releaseNames).toHaveBeenNthCalledWith(1, 'a', 'replacedImages', 1 / 4);
  });
});

describe('a large store', () => {
  const LARGE = { quickSurveyBlobs: 4, surveyPart: 1 / 4 };
  const many = (label: string, count: number): string => Array.from({ length: count }, () => label).join(' ');

  it('is counted again only when a part of it was written', async () => {
    const { eviction, state, add, free } = storeOf(many('output', 40), {}, LARGE);
    await eviction.usage();
    for (let written = 0; written < 15; written += 1) {
      await free(1);
      add('output');
    }
    expect(state.surveys).toBe(2);
  });

  it('is searched from the last evicted blob of a project onwards', async () => {
    const { eviction, index, free } = storeOf(`${many('cached:b', 15)} ${many('output', 25)}`, {}, LARGE);
    await eviction.usage();
    index.leastUsed.mockClear();
    expect(await free(2)).toEqual([15, 16]);
    expect(index.leastUsed).toHaveBeenCalledTimes(1);
  });

  it('does not refuse a put because its survey is old', async () => {
    const { eviction, state, free } = storeOf(many('output', 10), {}, LARGE);
    state.needed = new Set([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    await eviction.usage();
    state.needed.delete(7);
    expect(await free(1)).toEqual([7]);
  });
});
