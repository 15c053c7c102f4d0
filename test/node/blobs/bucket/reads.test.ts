import { describe, expect, it } from 'vitest';
import { exportHeader } from '../../../../node/blobs/export-blobs.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { bytesOf } from '../support.ts';
import { blobOf, blobsOf, BucketCluster, expectReadable, KIB, MIB, put, read, statusOf } from './start-cluster.ts';

const TINY = blobOf(1, 100);
const SMALL = blobOf(2, 100 * KIB);
const LONGEST_PACKED = blobOf(3, MIB);
const LARGE = blobOf(4, 2 * MIB + 5000);
const ALL = [TINY, SMALL, LONGEST_PACKED, LARGE];
const ABSENT = blobOf(5, 100);

async function onlyInBucket(blobs = ALL, options: Parameters<typeof BucketCluster.start>[0] = {}) {
  const cluster = await BucketCluster.start(options);
  await cluster.store(blobs);
  await cluster.loseDisks();
  await cluster.uploaded();
  return cluster;
}

describe('blobs that are only in the bucket', () => {
  it('are read whole at any member, and then from its disk', async () => {
    const cluster = await onlyInBucket(ALL, { members: ['a', 'b', 'c'] });
    const host = cluster.host('b');
    await expectReadable(host, ALL);
    await expect.poll(() => host.treeBlobs.areHere(ALL.map(({ name }) => name))).not.toContain(false);
    cluster.bucket.isDown = true;
    await expectReadable(host, ALL);
  });

  it('are read to their end if the member fails that has cached them', async () => {
    const cluster = await onlyInBucket([LARGE], { members: ['a', 'b', 'c'] });
    await expectReadable(cluster.host('b'), [LARGE]);
    await expect.poll(() => cluster.host('b').treeBlobs.areHere([LARGE.name])).toEqual([true]);
    const chunks: Uint8Array[] = [];
    for await (const chunk of (await cluster.a.store.open(LARGE.name)).stream) {
      chunks.push(chunk);
      cluster.network.disconnect('b' as NodeId);
    }
    expect(Buffer.concat(chunks).equals(LARGE.bytes)).toBe(true);
    expect((await cluster.a.figures()).readElsewhere).toBe(1);
  });

  it('are read in ranges, of which a large blob costs only the blocks', async () => {
    const { a } = await onlyInBucket();
    const before = (await statusOf(a)).bytesRead;
    expect(await read(a, LARGE, { start: MIB + 7, end: MIB + 2000 })).toEqual(
      LARGE.bytes.subarray(MIB + 7, MIB + 2000),
    );
    expect((await statusOf(a)).bytesRead - before).toBe(MIB);
    for (const [blob, start, end] of [
      [SMALL, 1000, 5000],
      [LARGE, MIB - 2000, MIB + 2000],
      [LARGE, 2 * MIB, 9 * MIB],
      [LARGE, 5, 5],
    ] as const)
      expect(await read(a, blob, { start, end })).toEqual(blob.bytes.subarray(start, end));
    await expect(read(a, LARGE, { start: 3 * MIB, end: 4 * MIB })).rejects.toMatchObject({ code: 'invalidRequest' });
  });

  it('cost only one read of the owner for their size, their presence and a miss', async () => {
    const { a, bucket } = await onlyInBucket();
    const before = { ...bucket.requests };
    const wrongSize = { ...SMALL.name, size: 1 };
    expect(await a.store.stat(LARGE.name)).toEqual({ size: LARGE.name.size });
    expect(await a.store.stat(ABSENT.name)).toBeNull();
    expect(await a.store.missing([TINY.name, ABSENT.name, LARGE.name, wrongSize])).toEqual([ABSENT.name, wrongSize]);
    expect(await a.store.resultBlobs.missing([LARGE.name, ABSENT.name], 'team')).toEqual([ABSENT.name]);
    await expect(read(a, ABSENT)).rejects.toMatchObject({ code: 'notFound' });
    expect(bucket.requests).toEqual({ ...before, get: before.get + 1 });
  });

  it('are read in batches with one request for each pack', async () => {
    const blobs = blobsOf(50, KIB);
    const cluster = await onlyInBucket(blobs);
    const before = cluster.bucket.requests.get;
    const found = await cluster.a.treeBlobs.readMany(blobs.map(({ name }) => name));
    expect(found.map((bytes) => Buffer.from(bytes))).toEqual(blobs.map(({ bytes }) => bytes));
    expect(cluster.objects).toHaveLength(1);
    expect(cluster.bucket.requests.get - before).toBe(1);
  });

  it('are not returned in a batch for the same hash of another function or size', async () => {
    const { a } = await onlyInBucket();
    await expect(a.treeBlobs.readMany([TINY.name, { ...TINY.name, function: 'blake3' }])).rejects.toThrow(
      /does not exist/,
    );
    await expect(a.treeBlobs.readMany([SMALL.name, { ...SMALL.name, size: 5 }])).rejects.toThrow(/not 5/);
  });

  it('are exported for a backup', async () => {
    const { a } = await onlyInBucket();
    const exported = await bytesOf(await a.store.exportAll([...ALL, ABSENT].map(({ name }) => name)));
    const expected = [
      ...ALL.flatMap(({ bytes }) => [exportHeader('blob', bytes.length), bytes]),
      exportHeader('missing', 0),
    ];
    expect(exported.equals(Buffer.concat(expected))).toBe(true);
  });

  it('come in buffers that the reader may pass to another thread', async () => {
    const { a, bucket } = await onlyInBucket();
    for (const { name } of ALL)
      for await (const chunk of (await a.store.open(name)).stream) structuredClone(chunk, { transfer: [chunk.buffer] });
    await expect.poll(() => a.treeBlobs.areHere(ALL.map(({ name }) => name))).not.toContain(false);
    bucket.isDown = true;
    await expectReadable(a, ALL);
  });

  it('do not keep a member from stopping while a reader stalls', async () => {
    const cluster = await onlyInBucket();
    const chunks = (await cluster.a.store.open(LARGE.name)).stream[Symbol.asyncIterator]();
    expect((await chunks.next()).done).toBe(false);
    await cluster.stop('a');
  });
});

describe('a bucket that fails', () => {
  it('makes reads unavailable, but nothing missing', async () => {
    const { a, bucket } = await onlyInBucket();
    bucket.isDown = true;
    const unavailable = { code: 'bucketUnavailable', message: expect.not.stringContaining('s3://') };
    await expect(a.store.open(TINY.name)).rejects.toMatchObject(unavailable);
    await expect(a.store.open(LARGE.name)).rejects.toMatchObject(unavailable);
    await expect(a.treeBlobs.readMany([TINY.name])).rejects.toMatchObject(unavailable);
    expect(await a.store.stat(TINY.name)).toEqual({ size: 100 });
    expect(await statusOf(a)).toMatchObject({
      damagedBlobs: 0,
      failure: { message: expect.stringMatching(/does not answer/) },
    });
    bucket.isDown = false;
    await expect.poll(async () => (await statusOf(a)).failure).toBeNull();
    await expectReadable(a, ALL);
  });

  it('does not make a read wait for ever', async () => {
    const { a, bucket } = await onlyInBucket(ALL, { limits: { bucketAnswerMs: 100 } });
    bucket.beforeRequest = () => new Promise(() => {});
    await expect(a.store.open(TINY.name)).rejects.toMatchObject({ code: 'bucketUnavailable' });
  });

  it('damages no blob if it has lost its owner too', async () => {
    const cluster = await onlyInBucket();
    cluster.bucket.objects.clear();
    await expect(cluster.a.store.open(TINY.name)).rejects.toMatchObject({ code: 'bucketUnavailable' });
    expect((await statusOf(cluster.a)).damagedBlobs).toBe(0);
  });
});

describe('a damaged object', () => {
  it.each([
    { what: 'a changed pack', blob: SMALL, isDeleted: false },
    { what: 'a missing pack', blob: SMALL, isDeleted: true },
    { what: 'a changed large blob', blob: LARGE, isDeleted: false },
    { what: 'a missing large blob', blob: LARGE, isDeleted: true },
  ])('is not served, and is replaced by the next upload: $what', async ({ blob, isDeleted }) => {
    const cluster = await onlyInBucket([blob]);
    const [key = ''] = cluster.objects;
    if (isDeleted) cluster.bucket.objects.delete(key);
    else cluster.bucket.damage(key, 77);
    await expect(cluster.a.store.open(blob.name)).rejects.toMatchObject({ code: 'corrupt' });
    await expect.poll(() => cluster.a.store.missing([blob.name])).toEqual([blob.name]);
    await expect(cluster.a.store.open(blob.name)).rejects.toMatchObject({ code: 'notFound' });

    await put(cluster.a, blob);
    await cluster.uploaded();
    await cluster.loseDisks();
    await expectReadable(cluster.a, [blob]);
    expect((await statusOf(cluster.a)).damagedBlobs).toBe(0);
  });

  it('does not make a blob absent while a member that may have it is unreachable', async () => {
    const cluster = await onlyInBucket([SMALL], { members: ['a', 'b', 'c'] });
    for (const key of cluster.objects) cluster.bucket.objects.delete(key);
    await expect(cluster.a.store.open(SMALL.name)).rejects.toMatchObject({ code: 'corrupt' });
    await expect.poll(async () => (await statusOf(cluster.a)).damagedBlobs).toBe(1);
    cluster.network.disconnect('b' as NodeId);
    await expect(cluster.a.store.open(SMALL.name)).rejects.toBeInstanceOf(Fault);
  });

  it('ends a read before the first wrong block, and can be brought back', async () => {
    const cluster = await onlyInBucket([LARGE]);
    const [key = ''] = cluster.objects;
    cluster.bucket.damage(key, MIB + 1);
    let received = 0;
    const reading = async (): Promise<void> => {
      for await (const chunk of (await cluster.a.store.open(LARGE.name)).stream) received += chunk.length;
    };
    await expect(reading()).rejects.toMatchObject({ code: 'corrupt' });
    expect(received).toBe(MIB);
    await expect.poll(() => cluster.a.store.stat(LARGE.name)).toBeNull();

    cluster.bucket.objects.set(key, LARGE.bytes);
    await expectReadable(cluster.a, [LARGE]);
    await expect.poll(async () => (await statusOf(cluster.a)).damagedBlobs).toBe(0);
  });

  it('is not concluded from one wrong answer', async () => {
    const cluster = await onlyInBucket([SMALL]);
    const [key = ''] = cluster.objects;
    cluster.bucket.damage(key);
    cluster.bucket.beforeAnswer = () => void cluster.bucket.objects.set(key, SMALL.bytes);
    await expectReadable(cluster.a, [SMALL]);
  });
});
