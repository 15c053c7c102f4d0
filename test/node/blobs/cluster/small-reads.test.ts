import { describe, expect, it } from 'vitest';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { SmallReads } from '../../../../node/blobs/cluster/small-reads.ts';
import { SHORT_PROTOCOL } from '../../../../node/blobs/peers/bulk-messages.ts';
import { decodeVersioned } from '../../../../node/platform/messages/member-protocol.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { EMPTY_BLOB, formatName } from '../../../../src/content/cas/digest.ts';
import { wantedHolders } from '../../../../src/content/cas/placement.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { IDS, startMembers } from './start-members.ts';

const TEXTS = Array.from({ length: 40 }, (_, at) => `blob ${at}`);
const DIGESTS = TEXTS.map((text) => digestOf(Buffer.from(text)));
const textsOf = (contents: readonly Uint8Array[]) => contents.map((bytes) => Buffer.from(bytes).toString());

/** Three members with each blob at its two holders, and the kinds of the reads that they send. */
async function startWithBlobs() {
  const cluster = await startMembers();
  const hosts = [cluster.a, cluster.b, cluster.c];
  for (const [at, digest] of DIGESTS.entries()) {
    const [holder] = wantedHolders(digest, IDS, 2);
    const blobs = hosts[IDS.indexOf(holder!)]!;
    await blobs.store.put(digest, singleChunk(Buffer.from(TEXTS[at]!)), { size: digest.size });
  }
  const reads: string[] = [];
  const trouble = { error: null as Error | null };
  cluster.network.intercept = (_from, _to, body) => {
    const { kind } = decodeVersioned(body) as { readonly kind: string };
    if (kind.startsWith('read')) reads.push(kind);
    if (kind === 'readMany' && trouble.error !== null) throw trouble.error;
  };
  return { cluster, reader: cluster.a, reads, trouble };
}

describe('a batch of small blobs', () => {
  it('costs one request to each other member', async () => {
    const { reader, reads } = await startWithBlobs();
    expect(textsOf(await reader.treeBlobs.readMany([...DIGESTS, { ...EMPTY_BLOB, size: 0 }]))).toEqual([...TEXTS, '']);
    expect(reads).toEqual(['readMany', 'readMany']);
  });

  it('is read one by one from members of an earlier version', async () => {
    const { reader, reads, trouble } = await startWithBlobs();
    trouble.error = new Rejection('invalidRequest', 'a request of a member is malformed');
    expect(textsOf(await reader.treeBlobs.readMany(DIGESTS))).toEqual(TEXTS);
    expect(reads.filter((kind) => kind === 'readMany')).toHaveLength(2);
  });

  it('comes from the other holder when one is gone', async () => {
    const { cluster, reader, reads } = await startWithBlobs();
    cluster.network.disconnect(IDS[1]!);
    expect(textsOf(await reader.treeBlobs.readMany(DIGESTS))).toEqual(TEXTS);
    expect(reads).toEqual(['readMany', 'readMany', 'readMany']);
  });

  it('names a blob that is missing or has another size', async () => {
    const { reader } = await startWithBlobs();
    const missing = digestOf(Buffer.from('missing'));
    const refusal = { code: 'notFound', message: expect.stringContaining(missing.hash) };
    await expect(reader.treeBlobs.readMany([...DIGESTS, missing])).rejects.toMatchObject(refusal);
    for (const digest of DIGESTS.slice(0, 8)) {
      await expect(reader.treeBlobs.readMany([{ ...digest, size: 1 }])).rejects.toMatchObject({ code: 'invalidTree' });
    }
  });

  it('has no bytes that a member changed or left out', async () => {
    const small = new SmallReads({
      bucket: () => null,
      local: { readMany: async () => [] },
      holders: { reachable: () => ['other' as NodeId] },
      peers: { readMany: async () => [Buffer.from(TEXTS[0]!), Buffer.from('changed')] },
      readOne: ({ hash }) => Promise.reject(new Fault('corrupt', hash)),
    });
    await expect(small.read(DIGESTS.slice(0, 3))).rejects.toThrow(DIGESTS[1]!.hash);
    expect(small.readElsewhere).toBe(1);
  });

  it('keeps what the disks have when the bucket fails, for a caller that can read the rest singly', async () => {
    const fault = new Fault('bucketUnavailable', 'the bucket has failed');
    const here = Buffer.from(TEXTS[0]!);
    const small = new SmallReads({
      bucket: () => ({ readMany: () => Promise.reject(fault) }),
      local: { readMany: async () => [here] },
      holders: { reachable: () => [] },
      peers: { readMany: () => expect.unreachable() },
      readOne: () => expect.unreachable(),
    });
    expect(await small.readFound(DIGESTS.slice(0, 2))).toEqual([here, null]);
    await expect(small.read(DIGESTS.slice(0, 2))).rejects.toBe(fault);
  });

  it.each([
    ['too many bytes', 1, [BLOB_LIMITS.batchBytes + 1]],
    ['too many blobs', BLOB_LIMITS.batchBlobs + 1, Array.from({ length: BLOB_LIMITS.batchBlobs + 1 }, () => 0)],
    ['too few sizes', 2, [1]],
  ])('is refused with %s', (_what, length, sizes) => {
    const names = Array.from({ length }, () => formatName(EMPTY_BLOB));
    expect(() => SHORT_PROTOCOL.decode(SHORT_PROTOCOL.encode({ kind: 'readMany', names, sizes }))).toThrow('malformed');
  });
});
