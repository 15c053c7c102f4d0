import { describe, expect, test } from 'vitest';
import { Fault } from '../../../../src/base/errors.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { bufferedBlobs } from '../support.ts';
import { startMembers, startQuietMembers } from './start-members.ts';
import { SHORT_PROTOCOL } from '../../../../node/blobs/peers/bulk-messages.ts';

const BLOBS = bufferedBlobs(100, 4096);
const UPLOAD = { keepUntil: null };

test('below level 3 each blob is copied as older members expect it', async () => {
  const { a, sent } = await startMembers(undefined, 2);
  await a.store.putMany(BLOBS, UPLOAD);
  expect((await a.figures()).copied).toBe(100);
  expect(sent.includes('giveMany')).toBe(false);
});

test('the copies that a member refuses go to the next one before the batch is acknowledged', async () => {
  const { a, b, c } = await startMembers((kind, at) => {
    if (kind === 'giveMany' && at === 'b') throw new Fault('diskFull', 'no room');
  });
  await a.store.putMany(BLOBS, UPLOAD);
  expect((await c.figures()).blobs).toBe(100);
  expect((await b.figures()).blobs).toBe(0);
});

test('a batch without a second copy is refused, and is called present only once it has one', async () => {
  let isRefused = true;
  const { a, b, c } = await startMembers((kind) => {
    if (isRefused && kind.startsWith('give')) throw new Fault('diskFailed', 'the disk is broken');
  });
  const names = BLOBS.map(({ name }) => name);
  await expect(a.store.putMany(BLOBS, UPLOAD)).rejects.toMatchObject({ code: 'peerUnreachable' });
  await expect(a.store.missing(names)).rejects.toMatchObject({ code: 'peerUnreachable' });
  isRefused = false;
  expect(await b.store.missing(names)).toEqual([]);
  const atB = await b.treeBlobs.areHere(names);
  const atC = await c.treeBlobs.areHere(names);
  expect(names.filter((_, at) => !atB[at] && !atC[at])).toEqual([]);
});

test('a member that has handed over gets no more copies, and does not count its own', async () => {
  const { a, b, c } = await startMembers();
  await a.membership.handOver();
  await b.store.putMany(BLOBS.slice(0, 50), UPLOAD);
  await a.store.putMany(BLOBS.slice(50), UPLOAD);
  for (const host of [b, c]) expect(await host.treeBlobs.areHere(BLOBS.map(({ name }) => name))).not.toContain(false);
});

test('a large blob in a batch is stored and copied, too', async () => {
  const { a } = await startMembers();
  const stored = await a.store.putMany([BLOBS[0]!, ...bufferedBlobs(1, 300_000), BLOBS[1]!], UPLOAD);
  expect(stored.map(({ size }) => size)).toEqual([4096, 300_000, 4096]);
  expect((await a.figures()).copied).toBe(3);
});

test.each([
  ['hashMismatch', [BLOBS[0]!.bytes, BLOBS[2]!.bytes]],
  ['invalidRequest', [BLOBS[0]!.bytes]],
  ['invalidRequest', [BLOBS[0]!.bytes, new Uint8Array(300_000)]],
])('a member refuses a wrong batch with %s, and keeps none of it', async (code, bytes) => {
  const { b, network } = await startMembers();
  const sender = network.join('d' as NodeId, { open: () => expect.fail(), request: () => expect.fail() });
  const names = BLOBS.slice(0, 2).map(({ name }) => formatName(name));
  const request = SHORT_PROTOCOL.encode({ kind: 'giveMany', names, bytes, keepUntil: null, acknowledge: 'durable' });
  await expect(sender.request('b' as NodeId, request, 1000)).rejects.toMatchObject({ code });
  expect((await b.figures()).blobs).toBe(0);
});

describe('costs', () => {
  test('the copies of a batch take one request to each member', async () => {
    const { a, sent } = await startQuietMembers();
    await a.store.putMany(BLOBS, UPLOAD);
    expect([...sent]).toEqual(['giveMany', 'giveMany']);
    expect((await a.figures()).copied).toBe(100);
  });
});
