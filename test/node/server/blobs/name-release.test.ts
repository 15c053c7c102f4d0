import { expect, it } from 'vitest';
import { NameRelease } from '../../../../node/server/blobs/name-release.ts';
import type { Principal } from '../../../../src/access/auth.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { limitOf } from '../../../../src/state/tables/limit-of.ts';
import { changeNames, setProject, TestReplica } from '../../../src/builders.ts';
import { createPipeline } from '../../../src/pipeline-builders.ts';
import { testMember } from '../../../support/test-member.ts';

const measure = async () => ({ bytes: 0, pinnableBytes: 0, share: Infinity });

/** @param names `SPACE PROJECT NAME` of 10 bytes each, the least recently used first */
function setUp(...names: readonly string[]) {
  const applied = TestReplica.founded();
  applied.system({ kind: 'raiseLevel', level: 4 });
  for (const name of names) {
    applied.at += 1;
    const reference = name.split(' ') as [string, string, string];
    const asSources = { digest: reference[2], ttlMs: LIMITS.pipelineTtlMs };
    applied.local(changeNames(reference, { bytes: 10, ...(reference[0] === 'pipeline' && asSources) }));
  }
  const replica = {
    state: applied.state,
    propose: async (by: Principal, commands: readonly Command[]) => applied.propose(by, commands),
  };
  const release = new NameRelease(testMember({ replica }), () => null, measure);
  const left = (): string => Array.from(applied.state.names.values(), ({ name }) => name).join(' ');
  return { applied, release, left };
}

it('spares the names that were used lately, if it is asked to', async () => {
  const { applied, left } = setUp('cache a old');
  applied.at += 1000;
  applied.local(changeNames(['cache', 'a', 'new'], { bytes: 10 }));
  const replica = {
    state: applied.state,
    propose: async (by: Principal, all: readonly Command[]) => applied.propose(by, all),
  };
  const release = new NameRelease(testMember({ replica, now: () => applied.at }), () => null, measure);
  expect(await release.releasePart('a', 'caches', 1, 500)).toBe(true);
  expect(await release.releasePart('a', 'caches', 1, 500)).toBe(false);
  expect(left()).toBe('new');
});

it('deletes the least recently used part of one kind of one project', async () => {
  const { applied, release, left } = setUp(
    'cache b o',
    'pipeline a p',
    'cache a 1',
    'cache a 2',
    'cache a 3',
    'cache a 4',
  );
  applied.at += 1;
  applied.local({ kind: 'useName', space: 'cache', project: 'a', name: '1' });
  expect(await release.releasePart('a', 'caches', 1 / 2)).toBe(true);
  expect(left()).toBe('o p 1 4');
});

it('never deletes images with their tag, nor the names of other tools', async () => {
  const { release, left } = setUp('image a app:1', 'file a toolchain');
  expect(await release.releasePart('a', 'replacedImages', 1)).toBe(false);
  expect(await release.releaseBytes('a', 1)).toBe(false);
  expect(await release.releaseHalf('a')).toBe(false);
  expect(left()).toBe('app:1 toolchain');
});

it.each([
  ['another name', { digest: 'other' }],
  ['no expiry', { ttlMs: null }],
  ['another expiry', { ttlMs: 2 * LIMITS.pipelineTtlMs }],
  ['attributes', { attributes: { by: 'tool' } }],
  ['parts', { parts: ['part'] }],
])('deletes the sources of pipelines, but not what a tool has named in their space with %s', async (_, difference) => {
  const { applied, release, left } = setUp('pipeline a sources');
  const named = { digest: 'tool', ttlMs: LIMITS.pipelineTtlMs, ...difference };
  applied.local(createPipeline(1, { project: 'a' }), changeNames(['pipeline', 'a', 'tool'], named));
  await release.releasePart('a', 'sources', 1);
  expect(left()).toBe('tool');
});

it('keeps a name that looks like sources in a project without pipelines', async () => {
  const { applied, release, left } = setUp('pipeline a tool');
  applied.local(createPipeline(1, { project: 'b' }));
  expect(await release.releasePart('a', 'sources', 1)).toBe(false);
  expect(left()).toBe('tool');
});

it('deletes the older half of the names of a team', async () => {
  const { applied, release, left } = setUp('cache b 1', 'cache a/web 2', 'pipeline a 3', 'cache a 4');
  applied.local(createPipeline(1, { project: 'a' }));
  expect(await release.releaseHalf('a')).toBe(true);
  expect(left()).toBe('1 4');
});

it('keeps room for names at the cost of the project with most, but leaves some beside many lasting ones', async () => {
  const { applied, release } = setUp();
  const parts = Array.from({ length: 1000 }, (_, at) => `d:${at}`);
  for (let at = 0; at < 70; at += 1) applied.local(changeNames(['cache', at < 10 ? 'b' : 'a', `${at}`], { parts }));
  const cachesOf = (project: string): number => applied.state.names.in('cache', project).size;
  await release.keepRoom();
  expect(cachesOf('a')).toBe(60);
  applied.state.holdings.allContentParts.add('images', limitOf(applied.state, 'allContentParts') * 0.9);
  await release.keepRoom();
  expect(cachesOf('a')).toBe(40);
  expect(cachesOf('b')).toBe(10);
});

it('keeps room below the limit of a project, for the outputs of its next jobs', async () => {
  const { applied, release, left } = setUp('cache b 1');
  for (const [name, bytes] of Object.entries({ old: 15, new: 75 })) {
    applied.at += 1;
    applied.local(changeNames(['cache', 'a/web', name], { bytes }));
  }
  applied.local(setProject('a', { limits: { storageBytes: 101 } }));
  await release.keepRoom();
  expect(left()).toBe('1 old new');
  applied.local(setProject('a', { limits: { storageBytes: 100 } }));
  await release.keepRoom();
  expect(left()).toBe('1 new');
});
