import { describe, expect, it } from 'vitest';
import type { OwnedContent } from '../../../../node/blobs/api/bucket.ts';
import { adoptBucket } from '../../../../node/blobs/bucket/adopt-bucket.ts';
import { claimPrefix, readOwner } from '../../../../node/blobs/bucket/prefix-owner.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import { MemoryBucket, type TargetRequest } from '../../../support/bucket/memory-target.ts';
import {
  blobOf,
  blobsOf,
  BucketCluster,
  DAY_MS,
  expectReadable,
  folderOf,
  KIB,
  MIB,
  read,
  statusOf,
  type TestBlob,
} from './start-cluster.ts';

const SMALL = blobsOf(4, KIB);
const LARGE = blobOf(4, 2 * MIB + 1);
const BLOBS = [...SMALL, LARGE];
const IDLE_MS = BLOB_LIMITS.bucketIdleMs + 60_000;
const YEAR_MS = 365 * DAY_MS;

function lose({ bucket }: BucketCluster, part: string): void {
  for (const key of bucket.keys(part)) bucket.objects.delete(key);
}

function image(name: string, { name: blob }: TestBlob): OwnedContent {
  const roots = [{ content: 'blob', digest: formatName(blob) } as const];
  return { kind: 'image', project: 'team', name, part: 'content', roots, keepUntil: null };
}

function outputs(name: string, folder: TestBlob, keepUntil: number): OwnedContent {
  const roots = [{ content: 'tree', digest: formatName(folder.name) } as const];
  return { kind: 'job', project: 'team', name, part: 'outputs', roots, keepUntil };
}

async function rebuild(cluster: BucketCluster): Promise<void> {
  const before = cluster.log.view.checkpoint;
  await cluster.loseDisks();
  await cluster.leadUntil(() => cluster.log.view.checkpoint !== before);
  await cluster.uploaded();
}

describe('a replica that forwards reads', () => {
  it('fails a verification with its unlisted objects, which lost ones are not', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(BLOBS);
    const [forwarded = '', lost = ''] = cluster.bucket.keys('/content/');
    cluster.bucket.unlisted.add(forwarded);
    cluster.bucket.objects.delete(lost);
    expect(await cluster.verify()).toMatchObject({ unlistedObjects: 1 });
    cluster.bucket.unlisted.clear();
    expect(await cluster.verify()).toMatchObject({ unlistedObjects: 0 });
  });
});

describe('outputs that have never reached the bucket', () => {
  async function startWithLostOutputs(): Promise<BucketCluster> {
    const cluster = await BucketCluster.start();
    await cluster.store(BLOBS);
    const lost = outputs('job', folderOf([blobOf(9, KIB)]), Date.now() + YEAR_MS);
    cluster.log.owned = [{ ...lost, endedAt: cluster.log.view.completeSince! + 1 }];
    cluster.pass(60_000);
    return cluster;
  }

  it('are named by each verification, until their loss is accepted', async () => {
    const cluster = await startWithLostOutputs();
    const affected = [{ name: 'job', part: 'outputs' }];
    await cluster.collect();
    expect(await cluster.verify()).toMatchObject({ affected });
    expect(await cluster.verify({ acceptsLoss: true })).toMatchObject({ affected });
    expect(await cluster.verify()).toMatchObject({ affectedCount: 0 });
  });

  it.each([
    { daysAgo: 6, isNeeded: false, isRebuilt: false, affectedCount: 1 },
    { daysAgo: 8, isNeeded: false, isRebuilt: true, affectedCount: 0 },
    { daysAgo: 8, isNeeded: true, isRebuilt: false, affectedCount: 0 },
    { daysAgo: 8, isNeeded: true, isRebuilt: true, affectedCount: 1 },
  ])(
    'count $affectedCount times $daysAgo days after their retention, needed: $isNeeded, rebuilt: $isRebuilt',
    async (given) => {
      const cluster = await startWithLostOutputs();
      const keepUntil = Date.now() - (given.daysAgo * IDLE_MS) / 7;
      cluster.log.owned = cluster.log.owned.map((owned) => ({ ...owned, keepUntil, isNeeded: given.isNeeded }));
      if (given.isRebuilt) {
        lose(cluster, '/catalog/');
        await rebuild(cluster);
      }
      expect(await cluster.verify()).toMatchObject({ affectedCount: given.affectedCount });
    },
  );

  it('are not named if they may have given way', async () => {
    const cluster = await startWithLostOutputs();
    await cluster.setBucket({ spaceBytes: MIB });
    await cluster.collect();
    expect(await cluster.verify()).toMatchObject({ affectedCount: 0 });
  });
});

it('no client relies on the catalog of a bucket that was emptied', async () => {
  const cluster = await BucketCluster.start();
  await cluster.store([LARGE]);
  await cluster.loseDisks();
  await cluster.uploaded();
  cluster.bucket.objects.clear();
  expect(await cluster.a.store.missing([LARGE.name], 'durable')).toEqual([LARGE.name]);
  await expect(cluster.a.store.stat(LARGE.name)).rejects.toMatchObject({ code: 'bucketUnavailable' });
  await claimPrefix(cluster.bucket.target(), { origin: 'one', clusterId: 'one' });
  expect(await cluster.a.store.stat(LARGE.name)).toBeNull();
  expect(await cluster.a.store.missing([LARGE.name], 'durable')).toEqual([LARGE.name]);
});

it('a blob is not called absent because the read that should confirm it is throttled', async () => {
  const cluster = await BucketCluster.start();
  await cluster.store([LARGE]);
  await cluster.loseDisks();
  await cluster.uploaded();
  const { bucket, a } = cluster;
  const objects = new Map(bucket.objects);
  bucket.objects.clear();
  await expect(a.store.stat(LARGE.name)).rejects.toMatchObject({ code: 'bucketUnavailable' });
  for (const [key, object] of objects) bucket.objects.set(key, object);
  bucket.isThrottling = true;
  bucket.beforeRequest = ({ key }) => {
    if (key.includes('/content/')) throw new Fault('peerUnreachable', 'slow down');
  };
  await expect(a.store.stat(LARGE.name)).rejects.toMatchObject({ code: 'bucketUnavailable' });
  bucket.beforeRequest = () => {};
  expect(await a.store.stat(LARGE.name)).toEqual({ size: LARGE.name.size });
});

describe('an object whose reads fail while the bucket works', () => {
  function breakObjects({ bucket }: BucketCluster, part: string): void {
    const broken = new Set(bucket.keys(part));
    bucket.beforeRequest = ({ key }) => {
      if (broken.has(key)) throw new Fault('peerUnreachable', 'the connection was closed');
    };
  }

  async function startWithBrokenObject(): Promise<BucketCluster> {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    await cluster.loseDisks();
    await cluster.uploaded();
    breakObjects(cluster, '/content/');
    return cluster;
  }

  it('is reported as lost by a verification that reads', async () => {
    const cluster = await startWithBrokenObject();
    expect(await cluster.verify({ readsAll: true })).toMatchObject({ lostBlobs: 1 });
  });

  it('counts as absent after a client has failed to read it', async () => {
    const { a } = await startWithBrokenObject();
    await expect(a.store.open(LARGE.name)).rejects.toMatchObject({ code: 'bucketUnavailable' });
    await expect.poll(() => a.store.missing([LARGE.name], 'durable')).toEqual([LARGE.name]);
  });

  it('is not taken for lost while the service throttles', async () => {
    const cluster = await startWithBrokenObject();
    cluster.bucket.isThrottling = true;
    await expect(cluster.verify({ readsAll: true })).rejects.toMatchObject({ code: 'bucketUnavailable' });
    expect(await statusOf(cluster.a)).toMatchObject({ damagedBlobs: 0 });
  });

  it('is found intact again without a round, if it has failed only for a while', async () => {
    const cluster = await startWithBrokenObject();
    await cluster.collect();
    await cluster.verify({ readsAll: true });
    // Each comparison of the catalog with the bucket begins with this list.
    let comparisons = 0;
    cluster.bucket.beforeAnswer = ({ method, key }) => {
      if (method === 'list' && key.endsWith('/content/') && (comparisons += 1) === 2)
        cluster.bucket.beforeRequest = () => {};
    };
    await cluster.leadUntil(async () => (await statusOf(cluster.a)).damagedBlobs === 0);
  });

  it('is unavailable to readers, not missing, also once it counts as damaged', async () => {
    const cluster = await startWithBrokenObject();
    await cluster.verify({ readsAll: true });
    for (const _ of ['asks the bucket', 'remembers'])
      await expect(cluster.a.store.open(LARGE.name)).rejects.toMatchObject({ code: 'bucketUnavailable' });
  });

  it('keeps the files of a needed folder in a full bucket, and takes their space from no other project', async () => {
    const cluster = await BucketCluster.start();
    const folder = folderOf([LARGE]);
    await cluster.a.store.putMany([folder], { keepUntil: null, project: 'team' });
    await cluster.uploaded();
    const [ofFolder] = cluster.objects;
    await cluster.a.store.putMany([LARGE], { keepUntil: null, project: 'team' });
    cluster.pass(60_000);
    await cluster.a.store.putMany([blobOf(9, 2 * MIB)], { keepUntil: null, project: 'other' });
    await cluster.uploaded();
    await cluster.loseDisks();
    breakObjects(cluster, ofFolder!);
    await cluster.verify({ readsAll: true });
    const need = { project: 'team', use: 'names', content: 'tree', digest: formatName(folder.name) } as const;
    cluster.a.space.needed.change({ kind: 'all', needed: [need] });
    await cluster.setBucket({ spaceBytes: 3 * MIB });
    for (const ms of [DAY_MS, 2 * DAY_MS, 2 * DAY_MS]) await cluster.collect(ms);
    expect(await statusOf(cluster.a)).toMatchObject({ blobs: 3 });
    await expectReadable(cluster.a, [LARGE]);
  });

  it('stops no verification if it has a folder', async () => {
    const cluster = await BucketCluster.start();
    const folder = folderOf(SMALL);
    await cluster.store([folder]);
    await cluster.loseDisks();
    cluster.log.owned = [outputs('job', folder, Date.now() + YEAR_MS)];
    breakObjects(cluster, '/content/');
    expect(await cluster.verify({ readsAll: true })).toMatchObject({ affected: [{ name: 'job' }] });
  });

  it.each<[string, (request: TargetRequest, id: string) => boolean]>([
    ['read', ({ method, key }, id) => method === 'get' && key.endsWith(`/content/${id}`)],
    ['examined', ({ method, key }, id) => method === 'get' && key.endsWith(`/index/${id}`)],
    ['copied', ({ method, key }) => method === 'put' && key.includes('/content/')],
  ])('stays if it may have the last copy of a blob, and cannot be %s', async (_, fails) => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    const { bucket } = cluster;
    const [first = ''] = cluster.objects;
    const bytes = bucket.objects.get(first)!;
    bucket.objects.delete(first);
    await cluster.verify();
    await cluster.uploaded();
    await cluster.loseDisks();
    lose(cluster, '/content/');
    bucket.objects.set(first, bytes);
    bucket.beforeRequest = (request) => {
      if (fails(request, first.slice(-32))) throw new Rejection('forbidden', 'refused');
    };
    await cluster.collect(2 * DAY_MS);
    bucket.beforeRequest = () => {};
    expect(await cluster.verify()).toMatchObject({ lostBlobs: 0, recoveredBlobs: 1 });
  });

  it('stops no uploads after a restart', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    await cluster.stop('a');
    breakObjects(cluster, '/content/');
    await cluster.start('a');
    await cluster.store(SMALL);
    expect(await statusOf(cluster.a)).toMatchObject({ blobs: BLOBS.length });
  });
});

describe('a verification', () => {
  it('reports a blob that a member has uploaded again meanwhile, because it has not read that', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    cluster.bucket.damage(cluster.objects[0]!);
    cluster.bucket.beforeRequest = async ({ method, key }) => {
      const isLastStep = method === 'get' && key.includes('/index/');
      if (isLastStep) await expect.poll(async () => (await statusOf(cluster.a)).damagedBlobs).toBe(0);
    };
    expect(await cluster.verify({ readsAll: true })).toMatchObject({ blobsOnDisks: 1, lostBlobs: 0 });
    expect(await cluster.verify({ readsAll: true })).toMatchObject({ blobsOnDisks: 0, lostBlobs: 0 });
  });
});

describe('a lost journal', () => {
  it('is written again by a member that has the catalog, although it does not lead', async () => {
    const cluster = await BucketCluster.start({ members: ['a', 'b'], limits: { bucketSegmentCacheBytes: 1 } });
    await cluster.store(BLOBS);
    lose(cluster, '/catalog/');
    lose(cluster, '/index/');
    await cluster.replaceDisk('a');
    await cluster.uploaded();
    expect(await statusOf(cluster.a)).toMatchObject({ blobs: BLOBS.length, deletionPauses: [] });
  });

  it('is rebuilt from the indexes, and nothing expires until a verification has restored the retentions', async () => {
    const cluster = await BucketCluster.start();
    const folder = folderOf(SMALL);
    await cluster.store([...BLOBS, folder]);
    cluster.log.owned = [outputs('job', folder, Date.now() + YEAR_MS)];
    await cluster.store([...SMALL, folder], Date.now() + YEAR_MS);
    lose(cluster, '/catalog/');
    await rebuild(cluster);
    const { round } = cluster.log.view;
    cluster.pass(IDLE_MS);
    await cluster.leadUntil(() => cluster.log.view.round > round);
    expect(await statusOf(cluster.a)).toMatchObject({ deletionPauses: ['rebuilt'] });

    expect(await cluster.verify()).toMatchObject({ blobs: BLOBS.length + 1, lostBlobs: 0, affectedCount: 0 });
    await cluster.collect();
    expect(await statusOf(cluster.a)).toMatchObject({ deletionPauses: [], blobs: SMALL.length + 1 });
    await expectReadable(cluster.a, SMALL);
  });

  it('costs only the blobs of the lost segment in a bucket without indexes', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    const [first = ''] = cluster.bucket.keys('/catalog/');
    await cluster.store(SMALL);
    lose(cluster, first);
    lose(cluster, '/index/');
    await rebuild(cluster);
    await expectReadable(cluster.a, SMALL);
    cluster.log.owned = [image('lost', LARGE)];
    const affected = [{ kind: 'image', name: 'lost' }];
    expect(await cluster.verify()).toMatchObject({ affected, awaitsContent: true });
    expect(await cluster.verify({ acceptsLoss: true })).toMatchObject({ affected, awaitsContent: false });
    expect((await statusOf(cluster.a)).deletionPauses).toEqual([]);
  });

  it('keeps deletions paused while a job lacks content, so that its objects can be brought back', async () => {
    const cluster = await BucketCluster.start();
    const folder = folderOf([LARGE]);
    await cluster.store([folder, LARGE]);
    const saved = new Map(cluster.bucket.objects);
    for (const part of ['/catalog/', '/content/']) lose(cluster, part);
    await rebuild(cluster);
    cluster.log.owned = [outputs('job', folder, Date.now() + DAY_MS)];
    for (let runs = 0; runs < 2; runs += 1)
      expect(await cluster.verify()).toMatchObject({ affectedCount: 1, awaitsContent: true });
    // A snapshot of the bucket does not have the mark of the deletion pause.
    lose(cluster, '/marks/hold-');
    for (const [key, bytes] of saved) if (key.includes('/content/')) cluster.bucket.objects.set(key, bytes);
    expect(await cluster.verify()).toMatchObject({ recoveredBlobs: 2, affectedCount: 0, awaitsContent: false });
  });

  it('keeps deletions paused if the verification is the first to read a damaged folder', async () => {
    const cluster = await BucketCluster.start();
    const folder = folderOf([LARGE]);
    await cluster.store([folder]);
    const [ofFolder = ''] = cluster.objects;
    await cluster.store([LARGE]);
    lose(cluster, '/catalog/');
    await rebuild(cluster);
    cluster.bucket.damage(ofFolder);
    cluster.log.owned = [outputs('job', folder, Date.now() - DAY_MS)];
    // The member cannot record the damage.
    cluster.bucket.beforeRequest = ({ method, key }) => {
      if (method === 'put' && key.includes('/catalog/')) throw new Fault('peerUnreachable', 'cut');
    };
    expect(await cluster.verify()).toMatchObject({ affectedCount: 1, awaitsContent: true });
  });

  it('keeps deletions paused while it exceeds the space, which may be that of an old backup', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    lose(cluster, '/catalog/');
    await rebuild(cluster);
    await cluster.setBucket({ spaceBytes: 1 });
    expect(await cluster.verify()).toMatchObject({ affectedCount: 0, awaitsSpace: true });
    expect(await statusOf(cluster.a)).toMatchObject({ deletionPauses: ['rebuilt'], blobs: 1 });
    await cluster.setBucket({ spaceBytes: 2 ** 40 });
    expect(await cluster.verify()).toMatchObject({ awaitsSpace: false });
    expect((await statusOf(cluster.a)).deletionPauses).toEqual([]);
  });

  it('counts its rebuild as a use, because the indexes have only the first one', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(SMALL);
    cluster.pass(30 * DAY_MS);
    lose(cluster, '/catalog/');
    await rebuild(cluster);
    await cluster.verify();
    await cluster.collect(3 * DAY_MS);
    await cluster.collect(3 * DAY_MS);
    await expectReadable(cluster.a, SMALL);
  });

  it('is rebuilt although the bucket refuses to show an index', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    const [refused] = cluster.bucket.keys('/index/');
    await cluster.store(SMALL);
    cluster.bucket.beforeRequest = ({ key }) => {
      if (key === refused) throw new Rejection('forbidden', 'KMS.DisabledException');
    };
    lose(cluster, '/catalog/');
    await rebuild(cluster);
    await expectReadable(cluster.a, SMALL);
  });

  it('is rebuilt from both buckets during a move', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(BLOBS);
    lose(cluster, '/catalog/');
    await cluster.moveTo();
    await rebuild(cluster);
    await expectReadable(cluster.a, BLOBS);
  });

  it('is rebuilt from its own remains where an index is damaged, which a verification that reads repairs', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    const [first = ''] = cluster.bucket.keys('/catalog/');
    const [ofLarge] = cluster.bucket.keys('/index/');
    await cluster.store(SMALL);
    for (const key of cluster.bucket.keys('/index/')) if (key !== ofLarge) cluster.bucket.damage(key);
    lose(cluster, first);
    await rebuild(cluster);
    await expectReadable(cluster.a, BLOBS);
    await cluster.verify({ readsAll: true });
    lose(cluster, '/catalog/');
    await rebuild(cluster);
    await expectReadable(cluster.a, BLOBS);
  });

  it.each([0, 1])('ends with the intact one of two objects of a blob, if number %d is damaged', async (damaged) => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    const [key = ''] = cluster.objects;
    const bytes = cluster.bucket.objects.get(key) ?? new Uint8Array();
    lose(cluster, key);
    await cluster.verify();
    await cluster.uploaded();
    cluster.bucket.objects.set(key, bytes);
    cluster.bucket.damage(cluster.objects[damaged] ?? '');
    lose(cluster, '/catalog/');
    await rebuild(cluster);
    await cluster.verify();
    await cluster.collect(2 * DAY_MS);
    await expectReadable(cluster.a, [LARGE]);
  });

  it('keeps the marks of damage that the sizes of objects do not show', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(SMALL);
    const [first = ''] = cluster.bucket.keys('/catalog/');
    await cluster.loseDisks();
    cluster.bucket.objects.set(cluster.objects.join(), new Uint8Array(4 * KIB));
    await cluster.verify({ readsAll: true });
    lose(cluster, first);
    await rebuild(cluster);
    expect(await cluster.verify()).toMatchObject({ lostBlobs: SMALL.length });
  });

  it('can be rebuilt in a bucket of version 0.5 after one round', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(BLOBS);
    lose(cluster, '/index/');
    await cluster.collect();
    lose(cluster, '/catalog/');
    await rebuild(cluster);
    await expectReadable(cluster.a, BLOBS);
  });
});

describe('a verification', () => {
  it('finds a wrong byte only if it reads, names what is affected, and notices that the object is back', async () => {
    const cluster = await BucketCluster.start();
    const folder = folderOf([LARGE]);
    await cluster.store([LARGE]);
    const [key = ''] = cluster.objects;
    await cluster.store([folder]);
    await cluster.loseDisks();
    cluster.log.owned = [
      image('app', LARGE),
      outputs('kept', folder, Date.now() + DAY_MS),
      outputs('expired', folder, 1),
    ];
    cluster.bucket.damage(key);
    expect(await cluster.verify()).toMatchObject({ lostBlobs: 0, affected: [] });
    expect(await cluster.verify({ readsAll: true })).toMatchObject({
      lostBlobs: 1,
      affected: [{ name: 'app' }, { name: 'kept', part: 'outputs' }],
    });
    cluster.bucket.damage(key);
    expect(await cluster.verify()).toMatchObject({ recoveredBlobs: 1, lostBlobs: 0, affected: [] });
  });

  it('is not contradicted by a read from the cache of packs', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(SMALL);
    await cluster.loseDisks();
    await expectReadable(cluster.a, SMALL.slice(0, 3));
    cluster.bucket.objects.set(cluster.objects.join(), new Uint8Array(4 * KIB));
    await cluster.verify({ readsAll: true });
    await expectReadable(cluster.a, SMALL.slice(3));
    await cluster.uploaded();
    await cluster.uploaded();
    await cluster.loseDisks();
    await expectReadable(cluster.a, SMALL.slice(3));
  });

  it('counts an object that the bucket refuses to show as damaged', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    const [archived] = cluster.objects;
    await cluster.store(SMALL);
    await cluster.loseDisks();
    cluster.bucket.beforeRequest = ({ key }) => {
      if (key === archived) throw new Rejection('forbidden', 'InvalidObjectState');
    };
    expect(await cluster.verify({ readsAll: true })).toMatchObject({ lostBlobs: 1 });
  });

  it('loses only the blobs that a truncated pack lacks', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(SMALL);
    await cluster.loseDisks();
    const [key = ''] = cluster.objects;
    cluster.bucket.objects.set(key, cluster.bucket.objects.get(key)?.subarray(0, 3 * KIB + 1) ?? new Uint8Array());
    expect(await cluster.verify()).toMatchObject({ objects: 1, lostBlobs: 1 });
  });

  it('finds a copy of a lost blob in a pack that other blobs use', async () => {
    const cluster = await BucketCluster.start();
    const [lost = LARGE] = SMALL;
    await cluster.store(SMALL);
    const [old = ''] = cluster.objects;
    await cluster.store([lost], Date.now() + YEAR_MS);
    await cluster.collect(IDLE_MS);
    await cluster.collect(2 * DAY_MS);
    const rewritten = cluster.objects.filter((key) => key !== old);
    await cluster.loseDisks();
    lose(cluster, '/catalog/');
    await rebuild(cluster);
    const [key = ''] = rewritten;
    cluster.bucket.objects.set(key, new Uint8Array(cluster.bucket.objects.get(key)!.length));
    expect(await cluster.verify()).toMatchObject({ lostBlobs: 0 });
    await expectReadable(cluster.a, SMALL);
  });

  it('has the copies on the disks uploaded again', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(BLOBS);
    lose(cluster, '/content/');
    expect(await cluster.verify()).toMatchObject({ lostBlobs: 0 });
    await cluster.uploaded();
    await cluster.loseDisks();
    await expectReadable(cluster.a, BLOBS);
  });
});

describe('a round of collection', () => {
  it.each(['lost', 'changed', 'briefly hidden', 'twice changed'])(
    'saves a %s blob from the old pack that it would otherwise delete',
    async (damage) => {
      const cluster = await BucketCluster.start();
      const [kept = LARGE] = SMALL;
      await cluster.store(SMALL);
      const [old = ''] = cluster.objects;
      await cluster.store([kept], Date.now() + YEAR_MS);
      await cluster.collect(IDLE_MS);
      await cluster.collect(2 * DAY_MS);
      const rewritten = cluster.objects.filter((key) => key !== old);
      expect(rewritten).toHaveLength(1);
      await cluster.loseDisks();
      if (damage === 'lost') lose(cluster, rewritten.join());
      else cluster.bucket.objects.set(rewritten.join(), new Uint8Array(KIB));
      if (damage === 'twice changed') {
        cluster.bucket.beforeAnswer = ({ method, key }) => {
          if (method === 'put' && key.includes('/content/')) cluster.bucket.damage(key);
        };
        await cluster.collect(2 * DAY_MS);
        cluster.bucket.beforeAnswer = () => {};
      }
      if (damage === 'briefly hidden') {
        cluster.bucket.beforeRequest = ({ method, key }) => {
          if (method === 'get' && key.includes('/index/'))
            throw new Fault('peerUnreachable', 'the connection was closed');
        };
        await cluster.collect(2 * DAY_MS);
        cluster.bucket.beforeRequest = () => {};
      }
      await cluster.collect(2 * DAY_MS);
      await expectReadable(cluster.a, [kept]);
    },
  );

  it('renews the retention of outputs that reach the bucket days after a release', async () => {
    const cluster = await BucketCluster.start();
    const folder = folderOf([LARGE]);
    await cluster.store([folder]);
    cluster.log.owned = [outputs('job', folder, Date.now() + YEAR_MS)];
    cluster.log.deletedOutputs.push({ job: 'deleted', trees: [], deletedAt: Date.now() });
    await cluster.collect();
    cluster.bucket.maxObjectBytes = 2 * MIB;
    await cluster.a.store.putMany([LARGE], { keepUntil: null });
    await cluster.runRound(2 * DAY_MS);
    cluster.bucket.maxObjectBytes = Infinity;
    await cluster.uploaded();
    for (const ms of [DAY_MS, IDLE_MS, 2 * DAY_MS, 2 * DAY_MS]) await cluster.collect(ms);
    expect(cluster.log.view.releasedIn).toBeUndefined();
    await cluster.loseDisks();
    await expectReadable(cluster.a, [LARGE]);
  });

  it.each([0, 2])(
    'frees the outputs of a deleted job, except shared ones, with a clock %i years ahead',
    async (years) => {
      const cluster = await BucketCluster.start();
      const deleted = folderOf(SMALL);
      const other = folderOf(SMALL.slice(0, 1));
      await cluster.a.store.putMany([...SMALL, deleted, other], { keepUntil: Date.now() + YEAR_MS, project: 'team' });
      await cluster.uploaded();
      cluster.log.owned = [outputs('other', other, Date.now() + YEAR_MS)];
      cluster.log.deletedOutputs.push({ job: 'deleted', trees: [formatName(deleted.name)], deletedAt: Date.now() });
      await cluster.loseDisks();
      await cluster.collect();
      cluster.setClocksAhead(years * YEAR_MS);
      await cluster.collect(2 * DAY_MS);
      cluster.setClocksAhead(0);
      expect(cluster.log.view.releasedIn).toBeUndefined();
      for (const ms of [IDLE_MS, 2 * DAY_MS, 2 * DAY_MS]) await cluster.collect(ms);
      expect((await statusOf(cluster.a)).blobs).toBe(2);
      await cluster.loseDisks();
      await expectReadable(cluster.a, [other, ...SMALL.slice(0, 1)]);
    },
  );

  it.each(['round', 'round after weeks', 'read before a restart'])(
    'keeps the files of a folder that was away, and is found by a %s',
    async (finder) => {
      const cluster = await BucketCluster.start();
      const deleted = folderOf(SMALL);
      const other = folderOf(SMALL.slice(0, 1));
      const keeping = { keepUntil: Date.now() + YEAR_MS, project: 'team' };
      await cluster.a.store.putMany([other], keeping);
      await cluster.uploaded();
      const saved = [...cluster.bucket.objects].filter(([key]) => key.includes('/content/'));
      await cluster.a.store.putMany([...SMALL, deleted], keeping);
      await cluster.uploaded();
      cluster.log.owned = [outputs('other', other, keeping.keepUntil)];
      cluster.log.deletedOutputs.push({ job: 'deleted', trees: [formatName(deleted.name)], deletedAt: Date.now() });
      await cluster.loseDisks();
      await cluster.collect();
      for (const [key] of saved) cluster.bucket.objects.delete(key);
      await cluster.collect(2 * DAY_MS);
      if (finder === 'round after weeks') for (const ms of [IDLE_MS, 2 * DAY_MS, 2 * DAY_MS]) await cluster.collect(ms);
      for (const [key, bytes] of saved) cluster.bucket.objects.set(key, bytes);
      if (finder === 'read before a restart') {
        await expectReadable(cluster.a, [other]);
        await cluster.uploaded();
        await cluster.stop('a');
        cluster.pass(30 * DAY_MS);
        await cluster.start('a');
      }
      for (const ms of [DAY_MS, IDLE_MS, 2 * DAY_MS, 2 * DAY_MS]) await cluster.collect(ms);
      await cluster.loseDisks();
      await expectReadable(cluster.a, [other, ...SMALL.slice(0, 1)]);
    },
  );
});

describe('a move', () => {
  it('keeps all content readable, and leaves the previous bucket as it was', async () => {
    const cluster = await BucketCluster.start({ members: ['a', 'b'] });
    await cluster.store(BLOBS);
    await cluster.loseDisks();
    const previous = await cluster.moveTo();
    const before = previous.keys();
    await expectReadable(cluster.host('b'), BLOBS);
    const later = blobOf(5, KIB);
    await cluster.store([later]);
    await cluster.leadUntil(() => !cluster.isMoving);
    expect(previous.keys()).toEqual(before);
    previous.isDown = true;
    await cluster.loseDisks();
    await expectReadable(cluster.a, [...BLOBS, later]);
    expect(await cluster.verify({ readsAll: true })).toMatchObject({ lostBlobs: 0, hasSecondWriter: false });
  });

  it('does not need the previous bucket if the operator has copied everything', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(BLOBS);
    const copy = new MemoryBucket();
    for (const [key, bytes] of cluster.bucket.objects) copy.objects.set(key, bytes);
    cluster.bucket.isDown = true;
    const objects = cluster.objects;
    await cluster.moveTo(copy);
    await cluster.loseDisks();
    await cluster.uploaded();
    expect(await cluster.a.store.missing([LARGE.name], 'durable')).toEqual([]);
    await cluster.leadUntil(() => !cluster.isMoving);
    expect(cluster.objects).toEqual(objects);
  });

  it('lets new content pass through the disk, and shortens the journal, while the previous bucket is down', async () => {
    const cluster = await BucketCluster.start({
      capacityBytes: 4 * MIB,
      limits: { bucketJournalSegments: 2, bucketProbeMs: 60_000, retryMs: 200 },
    });
    await cluster.store(SMALL);
    (await cluster.moveTo()).isDown = true;
    for (const blob of blobsOf(12, MIB / 2, 10)) await cluster.store([blob]);
    await cluster.leadUntil(() => (cluster.log.view.checkpoint?.position ?? 0) > 12);
    await cluster.store(blobsOf(1, KIB, 30));
    await cluster.store(blobsOf(1, KIB, 31));
    await cluster.leadUntil(() => cluster.log.view.segments.length < 2);
    await expectReadable(cluster.a, SMALL);
  });

  it('saves the copies on the disks from a previous bucket that fails, and asks clients for the rest', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    await cluster.loseDisks();
    await cluster.store(SMALL);
    cluster.bucket.isDown = true;
    await cluster.moveTo();
    await expect.poll(() => cluster.objects).toHaveLength(1);
    await cluster.uploaded();
    const names = BLOBS.map(({ name }) => name);
    await expect.poll(() => cluster.a.store.missing(names, 'durable')).toEqual([LARGE.name]);
    await expect(cluster.a.store.stat(LARGE.name)).rejects.toMatchObject({ code: 'bucketUnavailable' });
    expect(await cluster.verify({ acceptsLoss: true })).toMatchObject({ lostBlobs: 1, blobsOnDisks: 0 });
  });

  it('copies all other objects if one is refused, and ends without it only if that loss is accepted', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(BLOBS);
    await cluster.loseDisks();
    const next = new MemoryBucket();
    next.maxObjectBytes = MIB;
    await cluster.moveTo(next);
    await cluster.leadUntil(async () => (await statusOf(cluster.a)).failure?.message.includes('too large') === true);
    expect(await cluster.verify()).toMatchObject({ isMoving: true, lostBlobs: 0 });
    expect(cluster.objects).toHaveLength(1);
    expect(await cluster.verify({ acceptsLoss: true })).toMatchObject({ isMoving: false, lostBlobs: 1 });
    await expectReadable(cluster.a, SMALL);
  });

  describe.each([
    { origin: 'this version', lost: '/nothing/' },
    { origin: 'version 0.5', lost: '/index/' },
  ])('that has copied only the small blobs from a bucket of $origin', ({ lost }) => {
    async function startStuckMove(): Promise<{ cluster: BucketCluster; previous: MemoryBucket }> {
      const cluster = await BucketCluster.start();
      await cluster.store(BLOBS);
      await cluster.loseDisks();
      lose(cluster, lost);
      const next = new MemoryBucket();
      next.maxObjectBytes = MIB;
      const previous = await cluster.moveTo(next);
      await cluster.leadUntil(async () => (await statusOf(cluster.a)).failure?.message.includes('too large') === true);
      await cluster.loseDisks();
      await cluster.uploaded();
      return { cluster, previous };
    }

    it.each(['deleted', 'truncated', 'changed'])('copies them again if their new object is %s', async (damage) => {
      const { cluster, previous } = await startStuckMove();
      const [key = ''] = cluster.objects;
      if (damage === 'deleted') lose(cluster, key);
      else cluster.bucket.objects.set(key, new Uint8Array(damage === 'truncated' ? 1 : 4 * KIB));
      if (damage === 'changed') await cluster.verify({ readsAll: true });
      cluster.bucket.maxObjectBytes = Infinity;
      await cluster.leadUntil(() => !cluster.isMoving);
      previous.isDown = true;
      await expectReadable(cluster.a, BLOBS);
    });

    it('copies them again if their new object cannot be read', async () => {
      const { cluster, previous } = await startStuckMove();
      const [broken] = cluster.objects;
      cluster.bucket.beforeRequest = ({ key }) => {
        if (key === broken) throw new Fault('peerUnreachable', 'the connection was closed');
      };
      await cluster.verify({ readsAll: true });
      cluster.bucket.maxObjectBytes = Infinity;
      await cluster.leadUntil(() => !cluster.isMoving);
      previous.isDown = true;
      await expectReadable(cluster.a, BLOBS);
    });

    it('finds them on the way back from a new bucket that has failed', async () => {
      const { cluster, previous } = await startStuckMove();
      (await cluster.moveTo(previous)).isDown = true;
      expect(await cluster.verify({ acceptsLoss: true })).toMatchObject({ lostBlobs: 0 });
      await cluster.collect(2 * DAY_MS);
      await cluster.collect(2 * DAY_MS);
      await cluster.loseDisks();
      await expectReadable(cluster.a, BLOBS);
    });

    it('keeps them on the way back while the old journal cannot be read', async () => {
      const { cluster, previous } = await startStuckMove();
      const journal = new Set(previous.keys('/catalog/'));
      previous.beforeRequest = ({ method, key }) => {
        if (method === 'get' && journal.has(key)) throw new Fault('peerUnreachable', 'the connection was closed');
      };
      (await cluster.moveTo(previous)).isDown = true;
      await cluster.verify({ acceptsLoss: true });
      await cluster.collect(2 * DAY_MS);
      previous.beforeRequest = () => {};
      await cluster.collect(2 * DAY_MS);
      await cluster.loseDisks();
      await expectReadable(cluster.a, BLOBS);
    });
  });

  it('reads from the previous bucket while the new one fails', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(BLOBS);
    await cluster.loseDisks();
    await cluster.uploaded();
    await cluster.moveTo();
    cluster.bucket.isDown = true;
    await expectReadable(cluster.a, BLOBS);
  });

  it('waits for a previous bucket that fails, until the operator gives it up', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    await cluster.loseDisks();
    await cluster.store(SMALL);
    (await cluster.moveTo()).objects.clear();
    await cluster.leadUntil(
      async () => (await statusOf(cluster.a)).failure?.message.includes('no longer has') === true,
    );
    expect(cluster.isMoving).toBe(true);
    cluster.log.owned = [image('lost', LARGE)];
    expect(await cluster.verify({ acceptsLoss: true })).toMatchObject({
      lostBlobs: 1,
      affected: [{ name: 'lost' }],
    });
    await cluster.uploaded();
    await cluster.loseDisks();
    await expectReadable(cluster.a, SMALL);
    await expect(read(cluster.a, LARGE)).rejects.toMatchObject({ code: 'notFound' });
  });
});

describe('an adoption', () => {
  it('needs no owner object', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(SMALL);
    await cluster.stop('a');
    lose(cluster, 'quorate-storage.json');
    const backup = { origin: 'one', clusterId: 'one', round: cluster.log.view.round, position: 0, checkpoint: null };
    await adoptBucket(cluster.bucket.target(), backup, 'two');
    expect(await readOwner(cluster.bucket.target())).toEqual({ origin: 'one', clusterId: 'two' });
  });

  it('fences nobody with a key that cannot list', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store(SMALL);
    await cluster.stop('a');
    const before = cluster.bucket.keys();
    cluster.bucket.beforeRequest = ({ method }) => {
      if (method === 'list') throw new Rejection('forbidden', 'AccessDenied');
    };
    const backup = { origin: 'one', clusterId: 'one', round: cluster.log.view.round, position: 0, checkpoint: null };
    await expect(adoptBucket(cluster.bucket.target(), backup, 'two')).rejects.toThrow('the bucket has failed');
    expect(cluster.bucket.keys()).toEqual(before);
  });

  it('finds what was stored after the backup, and fences the earlier owner', async () => {
    const cluster = await BucketCluster.start({ limits: { bucketOwnerCheckMs: 0 } });
    await cluster.store(SMALL);
    const backup = {
      origin: 'one',
      clusterId: 'one',
      round: cluster.log.view.round,
      position: cluster.log.position,
      checkpoint: null,
    };
    await cluster.store([LARGE]);
    await expect(adoptBucket(new MemoryBucket().target(), backup, 'two')).rejects.toMatchObject({ code: 'conflict' });
    const { round, checkpoint } = await adoptBucket(cluster.bucket.target(), backup, 'two');
    await expect.poll(async () => (await statusOf(cluster.a)).failure?.message).toContain('belongs to the cluster two');

    await cluster.stop('a');
    cluster.log.resetTo({ round, checkpoint, segments: [] });
    await cluster.setBucket({ clusterId: 'two' });
    await cluster.start('a');
    await cluster.loseDisks();
    await expectReadable(cluster.a, BLOBS);
    await cluster.leadUntil(async () => (await statusOf(cluster.a)).deletionPauses.includes('rebuilt'));
    expect(await cluster.verify()).toMatchObject({ lostBlobs: 0, hasSecondWriter: false });
    expect((await statusOf(cluster.a)).deletionPauses).toEqual([]);
  });
});
