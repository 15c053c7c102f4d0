import { hash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BranchHistory } from '../../../../../layers/test-runs/run/history/branch-history.ts';
import type { SegmentStore } from '../../../../../layers/test-runs/run/history/segment-store.ts';
import {
  buildSegment,
  decodeSegment,
  encodeSegment,
  type HistorySegment,
} from '../../../../../layers/test-runs/run/history/segment.ts';
import { StoredHistory } from '../../../../../layers/test-runs/run/history/stored-history.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';

type Files = Map<string, { content: Uint8Array | null; writtenAt: number }>;

/** @param before precedes each operation of the store */
function open(files: Files, branch = 'main', before = (): Promise<void> => Promise.resolve()): StoredHistory {
  const store: SegmentStore = {
    async list() {
      await before();
      return Array.from(files, ([name, { content, writtenAt }]) => {
        const read = () => before().then(() => files.get(name)?.content ?? null);
        return { name, writtenAt, bytes: content?.length ?? 0, read };
      }).toReversed();
    },
    write: (name, content) => before().then(() => void files.set(name, { content, writtenAt: Date.now() })),
    remove: (name) => before().then(() => void files.delete(name)),
  };
  return new StoredHistory(store, { branch, defaults: ['main'] });
}

function runAt(at: number, key = 'ta'): HistorySegment {
  return buildSegment([[key, [{ run: { id: hash('sha256', `${at}`), at, pool: '' }, at, ms: 1.5, passed: true }]]]);
}

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, at) => from + at);
const timesIn = (history: BranchHistory): number[] => history.samples('ta').map(({ at }) => at);

async function filled(times: readonly number[], files: Files = new Map()): Promise<Files> {
  for (const at of times) await open(files).append(runAt(at));
  return files;
}

describe('StoredHistory', () => {
  it('keeps the newest samples in a few segments, in whatever order they arrive', async () => {
    const files = await filled([...range(30, 60), ...range(0, 30)]);
    expect(timesIn(await open(files).read())).toEqual(range(10, 60));
    expect(files.size).toBe(4);
  });

  it('keeps the baseline of a kind of run, however many runs of another kind follow', async () => {
    const files: Files = new Map();
    const append = (at: number, selection: string) => {
      const run = { id: `${at}`, at, pool: '', selection };
      return open(files).append(buildSegment([['ca\0one', [{ run, at, ms: 1, passed: true }]]]));
    };
    await append(0, 'nightly');
    for (const at of range(1, 2 * LIMITS.testHistorySamples)) await append(at, 'quick');
    const history = await open(files).read();
    expect(history.baselineOf({ selection: 'nightly', selectionOfAll: 'nightly', hasLimit: true })?.ofSameList).toEqual(
      [{ suite: 'a', name: 'one', pool: '' }],
    );
    expect(history.samples('ca\0one')).toHaveLength(LIMITS.testHistorySamples);
  });

  it('neither loses nor repeats a run when writers race and crash', async () => {
    const initial = await filled(range(0, 6));
    const lifetimes = fc.array(fc.integer({ min: 1, max: 25 }), { minLength: 2, maxLength: 5 });
    const property = fc.property(fc.scheduler(), lifetimes, async (scheduler, operations) => {
      const files = new Map(initial);
      const writers = operations.map((lifetime, at) => {
        let done = 0;
        const before = async (): Promise<void> => {
          await scheduler.schedule(Promise.resolve());
          if ((done += 1) > lifetime) throw new Error('crashed');
        };
        return open(files, 'main', before).append(runAt(6 + at));
      });
      await scheduler.waitFor(Promise.allSettled(writers));
      expect(timesIn(await open(files).read())).toEqual(range(0, 6 + operations.length));
    });
    await fc.assert(property);
  });

  it('lists again when segments were merged before it read them', async () => {
    const files = await filled(range(0, 7));
    let operations = 0;
    let merging = Promise.resolve();
    const before = () => ((operations += 1) === 2 ? (merging = open(files).append(runAt(7))) : merging);
    expect(timesIn(await open(files, 'main', before).read())).toEqual(range(0, 8));
  });

  it.each([
    ['removes a damaged', Uint8Array.of(1, 2, 3), false],
    ['keeps a missing', null, true],
  ])('%s segment, and reads the others', async (_, content, stays) => {
    const files = await filled([0]);
    const [name = ''] = files.keys();
    files.set(name, { content, writtenAt: Date.now() });
    await filled(range(1, 10), files);
    expect(timesIn(await open(files).read())).toEqual(range(1, 10));
    expect(files.has(name)).toEqual(stays);
  });

  it('renews old segments, without the tests that no longer run', async () => {
    const files = await filled([1]);
    await open(files).append(runAt(2, 'tremoved'));
    for (const file of files.values()) file.writtenAt = 0;
    const later = LIMITS.testHistoryTtlMs + 3;
    const history = await open(await filled([later], files)).read();
    expect(files.size).toBe(1);
    expect(timesIn(history)).toEqual([1, later]);
    expect(history.samples('tremoved')).toEqual([]);
  });

  it('removes the least recent branch, but not the default one', async () => {
    const files = await filled([0]);
    for (const at of range(1, LIMITS.testHistoryBranches + 1)) await open(files, `b${at}`).append(runAt(at));
    const histories = await Promise.all(['main', 'b1', 'b2'].map((branch) => open(files, branch).read()));
    expect(histories.map(timesIn)).toEqual([[0], [], [2]]);
  });

  it('falls back to the most recent branch until the default one has a history', async () => {
    const files: Files = new Map();
    for (const at of [1, 2]) await open(files, `b${at}`).append(runAt(at));
    expect(timesIn(await open(files, 'new').readFallback())).toEqual([2]);
    await open(await filled([3], files), 'b1').append(runAt(4));
    expect(timesIn(await open(files, 'new').readFallback())).toEqual([3]);
    expect(timesIn(await open(files).readFallback())).toEqual([]);
  });
});

describe('the encoding of a segment', () => {
  it('leaves out the oldest runs until it fits', () => {
    const segment = new BranchHistory(range(0, 40).map((at) => runAt(at))).toSegment();
    const bytes = encodeSegment(segment, encodeSegment(segment).length - 1);
    expect(decodeSegment(bytes)?.runs.map(({ at }) => at)).toEqual(range(10, 40));
  });

  it('reads the first format', () => {
    const bytes = Uint8Array.fromBase64(
      'KLUv/SQwgQEA3gADpHJ1bnOR3gADomlkoXKiYXQHpHBvb2ygpGtleXORonRhp3NhbXBsZXORkgAfY6ZGpQ==',
    );
    expect(new BranchHistory([decodeSegment(bytes) ?? runAt(0)]).samples('ta')).toEqual([
      { run: { id: 'r', at: 7, pool: '' }, at: 7, ms: 1.5, passed: true },
    ]);
  });
});
