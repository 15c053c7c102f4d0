import { pino } from 'pino';
import { describe, expect, it } from 'vitest';
import { CacheTrimmer } from '../../../../node/server/blobs/cache-trimmer.ts';
import { changeNames } from '../../../src/builders.ts';
import { FakeCore } from '../http/fake-core.ts';

/** @param used the caches that were set, the first one first, with their sizes */
function setUp(used: readonly (readonly [name: string, bytes: number, digest?: string])[]) {
  const core = new FakeCore();
  core.replica.system({ kind: 'raiseLevel', level: 2 });
  core.replica.local(changeNames(['image', 'web', 'app:1'], { bytes: 1000 }));
  for (const [name, bytes, digest = name] of used) {
    core.replica.at += 1;
    core.replica.local(changeNames(['cache', 'web', name], { bytes, digest: `sha256:${digest}` }));
  }
  const trim = async (space: {
    capacityBytes: number;
    free?: number;
    members?: number;
  }): Promise<readonly string[]> => {
    const { capacityBytes, free = Infinity, members = 1 } = space;
    const trimmer = new CacheTrimmer(
      {
        state: core.state,
        blobs: { figures: async () => ({ bytes: 50, capacityBytes }) },
        members: () => members,
        room: () => ({ free, total: Infinity }),
        logger: pino({ level: 'silent' }),
      },
      { copies: 2 },
    );
    await trimmer.trim();
    return [...core.replica.state.names.values()].filter(({ space: kind }) => kind === 'cache').map(({ name }) => name);
  };
  return { core, trim };
}

describe('caches', () => {
  it('stay while they use at most half of the space for blobs', async () => {
    const { core, trim } = setUp([
      ['a', 60],
      ['b', 40],
    ]);
    expect(await trim({ capacityBytes: 200 })).toEqual(['a', 'b']);
    expect(core.proposed).toEqual([]);
  });

  it('are removed in the order of their last use, and images are kept', async () => {
    const { core, trim } = setUp([
      ['a', 60],
      ['b', 30],
      ['c', 40],
      ['d', 30],
    ]);
    core.replica.at += 1;
    core.replica.local({ kind: 'useName', space: 'cache', project: 'web', name: 'b' });
    expect(await trim({ capacityBytes: 200 })).toEqual(['b', 'c', 'd']);
    expect(core.replica.state.names.size).toBe(4);
  });

  it('of the project that has most are removed first, although others were not used for longer', async () => {
    const { core, trim } = setUp([['old', 30]]);
    for (const name of ['a', 'b', 'c']) {
      core.replica.at += 1;
      core.replica.local(changeNames(['cache', 'other', name], { bytes: 30, digest: `sha256:${name}` }));
    }
    expect(await trim({ capacityBytes: 200 })).toEqual(['old', 'b', 'c']);
  });

  it('that are too large alone do not displace the others', async () => {
    expect(
      await setUp([
        ['a', 60],
        ['b', 101],
      ]).trim({ capacityBytes: 200 }),
    ).toEqual(['a']);
  });

  it('with equal content count once', async () => {
    expect(
      await setUp([
        ['a', 60, 'x'],
        ['b', 60, 'x'],
      ]).trim({ capacityBytes: 200 }),
    ).toEqual(['a', 'b']);
  });

  it('have less space on a small disk, and more in a cluster whose members store different blobs', async () => {
    expect(
      await setUp([
        ['a', 60],
        ['b', 30],
      ]).trim({ capacityBytes: 200, free: 30 }),
    ).toEqual(['b']);
    expect(
      await setUp([
        ['a', 60],
        ['b', 60],
      ]).trim({ capacityBytes: 100, members: 2 }),
    ).toEqual([]);
    expect(
      await setUp([
        ['a', 60],
        ['b', 60],
      ]).trim({ capacityBytes: 100, members: 6 }),
    ).toEqual(['a', 'b']);
  });
});
