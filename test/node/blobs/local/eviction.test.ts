import fc from 'fast-check';
import { describe, expect, it, test } from 'vitest';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import type { Shortage } from '../../../../node/blobs/bytes/space.ts';
import type { BlobIndex, UsedBlob } from '../../../../node/blobs/local/blob-index.ts';
import { Eviction, Pins } from '../../../../node/blobs/local/eviction.ts';
import { reportsAccount } from '../../../../node/blobs/local/kept-shares.ts';
import { NO_PROJECT } from '../../../../src/base/shares.ts';
import { type BlobName, blobName } from '../../../../src/content/cas/digest.ts';
import { digestOf } from '../../../support/digest-of.ts';

interface Planned {
  readonly size: number;
  /** Whether it must be kept until a later time. */
  readonly kept: boolean;
  readonly needed: 'no' | 'yes' | 'notAnyMore' | 'soon';
  readonly elsewhere: boolean;
  /** Whether it cannot be removed at the moment of the eviction. */
  readonly busy: boolean;
}

const NOW = 1000 + BLOB_LIMITS.freshMs;

function shortage(bytes: number, some: Partial<Shortage> = {}): Shortage {
  return { bytes, least: bytes, room: 0, project: null, ...some };
}

/** @param blobs by their last use */
function indexOf(blobs: () => readonly UsedBlob[]): Pick<BlobIndex, 'leastUsed' | 'bytes'> {
  return {
    get bytes() {
      return blobs().reduce((sum, { size }) => sum + size, 0);
    },
    leastUsed: async (limit, after, times) =>
      blobs()
        .filter(
          ({ lastUse }) => lastUse > (after?.lastUse ?? (times?.from ?? 0) - 1) && lastUse <= (times?.to ?? Infinity),
        )
        .slice(0, limit),
  };
}

const planned: fc.Arbitrary<Planned> = fc.record({
  size: fc.integer({ min: 0, max: 20 }),
  kept: fc.boolean(),
  needed: fc.constantFrom('no', 'yes', 'notAnyMore', 'soon'),
  elsewhere: fc.boolean(),
  busy: fc.boolean(),
});

test('frees the required space if possible, oldest blobs first, and never evicts what must stay', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(planned, { maxLength: 30 }),
      fc.integer({ min: 1, max: 200 }),
      fc.integer({ min: 1, max: 7 }),
      async (plan, bytes, evictionBatch) => {
        const all: UsedBlob[] = plan.map(({ size, kept }, number) => ({
          name: blobName('sha256', number.toString(16).padStart(64, '0')),
          size,
          lastUse: kept ? NOW + 1 + number : number,
          inline: false,
          project: null,
        }));
        const blobs = all.toSorted((a, b) => a.lastUse - b.lastUse);
        const at = (name: BlobName): number => Number.parseInt(name.hash, 16);
        const gone: number[] = [];
        const index = indexOf(() => blobs.filter(({ name }) => !gone.includes(at(name))));
        let state: 'asked' | 'choosing' = 'choosing';
        let marks: readonly Planned['needed'][] = ['yes', 'notAnyMore'];
        const needed = {
          // A new job arrives while the other members are queried.
          mark: async () => {
            if (state === 'asked') marks = [...marks, 'soon'];
            return true;
          },
          has: (name: BlobName) => marks.includes(plan[at(name)]!.needed),
          forgetStale: () => {
            const isStale = marks.includes('notAnyMore');
            marks = marks.filter((mark) => mark !== 'notAnyMore');
            return isStale;
          },
        };
        const eviction = new Eviction(
          {
            index,
            needed,
            quotas: () => new Map(),
            now: () => NOW,
            mayEvict: async (names) => {
              state = 'asked';
              return names.map((name) => plan[at(name)]!.elsewhere);
            },
            remove: async (name) => {
              if (plan[at(name)]!.busy) return false;
              gone.push(at(name));
              return true;
            },
          },
          { ...BLOB_LIMITS, evictionBatch },
        );
        const freed = await eviction.free(shortage(bytes, { room: -Infinity }));
        const evictable = (when: 'now' | 'last', ...kinds: readonly Planned['needed'][]): number[] =>
          plan.flatMap((one, number) => {
            const matches = one.kept === (when === 'last') && kinds.includes(one.needed);
            return matches && one.elsewhere && !one.busy ? [number] : [];
          });
        // Blobs that are no longer needed are evicted when the unneeded ones were not enough, and before any that must
        // be kept.
        const mayEvict = [
          ...evictable('now', 'no'),
          ...evictable('now', 'notAnyMore'),
          ...evictable('last', 'no', 'notAnyMore'),
        ];
        const sizeOf = (which: readonly number[]): number => which.reduce((sum, one) => sum + plan[one]!.size, 0);
        // The evicted blobs are the shortest sufficient prefix of those that may be evicted.
        expect(gone).toEqual(mayEvict.slice(0, gone.length));
        expect(freed).toBe(sizeOf(gone));
        expect(freed).toBeGreaterThanOrEqual(Math.min(bytes, sizeOf(mayEvict)));
        if (gone.length > 0) expect(sizeOf(gone.slice(0, -1))).toBeLessThan(bytes);
        expect(eviction.evicted).toBe(gone.length);
      },
    ),
  );
});

test('waits before the next attempt when nothing could be evicted', async () => {
  let now = NOW;
  /** The idle blobs, the kept ones, and the fresh ones twice. */
  const SCANS = 4;
  let classified = 0;
  const eviction = new Eviction(
    {
      index: { bytes: 0, leastUsed: async () => (classified++, []) },
      needed: { mark: async () => true, has: () => false, forgetStale: () => false },
      now: () => now,
      quotas: () => new Map(),
      mayEvict: async () => [],
      remove: async () => true,
    },
    BLOB_LIMITS,
  );
  expect([await eviction.free(shortage(1)), await eviction.free(shortage(1))]).toEqual([0, 0]);
  expect(classified).toBe(SCANS);
  now += BLOB_LIMITS.evictionPauseMs;
  await eviction.free(shortage(1));
  expect(classified).toBe(2 * SCANS);
});

test('evicts nothing while the needed blobs are unknown', async () => {
  const eviction = new Eviction(
    {
      index: { bytes: 0, leastUsed: async () => expect.unreachable() },
      needed: { mark: async () => false, has: () => false, forgetStale: () => false },
      now: () => NOW,
      quotas: () => new Map(),
      mayEvict: async () => expect.unreachable(),
      remove: async () => expect.unreachable(),
    },
    BLOB_LIMITS,
  );
  expect(await eviction.free(shortage(1))).toBe(0);
});

describe('blobs that projects keep until some time', () => {
  /** @param projects one for each blob of 10 bytes, by the end of their time @returns those that stay */
  async function after(projects: string, wanted: Shortage, quotas: Record<string, number> = {}): Promise<string> {
    let blobs = projects.split(' ').map((project, at): UsedBlob => {
      const name = blobName('sha256', String(at).padStart(64, '0'));
      const since = project.startsWith('upload') ? NOW - 100 : NOW + 1;
      return { name, project, size: 10, lastUse: since + at, inline: false };
    });
    const eviction = new Eviction(
      {
        index: indexOf(() => blobs),
        needed: { mark: async () => true, has: () => false, forgetStale: () => false },
        quotas: () => new Map(Object.entries(quotas)),
        now: () => NOW,
        mayEvict: async (names) => names.map(() => true),
        remove: async (gone) => Boolean((blobs = blobs.filter(({ name }) => name !== gone))),
      },
      { ...BLOB_LIMITS, evictionBatch: 3 },
    );
    await eviction.free(wanted);
    return blobs.map(({ project }) => project).join(' ');
  }

  test('are evicted from the project that has most, however long it keeps them', async () => {
    expect(await after('b b a a a a a a', shortage(30))).toBe('b b a a a');
  });

  test('of a team count together', async () => {
    expect(await after('b b b a/1 a/1 a/2 a/2 a/3', shortage(20))).toMatch(/^b b b( a\/\d){3}$/);
  });

  test('are evicted first from a project that has more than its quota', async () => {
    expect(await after('b b b b b a/1 a/2 a/2', shortage(20), { a: 10, b: 50 })).toBe('b b b b b a/2');
  });

  test('do not exceed the quota by logs, of which the project with most loses first', async () => {
    const [a, b] = [reportsAccount('a'), reportsAccount('b')];
    expect(await after(`a ${b} ${a} ${a} ${a}`, shortage(20), { a: 10 })).toBe(`a ${b} ${a}`);
  });

  test('keep half of the space against the uploads of others', async () => {
    expect(await after('b b b b', shortage(40, { room: 40, project: 'a' }))).toBe('b b b b');
    expect(await after('b b b b b b', shortage(60, { room: 20, project: 'a' }))).toBe('b b b b');
  });

  test('give way to what their own project stores', async () => {
    expect(await after('b a a a', shortage(40, { least: 20, room: 40, project: 'a/web' }))).toBe('b a');
    expect(await after('b default', shortage(20, { room: 40, project: NO_PROJECT }))).toBe('b');
  });

  test('give way to the newest uploads, up to an eighth of the store', async () => {
    expect(await after('upload a a a a a a a', shortage(10))).toBe('upload a a a a a a');
    expect(await after('upload1 upload2 upload3 a a a a a', shortage(20))).toBe('upload3 a a a a a');
    expect(await after('upload1 upload2 a a a a a a', shortage(20))).toBe('upload2 a a a a a');
  });

  test('keep their protected half even against the newest uploads', async () => {
    expect(await after('upload b b b b b b b', shortage(10, { room: 60, project: 'a' }))).toBe('b b b b b b b');
  });

  test('are not protected while the log lacks room', async () => {
    expect(await after('b a', shortage(100, { room: -Infinity }))).toBe('');
  });
});

it('pins blobs for some time and then forgets them', () => {
  let now = 0;
  const pins = new Pins(() => now);
  const names = Array.from({ length: 100 }, (_, at) => digestOf(Buffer.of(at)));
  for (const name of names) pins.add(name, 1000);
  pins.add(names[1]!, 10);
  now = 999;
  expect(names.every((name) => pins.has(name))).toBe(true);
  now = 1000;
  expect(names.some((name) => pins.has(name))).toBe(false);
  pins.add(names[0]!, 1000);
  expect(pins.size).toBe(1);
});

describe('the newest upload stays', () => {
  function storeOf(uses: readonly number[], { pinned = [] as number[], onScan = (_from?: number) => {} } = {}) {
    const blobOf = (lastUse: number): UsedBlob => ({
      name: blobName('sha256', String(lastUse).padStart(64, '0')),
      size: 10,
      lastUse,
      inline: false,
      project: null,
    });
    const store = { now: NOW, uses: new Set(uses) };
    const index = indexOf(() => [...store.uses].toSorted((a, b) => a - b).map(blobOf));
    const eviction = new Eviction(
      {
        index: { ...index, leastUsed: (...query) => (onScan(query[2]?.from), index.leastUsed(...query)) },
        needed: { mark: async () => true, has: () => false, forgetStale: () => false },
        now: () => store.now,
        quotas: () => new Map(),
        mayEvict: async (names) => names.map(() => true),
        remove: async ({ hash }) => !pinned.includes(Number(hash)) && store.uses.delete(Number(hash)),
      },
      { ...BLOB_LIMITS, freshPart: 1 / 4 },
    );
    return { store, free: () => eviction.free(shortage(10, { room: -Infinity })) };
  }

  it.each([
    [[NOW - 2], NOW - 1],
    [[NOW - 2, NOW - 1], NOW + 99],
  ])('if older ones are pinned: %j', async (pinned, evicted) => {
    const uses = [NOW - 2, NOW - 1, NOW, NOW + 99];
    const { store, free } = storeOf(uses, { pinned });
    await free();
    expect(uses.filter((use) => !store.uses.has(use))).toEqual([evicted]);
  });

  it('if it arrives while the outputs are read', async () => {
    const onScan = (from = 0): void => {
      if (from > store.now) store.uses.add((store.now += 1));
    };
    const { store, free } = storeOf([NOW + 99], { onScan });
    await free();
    expect(store.uses).not.toContain(NOW + 99);
    expect(store.uses.size).toBe(store.now - NOW);
  });
});
