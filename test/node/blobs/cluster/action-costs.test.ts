import { describe, expect, test, vi } from 'vitest';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { wantedHolders } from '../../../../src/content/cas/placement.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { sample } from '../support.ts';
import { IDS, startMembers, startQuietMembers } from './start-members.ts';

const WRITTEN = { keepUntil: null, acknowledge: 'written' } as const;

/** Small blobs that these members should hold. */
function blobsOf(holders: string, count: number) {
  const all = Array.from({ length: 10 * count + 100 }, (_, n) => sample(n, 100));
  return all
    .map((bytes) => ({ name: digestOf(bytes), bytes }))
    .filter(({ name }) => wantedHolders(name, IDS, 2).toSorted().join('') === holders)
    .slice(0, count);
}

async function expectMissing(onShort?: (kind: string) => void): Promise<readonly string[]> {
  const { a, b, sent } = await startMembers(onShort);
  const stored = blobsOf('bc', 1);
  await b.store.putMany(stored, { keepUntil: null });
  const absent = digestOf(Buffer.from('absent'));
  sent.length = 0;
  const names = [...stored.map(({ name }) => name), absent];
  expect(await a.store.missing(names, 'written')).toEqual([absent]);
  // The first review of all blobs may copy the stored one meanwhile.
  return sent.filter((kind) => kind !== 'giveMany');
}

test('members of earlier versions are asked on a stream which blobs they have', async () => {
  const sent = await expectMissing((kind) => {
    if (kind === 'have') throw new Rejection('invalidRequest', 'a request of a member is malformed');
  });
  expect(new Set(sent)).toEqual(new Set(['stream have']));
});

test('a surplus copy stays until the holders have accepted theirs', async () => {
  let refusals = 0;
  let isSecondHolderFailing = true;
  let firstHolder: string | undefined;
  const { a, b, c } = await startMembers((kind, at) => {
    if (kind !== 'giveMany' || at === (firstHolder ??= at) || !isSecondHolderFailing) return;
    refusals += 1;
    throw new Fault('diskFailed', 'the disk has failed');
  });
  await a.store.putMany(blobsOf('bc', 1), { keepUntil: Date.now() + 600_000 });
  // Each review gives once, so two of them have ended by the third refusal.
  await expect.poll(() => refusals).toBeGreaterThanOrEqual(3);
  expect(await a.figures()).toMatchObject({ blobs: 1, surplusRemoved: 0 });
  isSecondHolderFailing = false;
  await expect.poll(async () => (await a.figures()).surplusRemoved).toBe(1);
  expect((await b.figures()).blobs).toBe(1);
  expect((await c.figures()).blobs).toBe(1);
});

test('blobs that are misplaced during the pause after a review are reviewed when it ends', async () => {
  const { a } = await startMembers();
  for (const [before, blob] of blobsOf('bc', 3).entries()) {
    await a.store.putMany([blob], { keepUntil: Date.now() + 600_000 });
    await expect.poll(async () => (await a.figures()).surplusRemoved).toBeGreaterThan(before);
  }
  expect(await a.figures()).toMatchObject({ blobs: 0 });
});

describe('costs', () => {
  test('which blobs are missing is asked without a stream', async () => {
    expect(new Set(await expectMissing())).toEqual(new Set(['have']));
  });

  test('misplaced small blobs move to their holders in batches', async () => {
    const { a, b, c, sent } = await startMembers();
    await a.store.putMany(blobsOf('bc', 100), { keepUntil: Date.now() + 600_000 });
    await expect.poll(async () => (await a.figures()).surplusRemoved).toBe(100);
    expect((await b.figures()).blobs).toBe(100);
    expect((await c.figures()).blobs).toBe(100);
    // The first review of all blobs may come before or after the put.
    expect(sent.filter((kind) => kind !== 'have').length).toBeLessThanOrEqual(6);
    expect(sent.length).toBeLessThanOrEqual(20);
  });

  test('the small blobs of an action reach all members with one request to each', async () => {
    const { a, b, c, sent } = await startMembers();
    const blobs = ['ab', 'ac', 'bc'].flatMap((holders) => blobsOf(holders, 2));
    await a.store.putMany(blobs, WRITTEN);
    for (const member of [b, c]) await member.treeBlobs.readMany(blobs.map(({ name }) => name));
    expect(sent.filter((kind) => kind.startsWith('read'))).toEqual([]);
  });

  test('the other members are asked once for the result of an action that is then executed', async () => {
    const { a, b, sent } = await startQuietMembers();
    const here = a.results;
    const there = b.results;
    const key = { project: 'web', key: blobsOf('bc', 1)[0]?.name.hash ?? '' };
    expect(await here.get(key)).toBeNull();
    expect(await here.get(key, 'again')).toBeNull();
    expect(sent).toEqual(['readResult', 'readResult']);
    await there.put(key, Uint8Array.of(1));
    expect((await here.get(key))?.[0]).toBe(1);
    expect((await here.get(key, 'again'))?.[0]).toBe(1);
  });
});

test('the other members are asked again for a result that was missing long ago', async () => {
  const { a, b } = await startMembers();
  const here = a.results;
  const there = b.results;
  const key = { project: 'web', key: blobsOf('bc', 1)[0]?.name.hash ?? '' };
  await here.get(key);
  await there.put(key, Uint8Array.of(1));
  expect(await here.get(key, 'again')).toBeNull();
  const later = performance.now() + 600_000;
  using _ = vi.spyOn(performance, 'now').mockReturnValue(later);
  expect((await here.get(key, 'again'))?.[0]).toBe(1);
});
