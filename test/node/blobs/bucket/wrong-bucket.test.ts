import { describe, expect, it } from 'vitest';
import { claimPrefix } from '../../../../node/blobs/bucket/prefix-owner.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { nullIfBucketFails } from '../../../../node/platform/object-storage/await-bucket.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { MemoryBucket } from '../../../support/bucket/memory-target.ts';
import { blobOf, blobsOf, BucketCluster, DAY_MS, expectReadable, KIB, MIB, put, statusOf } from './start-cluster.ts';

const BLOBS = [...blobsOf(3, KIB), blobOf(3, MIB + 1)];
const SMALL_DISK = { capacityBytes: 4 * MIB };

async function turnOver({ a }: BucketCluster): Promise<void> {
  for (const blob of blobsOf(12, MIB / 2, 100)) await put(a, blob);
}

function changeContent({ objects }: MemoryBucket, change: (bytes: Uint8Array) => Uint8Array | null): void {
  for (const [key, bytes] of objects) {
    const changed = key.includes('/content/') ? change(bytes) : bytes;
    if (changed === null) objects.delete(key);
    else objects.set(key, changed);
  }
}

function removeMarksAndIndexes({ bucket }: BucketCluster): void {
  for (const key of [...bucket.keys('/marks/'), ...bucket.keys('/index/')]) bucket.objects.delete(key);
}

describe('the last copy on a disk', () => {
  it.each<[string, (bytes: Uint8Array) => Uint8Array | null]>([
    ['lost', () => null],
    ['truncated', (bytes) => bytes.subarray(0, -1)],
    ['replaced', (bytes) => new Uint8Array(bytes.length).fill(0xee)],
  ])('is uploaded again before it is removed, if the bucket has %s its object', async (_, change) => {
    const cluster = await BucketCluster.start(SMALL_DISK);
    await cluster.store(BLOBS);
    changeContent(cluster.bucket, change);
    await turnOver(cluster);
    await cluster.uploaded();
    await cluster.loseDisks();
    await expectReadable(cluster.a, BLOBS);
  });

  it('stays while the bucket is emptied, and is uploaded again once it is claimed', async () => {
    const cluster = await BucketCluster.start(SMALL_DISK);
    await cluster.store(BLOBS);
    cluster.bucket.objects.clear();
    await expect(turnOver(cluster)).rejects.toMatchObject({ code: 'bucketUnavailable' });
    await claimPrefix(cluster.bucket.target(), { origin: 'one', clusterId: 'one' });
    const before = cluster.log.view.checkpoint;
    await cluster.leadUntil(() => cluster.log.view.checkpoint !== before);
    await cluster.uploaded();
    await cluster.loseDisks();
    await expectReadable(cluster.a, BLOBS);
  });

  it('stays while the bucket refuses to show its object', async () => {
    const cluster = await BucketCluster.start(SMALL_DISK);
    await cluster.store(BLOBS);
    const refused = new Set(cluster.objects);
    cluster.bucket.beforeRequest = ({ key }) => {
      if (refused.has(key)) throw new Rejection('forbidden', 'InvalidObjectState');
    };
    await turnOver(cluster);
    await expectReadable(cluster.a, BLOBS);
  });

  it('is uploaded again if the reads of only its object fail, which is no outage', async () => {
    const cluster = await BucketCluster.start(SMALL_DISK);
    await cluster.store(BLOBS);
    const broken = new Set(cluster.objects);
    cluster.bucket.beforeRequest = ({ key }) => {
      if (broken.has(key)) throw new Fault('peerUnreachable', 'the connection was closed');
    };
    await turnOver(cluster);
    await expectReadable(cluster.a, BLOBS);
  });

  it('stays if the reads of its object and of the owner fail, while others work', async () => {
    const cluster = await BucketCluster.start({ ...SMALL_DISK, limits: { retryMs: DAY_MS, bucketRoomMs: 200 } });
    const first = blobOf(0, MIB + 1);
    await cluster.store([first]);
    const broken = new Set([...cluster.objects, 'quorate-storage.json']);
    await cluster.store(blobsOf(5, MIB / 2, 1));
    cluster.bucket.beforeRequest = ({ key }) => {
      if (broken.has(key)) throw new Fault('peerUnreachable', 'the connection was closed');
    };
    await turnOver(cluster).catch(nullIfBucketFails);
    await expectReadable(cluster.a, [first]);
  });

  it.each(['at once', 'late', 'only for other keys'])(
    'stays if the service lists its objects %s, but has lost the bytes of all',
    async (when) => {
      const limits = { retryMs: DAY_MS, bucketRoomMs: 200, bucketProbeMs: 20 };
      const cluster = await BucketCluster.start({ ...SMALL_DISK, limits });
      const listed = Promise.withResolvers<void>();
      if (when === 'at once') listed.resolve();
      const blobs = blobsOf(7, MIB / 2);
      await cluster.store(blobs);
      cluster.bucket.beforeRequest = ({ method }) => {
        if (method === 'get') throw new Fault('peerUnreachable', 'InternalError');
        if (method === 'list' && when === 'only for other keys') throw new Rejection('forbidden', 'AccessDenied');
        return method === 'list' ? listed.promise : undefined;
      };
      await turnOver(cluster).catch(nullIfBucketFails);
      listed.resolve();
      await expectReadable(cluster.a, blobs);
    },
  );

  it('stays while the bucket is only slow to say that it has lost the object', async () => {
    const cluster = await BucketCluster.start({ ...SMALL_DISK, limits: { bucketProbeMs: 1, bucketRoomMs: 200 } });
    const blobs = blobsOf(7, MIB / 2);
    await cluster.store(blobs);
    changeContent(cluster.bucket, () => null);
    const answered = Promise.withResolvers<void>();
    cluster.bucket.beforeAnswer = ({ key }) => (key.includes('/content/') ? answered.promise : undefined);
    await expect(put(cluster.a, blobOf(10, MIB))).rejects.toMatchObject({ code: 'bucketUnavailable' });
    answered.resolve();
    await expectReadable(cluster.a, blobs);
  });

  it('makes room during an outage only if this member has seen its object', async () => {
    const cluster = await BucketCluster.start({ ...SMALL_DISK, limits: { retryMs: DAY_MS } });
    await cluster.store(blobsOf(7, MIB / 2));
    cluster.bucket.isDown = true;
    await put(cluster.a, blobOf(10, MIB));
    await cluster.stop('a');
    await cluster.start('a');
    await expect(put(cluster.a, blobOf(11, MIB))).rejects.toMatchObject({ code: 'bucketUnavailable' });
  });

  it('is not given up by a member that leaves, if the bucket has lost its object', async () => {
    const cluster = await BucketCluster.start({ members: ['a', 'b'] });
    await cluster.store(BLOBS);
    await cluster.replaceDisk('b');
    changeContent(cluster.bucket, () => null);
    expect(await cluster.a.membership.handOver()).toEqual({ left: 0 });
    await cluster.stop('a');
    await expectReadable(cluster.host('b'), BLOBS);
  });
});

describe('an object that the bucket refuses', () => {
  it('holds up no other, and a pack is divided until it fits', async () => {
    const cluster = await BucketCluster.startWithoutBucket();
    const accepted = blobsOf(8, MIB / 2);
    const tooLarge = blobOf(10, 3 * MIB);
    await cluster.a.store.putMany([...accepted, tooLarge], { keepUntil: null });
    cluster.bucket.maxObjectBytes = 2 * MIB;
    await cluster.setBucket();
    await expect.poll(async () => (await statusOf(cluster.a)).blobs).toBe(accepted.length);
    expect(await statusOf(cluster.a)).toMatchObject({
      uploadedUntil: null,
      failure: { message: expect.stringContaining('too large') },
    });
    const stored = cluster.objects.reduce((sum, key) => sum + (cluster.bucket.objects.get(key)?.length ?? 0), 0);
    expect(stored, 'each blob is written once').toBe(4 * MIB);

    cluster.bucket.maxObjectBytes = Infinity;
    await cluster.uploaded();
    expect(await statusOf(cluster.a)).toMatchObject({ blobs: accepted.length + 1, failure: null });
  });
});

describe('a key that cannot list', () => {
  it('does not keep the journal from being shortened', async () => {
    const cluster = await BucketCluster.start({ limits: { bucketJournalSegments: 2 } });
    cluster.bucket.beforeRequest = ({ method }) => {
      if (method === 'list') throw new Rejection('forbidden', 'AccessDenied');
    };
    for (const blob of BLOBS) await cluster.store([blob]);
    await cluster.leadUntil(() => cluster.log.view.checkpoint !== null);
    expect(cluster.log.view.segments).toEqual([]);
  });
});

describe('a copy of the cluster', () => {
  it('that has taken over stops the original when that starts again, although its journal is shorter', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(blobsOf(1, KIB));
    const image = cluster.log.view;
    for (const blob of blobsOf(5, KIB, 1)) await cluster.store([blob]);
    await cluster.collect();
    const original = cluster.log.view;
    cluster.log.resetTo(image);
    await cluster.loseDisks();
    expect(await cluster.verify({ takesOver: true })).toMatchObject({ hasSecondWriter: false });

    cluster.log.resetTo(original);
    await cluster.loseDisks();
    expect(await cluster.verify()).toMatchObject({ hasSecondWriter: true });
    expect(await cluster.verify({ takesOver: true })).toMatchObject({ hasSecondWriter: false });
  });

  it('deletes nothing of an original that runs version 0.5', async () => {
    const cluster = await BucketCluster.start();
    const later = blobsOf(1, KIB, 1);
    await cluster.store(blobsOf(1, KIB));
    const image = cluster.log.view;
    await cluster.store(later);
    cluster.log.resetTo(image);
    removeMarksAndIndexes(cluster);
    await cluster.loseDisks();

    const keys = cluster.bucket.keys();
    const own = image.segments.map(({ id }) => `one/catalog/${id}`);
    let failures = 0;
    cluster.bucket.beforeRequest = ({ method, key }) => {
      if (
        method === 'get' &&
        key.includes('/catalog/') &&
        keys.includes(key) &&
        !own.includes(key) &&
        (failures += 1) <= 2
      )
        throw new Fault('peerUnreachable', 'cut');
    };
    for (let rounds = 0; rounds < 3; rounds += 1) {
      const { round } = cluster.log.view;
      cluster.pass(2 * DAY_MS);
      await cluster.leadUntil(() => cluster.log.view.round > round);
    }
    await cluster.leadUntil(async () => (await statusOf(cluster.a)).deletionPauses.includes('secondWriter'));
    expect(await cluster.verify({ takesOver: true })).toMatchObject({ hasSecondWriter: false, recoveredBlobs: 1 });
    expect(cluster.bucket.keys()).toEqual(expect.arrayContaining([...keys]));
    await expectReadable(cluster.a, later);
    await cluster.collect();
    expect((await statusOf(cluster.a)).deletionPauses).toEqual([]);
  });

  it('is not suspected because of expired objects of version 0.5', async () => {
    const cluster = await BucketCluster.start({ limits: { bucketIndexesPerRound: 0 } });
    await cluster.store(BLOBS);
    removeMarksAndIndexes(cluster);
    await cluster.loseDisks();
    cluster.pass(BLOB_LIMITS.bucketIdleMs + DAY_MS);
    const { objects } = cluster.bucket;
    const additions = [...objects].filter(([key]) => key.includes('/catalog/'));
    for (let rounds = 0; rounds < 4; rounds += 1) {
      for (const [key, bytes] of additions) objects.set(key, bytes);
      await cluster.collect(DAY_MS);
    }
    expect(await statusOf(cluster.a)).toMatchObject({ deletionPauses: [], blobs: 0 });
    expect(cluster.objects).toEqual([]);
  });

  it('deletes nothing of the original, and lists its blobs once it has taken over', async () => {
    const cluster = await BucketCluster.start();
    const earlier = blobsOf(1, KIB);
    const later = blobsOf(1, KIB, 1);
    await cluster.store(earlier);
    const image = cluster.log.view;
    await cluster.store(later);
    cluster.log.resetTo(image);
    await cluster.loseDisks();

    const keys = cluster.bucket.keys();
    for (const days of [2, 10, 2, 2]) {
      const { round } = cluster.log.view;
      cluster.pass(days * DAY_MS);
      await cluster.leadUntil(() => cluster.log.view.round > round);
    }
    expect(await cluster.verify()).toMatchObject({ hasSecondWriter: true });
    expect(await statusOf(cluster.a)).toMatchObject({ deletionPauses: ['secondWriter'], blobs: 1 });
    expect(cluster.bucket.keys()).toEqual(expect.arrayContaining([...keys, 'one/marks/hold-secondWriter']));

    expect(await cluster.verify({ takesOver: true })).toMatchObject({ hasSecondWriter: false, recoveredBlobs: 1 });
    await expectReadable(cluster.a, later);
    await cluster.loseDisks();
    await cluster.collect(BLOB_LIMITS.bucketIdleMs + DAY_MS);
    expect(await statusOf(cluster.a)).toMatchObject({ deletionPauses: [], blobs: 0 });
  });
});
