import { expect, test, vi } from 'vitest';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { decodeVersioned } from '../../../../node/platform/messages/member-protocol.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { FEATURES } from '../../../../src/base/features.ts';
import { wantedHolders } from '../../../../src/content/cas/placement.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { sample } from '../support.ts';
import { IDS, startMembers } from './start-members.ts';

const LEVEL = FEATURES.localBuildLookups;
const UNKEPT = { keepUntil: null };

/** A blob that these members should hold. */
function blobOf(holders: string, size = 100) {
  for (let seed = 0; ; seed += 1) {
    const bytes = sample(seed, size);
    const name = digestOf(bytes);
    if (wantedHolders(name, IDS, 2).toSorted().join('') === holders) return { name, bytes };
  }
}

/** Reviews of copies also send `have`, at any time. Only one for a client has sizes. */
async function startWithLookUps() {
  const members = await startMembers(undefined, LEVEL);
  const asked: string[] = [];
  members.network.intercept = (_from, to, body) => {
    const { kind, names, sizes } = decodeVersioned(body) as { kind: string; names?: string[]; sizes?: unknown };
    if (kind === 'readResult' || (kind === 'have' && sizes !== undefined && names?.length !== 0)) asked.push(to);
  };
  return { ...members, asked };
}

test('every member answers a hit alone, with the latest result', async () => {
  const { a, b, c, asked } = await startWithLookUps();
  const key = { project: 'web', key: blobOf('bc').name.hash };
  for (const [value, writer] of [a, b].entries()) {
    await writer.results.put(key, Uint8Array.of(value));
    for (const member of [a, b, c]) expect((await member.results.get(key))?.[0]).toBe(value);
  }
  expect(asked).toEqual([]);
});

test('a member that has missed a result asks for it only at the first look-up', async () => {
  let isDown = true;
  const { a, b, sent } = await startMembers((_kind, at) => {
    if (isDown && at === 'a') throw new Fault('peerUnreachable', 'the member is down');
  }, LEVEL);
  const key = { project: 'web', key: blobOf('bc').name.hash };
  await b.results.put(key, Uint8Array.of(1));
  isDown = false;
  expect((await a.results.get(key))?.[0]).toBe(1);
  sent.length = 0;
  expect((await a.results.get(key))?.[0]).toBe(1);
  expect(sent).not.toContain('readResult');
});

test('below its level, a member keeps no result that it would not see replaced', async () => {
  const { a, b } = await startMembers(undefined, LEVEL - 1);
  const key = { project: 'web', key: blobOf('bc').name.hash };
  for (const value of [1, 2]) {
    await b.results.put(key, Uint8Array.of(value));
    expect((await a.results.get(key))?.[0]).toBe(value);
  }
});

test('the outputs of a hit are looked up elsewhere only until the small ones are here', async () => {
  const { a, b, asked } = await startWithLookUps();
  const small = blobOf('bc');
  const large = blobOf('bc', BLOB_LIMITS.spareCopyBytes + 1);
  await b.store.putMany([small, large], UNKEPT);
  expect(await a.store.resultBlobs.missing([small.name, large.name], 'web')).toEqual([]);
  await expect.poll(() => a.treeBlobs.areHere([small.name, large.name])).toEqual([true, false]);
  asked.length = 0;
  expect(await a.store.resultBlobs.missing([small.name], 'web')).toEqual([]);
  expect(asked).toEqual([]);
});

test('an output is missing if no member has it with its size', async () => {
  const { a } = await startWithLookUps();
  const here = blobOf('ab');
  await a.store.putMany([here], UNKEPT);
  const missing = [blobOf('bc').name, { ...here.name, size: 1 }];
  expect(await a.store.resultBlobs.missing([here.name, ...missing], 'web')).toEqual(missing);
});

test('the other holders learn afterwards that an old output is still in use', async () => {
  using clock = vi.spyOn(Date, 'now');
  const { a, asked } = await startWithLookUps();
  const blob = blobOf('ab');
  await a.store.putMany([blob], UNKEPT);
  clock.mockReturnValue(Date.now() + BLOB_LIMITS.touchEveryMs);
  await a.store.resultBlobs.missing([blob.name], 'web');
  await expect.poll(() => asked).toContain('b');
});
