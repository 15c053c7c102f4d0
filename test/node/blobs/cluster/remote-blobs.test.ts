import { pino } from 'pino';
import { describe, expect, test } from 'vitest';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { RemoteBlobs } from '../../../../node/blobs/cluster/remote-blobs.ts';
import { Holders } from '../../../../node/blobs/peers/holders.ts';
import type { HoldingsAnswer, RemoteBlob } from '../../../../node/blobs/peers/peers.ts';
import { encodeVersioned } from '../../../../node/platform/messages/member-protocol.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';
import { bytesOf, nameOf, openStore, sample } from '../support.ts';
import { IDS, startMembers } from './start-members.ts';

const BYTES = sample(1, 1000);

test('a member of 0.2 or 0.3 is assigned no pieces, and can read them as ranges', async () => {
  const { a, network } = await startMembers();
  await a.store.put(nameOf(BYTES), singleChunk(BYTES));
  const old = network.join('old' as NodeId, { open: () => expect.fail(), request: () => expect.fail() });
  const name = `sha256:${nameOf(BYTES).hash}`;
  const pieces = { pieceBytes: 500, have: new Uint8Array(2), underWay: [], avoid: [], wanted: 2 };
  const assigned = old.request(IDS[0]!, encodeVersioned({ kind: 'assignPieces', name, ...pieces }), 1000);
  await expect(assigned).rejects.toMatchObject({ code: 'invalidRequest' });
  const read = encodeVersioned({ kind: 'read', name, start: 500, end: 1000 });
  const [_head, ...chunks] = await Array.fromAsync(old.open(IDS[0]!, read, new AbortController().signal, 1000));
  expect(Buffer.concat(chunks)).toEqual(BYTES.subarray(500));
});

test('a copy that arrives damaged is fetched again, but not for ever', async () => {
  const holders = new Holders(() => 0, { self: IDS[0]!, store: 's', copies: 2, goneAfterMs: 100 });
  const members = [{ id: IDS[1]!, addresses: [], store: 's', connected: true, leaving: false }];
  holders.update({ members, learners: [], selfLeaves: false });
  const local = await openStore(await tempFolder());
  let damagedReads = 4;
  const read = async () => {
    const bytes = (damagedReads -= 1) >= 0 ? sample(2, BYTES.length) : BYTES;
    return { size: bytes.length, stream: singleChunk(new Uint8Array(bytes)), close: () => {} };
  };
  const peers = { read, report: () => expect.fail() };
  const blobs = new RemoteBlobs(
    { local, peers, holders, bucket: () => null, onLeaving: () => {}, logger: pino({ level: 'silent' }) },
    { copies: 2, limits: BLOB_LIMITS },
  );
  const whole = { start: 0, end: BYTES.length };
  await expect(blobs.fetch(nameOf(BYTES))).rejects.toMatchObject({ code: 'hashMismatch' });
  expect(await local.openIfHere(nameOf(BYTES), whole)).toBeNull();
  expect(await blobs.fetch(nameOf(BYTES))).toBe(true);
  expect(await bytesOf((await local.openIfHere(nameOf(BYTES), whole))!.stream)).toEqual(BYTES);
});

describe('a blob that the first search misses', () => {
  const [SELF, LEARNER, ...VOTERS] = ['self', 'learner', 'a', 'b'] as NodeId[] as [NodeId, NodeId, ...NodeId[]];
  const GONE = new Rejection('notFound', 'no such blob');
  const opened = () => ({ size: BYTES.length, stream: singleChunk(new Uint8Array(BYTES)), close: () => {} });
  const removedWhileRead = () => ({
    ...opened(),
    stream: { [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(GONE) }) },
  });

  interface Case {
    /** The answers of the voters to reads, in order; null and further ones are `notFound`. */
    readonly reads?: readonly (RemoteBlob | null)[];
    readonly report?: Partial<HoldingsAnswer>;
    readonly here?: RemoteBlob;
  }

  /** The learner is down, and has promised that its blobs have two copies. */
  async function read({ reads = [], report, here }: Case): Promise<Buffer> {
    const holders = new Holders(() => 0, { self: SELF, store: 's', copies: 2, goneAfterMs: 100 });
    const members = [...VOTERS, LEARNER].map((id) => ({
      id,
      addresses: [],
      store: 's',
      connected: id !== LEARNER,
      leaving: false,
    }));
    holders.update({ members, learners: [LEARNER], selfLeaves: false });
    holders.setReport(LEARNER, { leaving: false, leastCopies: 2 });
    const answers = reads.values();
    const unused = (): never => expect.fail();
    const blobs = new RemoteBlobs(
      {
        local: { openIfHere: async () => here ?? null, put: unused },
        peers: {
          read: async () => answers.next().value ?? (await Promise.reject(GONE)),
          report: async () => ({ found: ['none'], leaving: false, leastCopies: 2, ...report }),
        },
        holders,
        bucket: () => null,
        onLeaving: (id) => holders.setReport(id, { leaving: true, leastCopies: 1 }),
        logger: pino({ level: 'silent' }),
      },
      { copies: 2, limits: BLOB_LIMITS },
    );
    return await bytesOf((await blobs.read(nameOf(BYTES), { start: 0, end: BYTES.length })).stream);
  }

  test.each<[string, Case]>([
    ['to a member that was already asked', { reads: [null, null, opened()], report: { found: ['here'] } }],
    ['to this node', { here: opened() }],
    ['to this node after it was opened', { reads: [removedWhileRead()], here: opened() }],
  ])('is found if it has moved %s', async (_, moved) => {
    expect((await read(moved)).equals(BYTES)).toBe(true);
  });

  test.each<[string, string, Case]>([
    ['notFound', 'the members agree', {}],
    ['blobUnavailable', 'a member knows other members or disks', { report: { disagrees: true } }],
    ['blobUnavailable', 'a member uses a bucket that this one does not know yet', { report: { hasBucket: true } }],
    ['blobUnavailable', 'one copy has become enough because voters leave', { report: { leaving: true } }],
  ])('is %s if %s', async (code, _, missed) => {
    await expect(read(missed)).rejects.toMatchObject({ code });
  });
});
