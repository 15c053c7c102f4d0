import { pino } from 'pino';
import { expect, test } from 'vitest';
import type { BlobHost } from '../../../../node/blobs/blob-host.ts';
import { CopyCount, BlobDurability } from '../../../../node/blobs/cluster/blob-durability.ts';
import { type BlobMember, Holders } from '../../../../node/blobs/peers/holders.ts';
import { Peers } from '../../../../node/blobs/peers/peers.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { bufferedBlobs } from '../support.ts';
import type { MemoryNetwork } from './memory-network.ts';
import { IDS, startMembers } from './start-members.ts';

const [A, B, C] = IDS as [NodeId, NodeId, NodeId];
const BLOBS = bufferedBlobs(10, 100);
const NAMES = BLOBS.map(({ name }) => name);
const UPLOAD = { keepUntil: null };

const countAt = async (host: BlobHost) => (await host.treeBlobs.areHere(NAMES)).filter(Boolean).length;

function outsiderOf(network: MemoryNetwork): Peers {
  return new Peers(network.join('d' as NodeId, { open: () => expect.fail(), request: () => expect.fail() }), 60_000);
}

test('the own copy does not count if this node begins to leave during the write', async () => {
  const holders = new Holders(() => 0, { self: A, store: 's', copies: 2, goneAfterMs: 100 });
  holders.update({
    members: [{ id: B, addresses: [], store: 's', connected: true, leaving: false }],
    selfLeaves: false,
  });
  const ignored = { logger: pino({ level: 'silent' }), sleep: async () => {}, onMisplaced() {}, onLeaving() {} };
  const durability = new BlobDurability(
    { self: A, holders, count: new CopyCount(), ...ignored },
    { copies: 2, limits: { holdersWaitMs: 0 } },
  );
  const copying = durability.copy(BLOBS, async () => {
    holders.leaveFor(1000);
    throw new Fault('timedOut', 'no answer');
  });
  await expect(copying).rejects.toMatchObject({ code: 'peerUnreachable' });
});

test('a copy whose sender no longer has one is not called present', async () => {
  const { a, network } = await startMembers((kind, at) => {
    if (at !== A && kind.startsWith('give')) throw new Fault('diskFailed', 'the disk is broken');
  });
  await outsiderOf(network).pushCopies(A, BLOBS, UPLOAD);
  await expect(a.store.missing(NAMES)).rejects.toMatchObject({ code: 'peerUnreachable' });
});

test('a member that does not answer is not waited for once enough copies are counted', async () => {
  const { a, network } = await startMembers((kind, at) => {
    if (at === B && kind.startsWith('give')) throw new Fault('diskFailed', 'the disk is broken');
  });
  await a.store.putMany(BLOBS, UPLOAD);
  const silence = Promise.withResolvers<void>();
  network.intercept = (_from, to) => (to === B ? silence.promise : undefined);
  expect(await a.store.missing(NAMES)).toEqual([]);
  silence.resolve();
});

test('a member still leaves after a restart, unless it is the last one', async () => {
  const { a, network, start } = await startMembers();
  await a.membership.handOver();
  await a.close();
  const again = await start(A);
  await expect(outsiderOf(network).pushCopies(A, BLOBS, UPLOAD)).rejects.toMatchObject({ code: 'memberRemoved' });
  await again.membership.setMembers({ members: [], selfLeaves: false });
  expect(await again.store.putMany(BLOBS, UPLOAD)).toHaveLength(BLOBS.length);
});

test('a leaving member keeps its copies, in case it stays', async () => {
  const { a } = await startMembers();
  await a.membership.handOver();
  await a.store.putMany(BLOBS, { keepUntil: Date.now() + 600_000 });
  expect(await a.membership.handOver()).toEqual({ left: 0 });
  expect(await countAt(a)).toBe(BLOBS.length);
});

test('a member promises no copies to one that lacks a member or knows another disk', async () => {
  const peers = outsiderOf((await startMembers()).network);
  expect(await peers.report(A, { a: null, b: null, c: null }, [])).toMatchObject({ disagrees: false, leastCopies: 2 });
  expect(await peers.report(A, { a: null, b: null }, [])).toMatchObject({ disagrees: true, leastCopies: 1 });
  expect(await peers.report(A, { a: 'lost', b: null, c: null }, [])).toMatchObject({ disagrees: true, leastCopies: 1 });
});

test('a member reaches another once each has the address of the other, and it knows all holders', async () => {
  const { a, b } = await startMembers();
  const member = (id: NodeId, addresses: readonly string[] | null) => ({
    id,
    addresses,
    store: null,
    connected: true,
    leaving: false,
  });
  const inform = (host: BlobHost, ...members: BlobMember[]) =>
    host.membership.setMembers({ members, selfLeaves: false });
  await inform(a, member(B, null));
  await inform(b, member(A, [A]));
  expect(await a.membership.reaches(B), 'it lacks the address of the other').toBe(false);
  await inform(a, member(B, [B]));
  await inform(b, member(A, null));
  expect(await a.membership.reaches(B), 'the other lacks its address').toBe(false);
  await inform(b, member(A, [A]), member(C, [C]));
  expect(await a.membership.reaches(B), 'the other knows a further holder').toBe(false);
  await inform(b, member(A, [A]));
  expect(await a.membership.reaches(B)).toBe(true);
});

test('a write that other members have no room for until the bucket works names the bucket', async () => {
  const { a } = await startMembers((kind, at) => {
    if (!kind.startsWith('give')) return;
    throw at === B ? new Fault('diskFull', 'no room') : new Fault('bucketUnavailable', 'no room yet');
  });
  await expect(a.store.putMany(BLOBS, UPLOAD)).rejects.toMatchObject({ code: 'bucketUnavailable' });
});
