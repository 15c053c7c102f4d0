import { describe, expect, it } from 'vitest';
import { findName, needsRenewal } from '../../../../src/content/content-name.ts';
import { limitOf } from '../../../../src/state/tables/limit-of.ts';
import { bearer, changeNames, createToken, START, TestReplica } from '../../builders.ts';

const DAY = 24 * 60 * 60_000;
const GIB = 1024 ** 3;

function atLevel2(): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 });
  return replica;
}

const names = (replica: TestReplica) => [...replica.state.names.values()].map(({ name }) => name);

describe('names for content', () => {
  it('are set, replaced and deleted together', () => {
    const replica = atLevel2();
    replica.local(changeNames(['image', 'team', 'app:1'], { digest: 'sha256:1', parts: ['sha256:2'] }));
    replica.local(changeNames(['image', 'other', 'app:1']));
    const [replaced] = replica.local({
      ...changeNames(['image', 'team', 'app:1'], { digest: 'sha256:3' }),
      deleted: [
        { space: 'image', project: 'other', name: 'app:1' },
        { space: 'image', project: 'team', name: 'unknown' },
      ],
    });
    expect(replaced).toEqual({ ok: true, existed: true });
    expect([...replica.state.names.values()]).toEqual([
      expect.objectContaining({ project: 'team', digest: 'sha256:3', parts: [], owner: 'local', createdAt: START }),
    ]);
    expect(replica.state.holdings.allContentParts.total).toBe(0);
  });

  it('are deleted only while they have the digest that the command names, if it names one', () => {
    const replica = atLevel2();
    replica.local(changeNames(['image', 'team', 'app:1'], { digest: 'sha256:2' }));
    const name = { space: 'image', project: 'team', name: 'app:1' };
    replica.local({ kind: 'changeNames', set: [], deleted: [{ ...name, digest: 'sha256:1' }], owner: null });
    expect(names(replica)).toEqual(['app:1']);
    replica.local({ kind: 'changeNames', set: [], deleted: [{ ...name, digest: 'sha256:2' }], owner: null });
    expect(names(replica)).toEqual([]);
  });

  it('of caches and images can be changed only by callers that may submit the jobs that run them', () => {
    const replica = atLevel2();
    replica.local(createToken('cache', ['blobs:write']), createToken('builds', ['blobs:write', 'jobs:write']));
    const forbidden = expect.objectContaining({ code: 'forbidden' });
    for (const space of ['cache', 'image']) {
      const set = changeNames([space, 'team', 'app']);
      const deleted = { ...set, set: [], deleted: set.set };
      expect(replica.propose(bearer('cache'), [set])).toEqual([forbidden]);
      expect(replica.propose(bearer('builds'), [set])).toEqual([{ ok: true }]);
      expect(replica.propose(bearer('cache'), [deleted])).toEqual([forbidden]);
    }
    expect(replica.propose(bearer('cache'), [changeNames(['artifact', 'team', 'app'])])).toEqual([{ ok: true }]);
  });

  it('have the owner that the cluster names when it sets them itself', () => {
    const replica = atLevel2();
    replica.system({ ...changeNames(['cache', 'team', 'deps']), owner: 'job:1' });
    replica.local({ ...changeNames(['cache', 'team', 'mine']), owner: 'job:1' });
    expect([...replica.state.names.values()].map(({ owner }) => owner)).toEqual(['job:1', 'local']);
  });

  it('expire when they are not used', () => {
    const replica = atLevel2();
    replica.local(
      changeNames(['cache', 'team', 'a'], { ttlMs: DAY }),
      changeNames(['cache', 'team', 'b'], { ttlMs: DAY }),
    );
    const used = { kind: 'useName', space: 'cache', project: 'team', name: 'a' } as const;
    replica.at = START + DAY / 2;
    replica.system(used);
    replica.at = START + DAY;
    replica.system({ kind: 'clock' });
    expect(names(replica)).toEqual(['a']);
    replica.at = START + 1.5 * DAY;
    replica.system({ kind: 'clock' }, used);
    expect(names(replica)).toEqual([]);
    expect(needsRenewal({ space: 'tool', ttlMs: DAY, usedAt: START }, START + DAY / 20)).toBe(false);
    expect(needsRenewal({ space: 'tool', ttlMs: DAY, usedAt: START }, START + DAY / 5)).toBe(true);
    expect(needsRenewal({ space: 'tool', ttlMs: null, usedAt: START }, START + DAY)).toBe(false);
    expect(needsRenewal({ space: 'tool', ttlMs: null, usedAt: START }, START + 2 * DAY)).toBe(true);
    expect(needsRenewal({ space: 'cache', ttlMs: 30 * DAY, usedAt: START }, START + 4 * 60_000)).toBe(false);
    expect(needsRenewal({ space: 'cache', ttlMs: 30 * DAY, usedAt: START }, START + 6 * 60_000)).toBe(true);
  });

  it('of caches leave room for newer ones of their project', () => {
    const replica = atLevel2();
    const cache = (name: string, bytes: number, project = 'team') => changeNames(['cache', project, name], { bytes });
    replica.local(cache('a', 20 * GIB), cache('b', 20 * GIB), cache('other', 40 * GIB, 'other'));
    replica.at = START + 1;
    replica.system({ kind: 'useName', space: 'cache', project: 'team', name: 'a' });
    replica.local(cache('c', 20 * GIB));
    expect(names(replica)).toEqual(['a', 'other', 'c']);
    expect(replica.local(cache('d', 51 * GIB))).toEqual([expect.objectContaining({ ok: false, code: 'tooLarge' })]);
    // A member that has loaded the state removes the same ones, and none of them searches through all caches.
    replica.reload();
    const all = replica.state.names.in('cache', 'team');
    const search = (): never => {
      throw new Error('a search through all caches');
    };
    Object.assign(all, { keys: search, values: search, entries: search, [Symbol.iterator]: search });
    replica.local(cache('e', 5 * GIB), cache('f', 10 * GIB));
    expect(names(replica).toSorted()).toEqual(['c', 'e', 'f', 'other']);
  });

  it('are limited in number, all of a request or none', () => {
    const replica = atLevel2();
    replica.local(changeNames(['s', 'p', 'n0']));
    replica.state.holdings.contentNames.add('p', limitOf(replica.state, 'contentNames') - 2);
    const both = [changeNames(['s', 'p', 'new']), changeNames(['s', 'p', 'newer'])].flatMap(({ set }) => set);
    const refused = [expect.objectContaining({ ok: false, code: 'tooManyRequests' })];
    expect(replica.local({ ...changeNames(['s', 'p', 'n']), set: both })).toEqual(refused);
    expect(replica.local(changeNames(['s', 'p', 'n0']))).toEqual([{ ok: true, existed: true }]);
    expect(replica.local(changeNames(['s', 'p', 'new']))).toEqual([{ ok: true }]);
    expect(replica.local(changeNames(['s', 'p', 'newer']))).toEqual(refused);
  });
});

describe('a name is found', () => {
  const replica = atLevel2();
  for (const [at, name] of ['deps-main-1', 'deps-main-2', 'deps-dev-3', 'other'].entries()) {
    replica.at = START + at;
    replica.local(changeNames(['cache', 'team', name]));
  }
  const find = (name: string, ...fallbacks: string[]) =>
    findName(replica.state.names.in('cache', 'team'), { name, fallbacks })?.name ?? null;

  it('by itself, or else as the newest with the first prefix that fits', () => {
    expect(find('deps-main-1', 'deps-')).toBe('deps-main-1');
    expect(find('deps-main-9', 'deps-main-', 'deps-')).toBe('deps-main-2');
    expect(find('deps-new-9', 'deps-new-', 'deps-')).toBe('deps-dev-3');
    expect(find('deps-new-9')).toBeNull();
    expect(find('deps-new-9', 'none')).toBeNull();
  });
});
