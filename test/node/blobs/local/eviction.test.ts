import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { BlobIndex, IndexedBlob } from '../../../../node/blobs/local/blob-index.ts';
import { Eviction } from '../../../../node/blobs/local/eviction.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { type BlobName, blobName } from '../../../../src/content/cas/digest.ts';

interface Planned {
  readonly size: number;
  /** Whether it must be kept until a later time. */
  readonly kept: boolean;
  readonly needed: 'no' | 'yes' | 'notAnyMore' | 'soon';
  readonly elsewhere: boolean;
  /** Whether it cannot be removed at the moment of the eviction. */
  readonly busy: boolean;
}

const NOW = 1000;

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
        const all: IndexedBlob[] = plan.map(({ size, kept }, number) => ({
          name: blobName('sha256', number.toString(16).padStart(64, '0')),
          size,
          lastUse: kept ? NOW + 1 + number : number,
          inline: false,
        }));
        const blobs = all.toSorted((a, b) => a.lastUse - b.lastUse);
        const at = (name: BlobName): number => Number.parseInt(name.hash, 16);
        const gone: number[] = [];
        const index: Pick<BlobIndex, 'leastUsed'> = {
          leastUsed: async (limit, after) =>
            blobs
              .filter(({ name, lastUse }) => lastUse > (after?.lastUse ?? -1) && !gone.includes(at(name)))
              .slice(0, limit),
        };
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
        const freed = await eviction.free(bytes);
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
  let classified = 0;
  const eviction = new Eviction(
    {
      index: { leastUsed: async () => (classified++, []) },
      needed: { mark: async () => true, has: () => false, forgetStale: () => false },
      now: () => now,
      mayEvict: async () => [],
      remove: async () => true,
    },
    BLOB_LIMITS,
  );
  expect([await eviction.free(1), await eviction.free(1)]).toEqual([0, 0]);
  expect(classified).toBe(1);
  now += BLOB_LIMITS.evictionPauseMs;
  await eviction.free(1);
  expect(classified).toBe(2);
});

test('evicts nothing while the needed blobs are unknown', async () => {
  const eviction = new Eviction(
    {
      index: { leastUsed: async () => expect.unreachable() },
      needed: { mark: async () => false, has: () => false, forgetStale: () => false },
      now: () => NOW,
      mayEvict: async () => expect.unreachable(),
      remove: async () => expect.unreachable(),
    },
    BLOB_LIMITS,
  );
  expect(await eviction.free(1)).toBe(0);
});
