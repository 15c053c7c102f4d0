import { pino } from 'pino';
import { describe, expect, it } from 'vitest';
import { ImageRelease } from '../../../../node/server/blobs/image-release.ts';
import { NameRelease } from '../../../../node/server/blobs/name-release.ts';
import { NeedFeed } from '../../../../node/server/blobs/need-feed.ts';
import type { Principal } from '../../../../src/access/auth.ts';
import { assert } from '../../../../src/base/errors.ts';
import { FEATURES } from '../../../../src/base/features.ts';
import type { ContentName } from '../../../../src/content/content-name.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { limitOf } from '../../../../src/state/tables/limit-of.ts';
import { cancel, changeNames, createSchedule, setProject, submit, TestReplica } from '../../../src/builders.ts';
import { layered, listing, manifestsIn, pull, push, signing, untag } from '../../../src/image-builders.ts';
import { testMember } from '../../../support/test-member.ts';

const DAY = 24 * 60 * 60 * 1000;
const TTL = setProject('team', { imageTtlMs: 10 * DAY });
const logger = pino({ level: 'silent' });

async function setUp(commands: readonly Command[], level: number = FEATURES.unusedImages) {
  const applied = TestReplica.founded();
  applied.system({ kind: 'raiseLevel', level });
  expect(applied.local(...commands).filter(({ ok }) => !ok)).toEqual([]);
  const proposals: number[] = [];
  const replica = {
    state: applied.state,
    isLeader: true,
    barrier: async () => {},
    async propose(by: Principal, some: readonly Command[]) {
      proposals.push(some.length);
      return applied.propose(by, some);
    },
  };
  const feed = new NeedFeed(testMember({ replica }), {
    layers: [],
    jobs: { find: async () => null, allOfGroup: async () => [] },
    blobs: { need() {} },
  });
  await feed.start();
  const isNeeded = (name: ContentName): boolean => feed.needsImage(name);
  const release = new ImageRelease(testMember({ replica, now: () => applied.at, logger }), isNeeded);
  const change = (...more: readonly Command[]): void => {
    applied.local(...more);
    feed.changed(applied.last.events);
  };
  const deletionOf = (name: string): Command | null => {
    const manifest = applied.state.names.in('image', 'team').get(`app@d:${name}`);
    assert(manifest !== undefined, 'the manifest was pushed');
    return release.deletionOf(manifest, 'replaced');
  };
  const leftAfter = async (days: number): Promise<readonly string[]> => {
    applied.pass(days * DAY);
    await release.deleteExpired();
    return manifestsIn(applied);
  };
  const namesWithShare = (share: number): NameRelease =>
    new NameRelease(
      testMember({ replica, now: () => applied.at, logger }),
      (name, pinned) => release.deletionOf(name, 'replaced', pinned),
      async () => ({ bytes: 1, pinnableBytes: manifestsIn(applied, 'replaced').length, share }),
    );
  /** As for a full store, when each manifest has one byte. */
  const leftWithShare = async (share: number): Promise<readonly string[]> => {
    await namesWithShare(share).releasePart('team', 'replacedImages', 1);
    return manifestsIn(applied);
  };
  return { applied, names: namesWithShare(Infinity), proposals, change, deletionOf, leftAfter, leftWithShare };
}

describe('a replaced image, at a limit,', () => {
  /** The project has 80 bytes: three indexes with 20 bytes each, of which two are replaced, and a newer cache. */
  async function withCache(unusedMs = DAY) {
    const world = await setUp([]);
    const pushes = ['1', '2', '3'].flatMap((name) => [
      push(`amd${name}`, [], { bytes: 19 }),
      push(name, ['main'], listing(`amd${name}`)),
    ]);
    for (const command of [...pushes, changeNames(['cache', 'team', 'deps'], { bytes: 20 })]) {
      world.applied.at += 1;
      world.change(command);
    }
    world.applied.pass(unusedMs);
    const limitTo = (storageBytes: number): void => world.change(setProject('team', { limits: { storageBytes } }));
    const left = (): readonly string[] => [
      ...manifestsIn(world.applied, 'replaced').filter((name) => !name.startsWith('amd')),
      ...world.applied.state.names.in('cache', 'team').keys(),
    ];
    return { ...world, limitTo, left };
  }

  it('gives way after newer caches, and counts with the manifests that it lists', async () => {
    const { names, left } = await withCache();
    await names.releaseBytes('team', 20);
    expect(left()).toEqual(['1', '2']);
    await names.releaseBytes('team', 20);
    expect(left()).toEqual(['2']);
  });

  it('gives way before a cache of the last minutes', async () => {
    const { names, left } = await withCache(1000);
    await names.releaseBytes('team', 20);
    expect(left()).toEqual(['2', 'deps']);
  });

  it('outlasts the older ones of recent caches that take more than half of the limit', async () => {
    const { applied, names, change, limitTo, left } = await withCache(1000);
    applied.at += 1;
    change(changeNames(['cache', 'team', 'newer'], { bytes: 50 }));
    limitTo(130);
    await names.releaseBytes('team', 20);
    expect(left()).toEqual(['1', '2', 'newer']);
  });

  it('stays until the limit on storage refuses jobs', async () => {
    const { names, limitTo, left } = await withCache();
    limitTo(81);
    await names.keepRoom();
    expect(left()).toEqual(['1', '2', 'deps']);
    limitTo(61);
    await names.keepRoom();
    expect(left()).toEqual(['1', '2']);
    limitTo(60);
    await names.keepRoom();
    expect(left()).toEqual(['2']);
  });

  it('frees no more than the next job needs, however high the limit is', async () => {
    const { names, change, limitTo, left } = await withCache();
    change(changeNames(['file', 'team', 'toolchain'], { bytes: 10_000 }));
    limitTo(10_060);
    await names.keepRoom();
    expect(left()).toEqual(['2']);
  });

  it('gives way after caches in a project with too many entries', async () => {
    const { names, left } = await withCache();
    await names.releaseHalf('team');
    expect(left()).toEqual(['1', '2']);
    await names.releaseHalf('team');
    expect(left()).toEqual(['2']);
  });

  it('stays if other names make enough room below the limit on parts', async () => {
    const { applied, names, change, left } = await withCache();
    const limit = limitOf(applied.state, 'allContentParts');
    const parts = Array.from({ length: 1000 }, (_, at) => `d:${at}`);
    const caches = Math.ceil((limit * 0.06) / parts.length);
    for (let at = 0; at < caches; at += 1) change(changeNames(['cache', 'team', `${at}`], { parts }));
    applied.state.holdings.allContentParts.add('tagged', limit * 0.845);
    await names.keepRoom();
    expect(applied.state.names.in('cache', 'team').size).toBeLessThan(caches);
    expect(left().slice(0, 2)).toEqual(['1', '2']);
  });
});

describe('replaced images on a common base, at a limit,', () => {
  /** Each of the two replaced images has 10 bytes of its own. Only they have the base. */
  async function withBase() {
    const world = await setUp([], FEATURES.blobSizesOfNames);
    for (const name of ['1', '2', '3']) {
      world.applied.at += 1;
      world.change(push(name, ['main'], layered(name === '3' ? {} : { base: 100, [`own${name}`]: 9 })));
    }
    return { ...world, left: () => manifestsIn(world.applied, 'replaced') };
  }

  it('free the base only together', async () => {
    const { names, left } = await withBase();
    expect(await names.releaseBytes('team', 121)).toBe(false);
    expect(left()).toEqual(['1', '2']);
    expect(await names.releaseBytes('team', 11)).toBe(true);
    expect(left()).toEqual([]);
  });

  it('stay if the image that does not fit needs that base too', async () => {
    const { names, left } = await withBase();
    const { set } = changeNames(['image', 'team', 'app:4'], layered({ base: 100, large: 500 }));
    expect(await names.releaseBytes('team', 21, set)).toBe(false);
    expect(left()).toEqual(['1', '2']);
  });
});

describe('a replaced image', () => {
  const REPLACED = [
    push('amd'),
    push('arm'),
    push('old', ['main'], listing('amd', 'arm')),
    push('sig', [], signing('old')),
    push('new', ['main'], listing('amd')),
  ];

  it('is deleted as a whole, without what others need', async () => {
    const { applied, deletionOf } = await setUp(REPLACED);
    expect(['amd', 'arm', 'sig', 'new'].map(deletionOf)).toEqual([null, null, null, null]);
    applied.system(deletionOf('old') as Command);
    expect(manifestsIn(applied)).toEqual(['amd', 'new']);
  });

  it('leaves a manifest behind that was pushed again by its digest', async () => {
    const { applied, deletionOf } = await setUp([...REPLACED, push('arm')]);
    applied.system(deletionOf('old') as Command);
    expect(manifestsIn(applied)).toEqual(['amd', 'arm', 'new']);
    expect(manifestsIn(applied, 'replaced')).toEqual([]);
  });

  it.each([
    ['pulled', 1, pull('old')],
    ['pulled for one platform', 1, pull('arm')],
    ['tagged in the same millisecond', 0, push('old', ['previous'], listing('amd', 'arm'))],
  ])('stays if it was %s after it was chosen', async (_, laterMs, command) => {
    const { applied, deletionOf } = await setUp(REPLACED);
    const deletion = deletionOf('old') as Command;
    applied.at += laterMs;
    applied.local(command);
    expect(applied.system(deletion)).toEqual([{ ok: true }]);
    expect(manifestsIn(applied)).toEqual(['amd', 'arm', 'new', 'old', 'sig']);
  });

  it.each([{ image: 'team/app@d:old' }, { image: 'debian', services: [{ image: 'team/app@d:arm' }] }])(
    'stays while a job has %j',
    async (spec) => {
      const { change, deletionOf } = await setUp(REPLACED);
      change(submit(1, { spec }));
      expect(deletionOf('old')).toBeNull();
      change(cancel(1));
      expect(deletionOf('old')).not.toBeNull();
    },
  );

  it('that a job names gives way only as far as its project exceeds its share', async () => {
    const { applied, change, leftWithShare } = await setUp([push('1', ['main'])]);
    for (const number of [2, 3, 4]) {
      applied.at += 1;
      change(submit(number, { spec: { image: `team/app@d:${number - 1}` } }), push(`${number}`, ['main']));
    }
    expect(await leftWithShare(4)).toEqual(['1', '2', '3', '4']);
    expect(await leftWithShare(3)).toEqual(['2', '3', '4']);
  });
});

describe('images that are not used', () => {
  it('stay unless their project has a TTL', async () => {
    const { change, leftAfter } = await setUp([push('1', ['1']), setProject('other', { imageTtlMs: DAY }), TTL]);
    change(setProject('team', { imageTtlMs: null }));
    expect(await leftAfter(400)).toEqual(['1']);
  });

  it('expire with their tags, counted from their last push or pull', async () => {
    const images = [push('amd'), push('index', ['1'], listing('amd')), push('pulled', ['2']), push('pushed', ['3'])];
    const { applied, change, leftAfter } = await setUp([...images, TTL, setProject('team', { weight: 2 })]);
    expect(await leftAfter(10)).toEqual(['amd', 'index', 'pulled', 'pushed']);
    change(pull('pulled'), push('pushed', ['3']));
    expect(await leftAfter(1)).toEqual(['pulled', 'pushed']);
    expect(await leftAfter(10)).toEqual([]);
    expect(applied.state.names.size).toBe(0);
  });

  it('have the TTL of the nearest project above that has one', async () => {
    const imageOf = (project: string) => changeNames(['image', project, 'app@d:x'], { digest: 'd:x' });
    const longer = setProject('team/prod', { imageTtlMs: 100 * DAY });
    const { applied, leftAfter } = await setUp([imageOf('team/web'), imageOf('team/prod/db'), TTL, longer]);
    await leftAfter(11);
    expect(Array.from(applied.state.names.values(), ({ project }) => project)).toEqual(['team/prod/db']);
  });

  it('stay while a schedule names their tag', async () => {
    const nightly = createSchedule('nightly', { spec: { command: ['true'], image: 'team/app:tools' } });
    const { change, leftAfter } = await setUp([push('1', ['tools']), push('2', ['main']), untag('main'), nightly, TTL]);
    expect(await leftAfter(11)).toEqual(['1']);
    change({ kind: 'deleteSchedule', name: 'nightly' });
    expect(await leftAfter(0)).toEqual([]);
  });

  it('get the whole TTL after an upgrade, because earlier versions recorded no pulls', async () => {
    const { applied, change, leftAfter } = await setUp([push('1', ['1'])], FEATURES.unusedImages - 1);
    expect(applied.local(TTL)).toMatchObject([{ code: 'needsUpgrade' }]);
    applied.pass(100 * DAY);
    applied.system({ kind: 'raiseLevel', level: FEATURES.unusedImages });
    change(TTL);
    expect(await leftAfter(10)).toEqual(['1']);
    expect(await leftAfter(1)).toEqual([]);
  });

  it('are deleted in slices', async () => {
    const many = Array.from({ length: 450 }, (_, at) => push(`${at}`, [`${at}`]));
    const { proposals, leftAfter } = await setUp([...many, TTL]);
    expect(await leftAfter(11)).toEqual([]);
    expect(proposals).toEqual([200, 200, 50]);
  });
});
