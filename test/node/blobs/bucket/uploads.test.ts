import { describe, expect, it } from 'vitest';
import { claimPrefix } from '../../../../node/blobs/bucket/prefix-owner.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { rankHolders } from '../../../../src/content/cas/placement.ts';
import { serviceFailure } from '../../../support/bucket/memory-target.ts';
import { blobOf, blobsOf, BucketCluster, DAY_MS, expectReadable, KIB, MIB, put, statusOf } from './start-cluster.ts';

const THREE = ['a', 'b', 'c'];

describe('uploads to the bucket', () => {
  it('move the content that a cluster already has, each blob once', async () => {
    const cluster = await BucketCluster.startWithoutBucket({ members: THREE });
    const blobs = [...blobsOf(60, 2 * KIB), blobOf(100, 300 * KIB), blobOf(101, MIB + 1)];
    await cluster.a.store.putMany(blobs, { keepUntil: null });
    await cluster.setBucket();
    await cluster.uploaded();
    const bytes = blobs.reduce((sum, { name }) => sum + name.size, 0);
    expect(await statusOf(cluster.a)).toMatchObject({ blobs: blobs.length, bytes, failure: null });
    expect(cluster.objects.reduce((sum, key) => sum + (cluster.bucket.objects.get(key)?.length ?? 0), 0)).toBe(bytes);
    expect(cluster.objects.length).toBeLessThanOrEqual(THREE.length + 1);
    await cluster.loseDisks();
    await expectReadable(cluster.host('c'), blobs);
  });

  it('are taken over from a member that does not make them', async () => {
    const cluster = await BucketCluster.start({ members: THREE, limits: { bucketTakeOverMs: 20 } });
    const blobs = blobsOf(30, KIB).filter(({ name }) => rankHolders(name, THREE as NodeId[])[0] === 'b');
    cluster.log.beforeCall = (member, call) => {
      if (member === 'b' && call === 'append') throw new Fault('noLeader', 'the member is cut off');
    };
    await cluster.a.store.putMany(blobs, { keepUntil: null });
    await expect.poll(async () => (await statusOf(cluster.a)).blobs).toBe(blobs.length);
  });

  it('let small disks keep many times their size, while puts wait for room', async () => {
    const limits = { bucketHurriedTakeOverMs: 20 };
    const cluster = await BucketCluster.start({ members: THREE, capacityBytes: 2 * MIB, limits });
    const blobs = [...blobsOf(16, 200 * KIB), ...blobsOf(4, MIB + 1, 100)];
    for (const blob of blobs) await put(cluster.a, blob, { keepUntil: Date.now() + DAY_MS, project: 'team' });
    expect((await cluster.a.figures()).evicted).toBeGreaterThan(0);
    await expectReadable(cluster.host('b'), blobs);
    expect(await cluster.host('c').store.missing(blobs.map(({ name }) => name))).toEqual([]);
  });

  it('let a put wait for room that other puts have reserved', async () => {
    const cluster = await BucketCluster.start({ capacityBytes: 4 * MIB });
    const blobs = blobsOf(3, 3 * MIB);
    await Promise.all(blobs.map((blob) => put(cluster.a, blob)));
    await expectReadable(cluster.a, blobs);
  });

  it('give up nothing during an outage, and continue after it', async () => {
    const cluster = await BucketCluster.start({ capacityBytes: MIB });
    const { a, bucket } = cluster;
    const blobs = blobsOf(5, 200 * KIB);
    const another = blobOf(9, 200 * KIB);
    bucket.isDown = true;
    for (const blob of blobs) await put(a, blob);
    const unavailable = { code: 'bucketUnavailable', message: expect.not.stringContaining('s3://') };
    await expect(put(a, another)).rejects.toMatchObject(unavailable);
    await expectReadable(a, blobs);
    expect((await statusOf(a)).failure?.message).toContain('s3://memory/prefix');

    bucket.isDown = false;
    await cluster.uploaded();
    await put(a, another);
    await expectReadable(a, [...blobs, another]);
    expect((await statusOf(a)).failure).toBeNull();
  });

  it('do not let puts wait one after another for a bucket that hangs', async () => {
    const limits = { bucketRoomMs: 300, evictionPauseMs: DAY_MS };
    const cluster = await BucketCluster.start({ capacityBytes: MIB, limits });
    await cluster.uploaded();
    cluster.bucket.beforeRequest = () => new Promise(() => {});
    await put(cluster.a, blobOf(0, MIB));
    // If each of these waited, the test would run out of time.
    const results = await Promise.allSettled(blobsOf(500, 10, 1).map((blob) => put(cluster.a, blob)));
    expect(results.filter(({ status }) => status === 'fulfilled')).toEqual([]);
  });

  it('are repeated safely when answers are lost', async () => {
    const cluster = await BucketCluster.start();
    const lost = new Set<string>();
    const loseOnce = (what: string): void => {
      if (lost.has(what)) return;
      lost.add(what);
      throw serviceFailure();
    };
    cluster.bucket.beforeAnswer = ({ method, key }) => loseOnce(`${method} ${key.split('/')[1]}`);
    cluster.log.beforeAnswer = (_, call) => loseOnce(call);
    const blobs = blobsOf(3, KIB);
    await cluster.store(blobs);
    expect(lost).toContain('append');
    cluster.bucket.beforeAnswer = () => {};
    await cluster.loseDisks();
    await expectReadable(cluster.a, blobs);
  });

  it('continue after a restart with what was left', async () => {
    const cluster = await BucketCluster.start();
    const blob = blobOf(1, KIB);
    const proposed = Promise.withResolvers<void>();
    cluster.log.beforeCall = async (_, call) => {
      if (call !== 'append') return;
      proposed.resolve();
      await new Promise(() => {});
    };
    await put(cluster.a, blob);
    await proposed.promise;
    await cluster.stop('a');
    cluster.log.beforeCall = () => {};
    await cluster.start('a');
    await cluster.uploaded();
    expect((await statusOf(cluster.a)).blobs).toBe(1);
  });

  it('find the blobs that were stored after the clock was set back', async () => {
    const cluster = await BucketCluster.start();
    await cluster.uploaded();
    const blocked = Promise.withResolvers<void>();
    const released = Promise.withResolvers<void>();
    cluster.log.beforeCall = async (_, call) => {
      if (call !== 'read') return;
      blocked.resolve();
      await released.promise;
    };
    await blocked.promise;
    cluster.pass(-DAY_MS);
    await put(cluster.a, blobOf(1, KIB));
    released.resolve();
    await expect.poll(async () => (await statusOf(cluster.a)).blobs).toBe(1);
  });
});

describe('the owner of a prefix', () => {
  it('refuses a cluster of another origin', async () => {
    const { bucket } = await BucketCluster.start();
    const claiming = claimPrefix(bucket.target(), { origin: 'two', clusterId: 'two' });
    await expect(claiming).rejects.toMatchObject({ code: 'conflict' });
  });

  it('is the only cluster that writes and deletes, while a recovered one reads', async () => {
    const cluster = await BucketCluster.start();
    const old = blobOf(1, KIB);
    await cluster.store([old]);
    await cluster.setBucket({ clusterId: 'recovered' });
    await cluster.loseDisks();
    const keys = cluster.bucket.keys();
    await put(cluster.a, blobOf(2, KIB));
    cluster.pass(100 * DAY_MS);
    cluster.log.leader = 'a';
    let checks = 0;
    cluster.log.beforeCall = (_, call) => void (checks += call === 'leads' ? 1 : 0);
    await expect.poll(() => checks).toBeGreaterThan(2);
    await expect.poll(async () => (await statusOf(cluster.a)).failure?.message).toMatch(/belongs to the cluster one/);
    await expectReadable(cluster.a, [old]);
    expect(cluster.bucket.keys()).toEqual(keys);

    cluster.log.leader = null;
    await claimPrefix(cluster.bucket.target(), { origin: 'one', clusterId: 'recovered' });
    await expect.poll(() => cluster.objects).toHaveLength(2);
  });
});
