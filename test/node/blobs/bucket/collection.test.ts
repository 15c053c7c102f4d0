import { describe, expect, it } from 'vitest';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import type { ContentNeed } from '../../../../node/blobs/needed/needs.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import {
  blobOf,
  blobsOf,
  BucketCluster,
  DAY_MS,
  expectReadable,
  folderOf,
  KIB,
  MIB,
  put,
  statusOf,
  type TestBlob,
} from './start-cluster.ts';

const IDLE_MS = BLOB_LIMITS.bucketIdleMs + 60_000;
const GRACE_MS = BLOB_LIMITS.bucketGraceMs + 60_000;
const BLOB = blobOf(1, KIB);

function need({ a }: BucketCluster, blobs: readonly TestBlob[]): void {
  const needed = blobs.map(({ name }): ContentNeed => ({
    project: 'team',
    use: 'names',
    content: 'blob',
    digest: formatName(name),
  }));
  a.space.needed.change({ kind: 'all', needed });
}

function needInputs({ a }: BucketCluster, folders: readonly TestBlob[]): void {
  const needed = folders.map(({ name }): ContentNeed => ({
    project: 'team/app',
    use: 'inputs',
    content: 'tree',
    digest: formatName(name),
  }));
  a.space.needed.change({ kind: 'all', needed });
}

/** The number of blobs that are not condemned. */
async function kept({ a }: BucketCluster): Promise<number> {
  return (await statusOf(a)).blobs;
}

async function exists({ a }: BucketCluster, { name }: TestBlob): Promise<boolean> {
  return (await a.store.stat(name)) !== null;
}

async function withCondemnedBlob(): Promise<BucketCluster> {
  const cluster = await BucketCluster.start();
  await cluster.store([BLOB]);
  await cluster.loseDisks();
  await cluster.collect(IDLE_MS);
  expect(await kept(cluster)).toBe(0);
  return cluster;
}

describe('retention in the bucket', () => {
  it('deletes an unused blob from the bucket and all disks after its idle time and its grace', async () => {
    const cluster = await BucketCluster.start({ members: ['a', 'b', 'c'] });
    await cluster.store([BLOB]);
    await cluster.collect(IDLE_MS - DAY_MS);
    expect(await kept(cluster)).toBe(1);
    await cluster.collect(DAY_MS);
    expect(await kept(cluster)).toBe(0);
    await cluster.collect(GRACE_MS / 2);
    expect(cluster.objects).toHaveLength(1);
    await cluster.collect(GRACE_MS / 2);
    expect(cluster.objects).toEqual([]);
    expect(await exists(cluster, BLOB)).toBe(false);
  });

  it('keeps what is needed, and outputs until their retention has ended', async () => {
    const cluster = await BucketCluster.start();
    const output = blobOf(2, KIB);
    await cluster.store([BLOB]);
    await cluster.store([output], Date.now() + 30 * DAY_MS);
    need(cluster, [BLOB]);
    await cluster.collect(30 * DAY_MS);
    expect(await kept(cluster)).toBe(2);
    await cluster.collect(IDLE_MS);
    await cluster.collect(GRACE_MS);
    expect(await exists(cluster, output)).toBe(false);
    await cluster.loseDisks();
    await expectReadable(cluster.a, [BLOB]);
  });

  it('learns of a longer retention of a blob that it has', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([BLOB]);
    await cluster.store([BLOB], Date.now() + 30 * DAY_MS);
    await cluster.loseDisks();
    await cluster.collect(30 * DAY_MS);
    expect(await kept(cluster)).toBe(1);
    expect(cluster.objects).toHaveLength(1);
  });

  it('keeps the log of an earlier attempt for as long as its job says', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([BLOB], Date.now() + DAY_MS);
    const roots = [{ content: 'blob', digest: formatName(BLOB.name) } as const];
    const keepUntil = Date.now() + 30 * DAY_MS;
    cluster.log.owned = [{ kind: 'job', project: 'team/app', name: 'long', part: 'log', roots, keepUntil }];
    await cluster.collect(30 * DAY_MS);
    expect(await kept(cluster)).toBe(1);
  });

  it('counts it as a use that a client was told of a blob', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([BLOB]);
    await cluster.loseDisks();
    cluster.pass(2 * DAY_MS);
    expect(await cluster.a.store.missing([BLOB.name])).toEqual([]);
    await cluster.uploaded();
    await cluster.collect(IDLE_MS - DAY_MS);
    expect(await kept(cluster)).toBe(1);
  });

  it.each<{ what: string; save: (cluster: BucketCluster) => unknown }>([
    { what: 'read', save: ({ a }) => expectReadable(a, [BLOB]) },
    { what: 'stored', save: ({ a }) => put(a, BLOB) },
    { what: 'reported as present', save: async ({ a }) => expect(await a.store.missing([BLOB.name])).toEqual([]) },
    { what: 'needed', save: (cluster) => need(cluster, [BLOB]) },
  ])('saves a condemned blob that is $what', async ({ save }) => {
    const cluster = await withCondemnedBlob();
    await save(cluster);
    await cluster.uploaded();
    await cluster.collect(GRACE_MS);
    await cluster.loseDisks();
    await expectReadable(cluster.a, [BLOB]);
  });

  it('uploads a blob again whose use has reached the journal after its deletion', async () => {
    const cluster = await BucketCluster.start({
      members: ['a', 'b'],
      limits: { bucketTakeOverMs: 0, bucketGraceMs: 60_000 },
    });
    await cluster.store([BLOB]);
    await cluster.collect(IDLE_MS);
    const held = Promise.withResolvers<void>();
    let waiting = 0;
    cluster.log.beforeCall = async (_, call) => {
      if (call !== 'append' || waiting === 2) return;
      waiting += 1;
      await held.promise;
    };
    await put(cluster.a, BLOB);
    await expect.poll(() => waiting).toBe(2);
    const collecting = cluster.collect();
    await expect.poll(() => cluster.objects).toEqual([]);
    held.resolve();
    await collecting;
    await cluster.loseDisks();
    await expectReadable(cluster.a, [BLOB]);
  });

  it('deletes nothing while it is unknown what is needed', async () => {
    const cluster = await BucketCluster.start();
    const folder = blobOf(2, KIB);
    await cluster.store([BLOB, folder]);
    await cluster.loseDisks();
    const tree: ContentNeed = { project: 'team', use: 'names', content: 'tree', digest: formatName(folder.name) };
    cluster.a.space.needed.change({ kind: 'all', needed: [tree] });
    cluster.bucket.isThrottling = true;
    cluster.bucket.beforeRequest = ({ method, key }) => {
      cluster.bucket.isDown = method === 'get' && key.includes('/content/');
    };
    cluster.pass(IDLE_MS);
    cluster.log.leader = 'a';
    await expect.poll(async () => (await statusOf(cluster.a)).failure?.message).toMatch(/nothing is deleted/);
    expect(await kept(cluster)).toBe(2);
  });

  it('keeps the inputs of a project that is over its quota while it has room', async () => {
    const cluster = await BucketCluster.start();
    const files = blobsOf(3, KIB, 2);
    const folder = folderOf(files);
    await cluster.store([folder, ...files, BLOB]);
    cluster.a.space.needed.change({ kind: 'limits', limits: { quotas: new Map([['team', KIB]]), exempt: 'none' } });
    needInputs(cluster, [folder]);
    await cluster.collect(IDLE_MS);
    await cluster.collect(GRACE_MS);
    expect(await exists(cluster, BLOB)).toBe(false);
    await expectReadable(cluster.a, [folder, ...files]);
  });

  it('keeps the inputs of a project that has more files than a member tracks', async () => {
    const cluster = await BucketCluster.start({ limits: { projectFiles: 1 } });
    const files = blobsOf(2, KIB, 2);
    const folders = files.map((file) => folderOf([file]));
    await cluster.store([...folders, ...files]);
    needInputs(cluster, folders);
    await cluster.collect(IDLE_MS);
    await cluster.collect(GRACE_MS);
    await expectReadable(cluster.a, [...folders, ...files]);
  });

  it('lets a project that has more files than a member tracks give way above the limit of space', async () => {
    const cluster = await BucketCluster.start({ limits: { projectFiles: 1 } });
    const files = blobsOf(4, 100 * KIB, 2);
    const folders = files.map((file) => folderOf([file]));
    for (const blob of [...folders, ...files]) await put(cluster.a, blob, { project: 'team/app' });
    await cluster.uploaded();
    needInputs(cluster, folders);
    await cluster.setBucket({ spaceBytes: 350 * KIB });
    await cluster.collect(DAY_MS);
    await cluster.collect(GRACE_MS);
    const existing = await Promise.all(files.map((file) => exists(cluster, file)));
    expect(existing).toContain(false);
  });

  it.each(['team/app', 'other'])('keeps a file of a needed, damaged folder that is charged to %s', async (project) => {
    const cluster = await BucketCluster.start();
    const file = blobOf(2, KIB);
    const folder = folderOf([file]);
    await cluster.store([folder]);
    const [objectOfFolder = ''] = cluster.objects;
    await put(cluster.a, file, { project });
    await cluster.uploaded();
    await cluster.loseDisks();
    cluster.bucket.objects.delete(objectOfFolder);
    await cluster.collect();
    expect((await statusOf(cluster.a)).damagedBlobs).toBe(1);

    needInputs(cluster, [folder]);
    await cluster.collect(IDLE_MS);
    await cluster.collect(GRACE_MS);
    expect(await exists(cluster, file)).toBe(true);

    needInputs(cluster, []);
    await cluster.collect();
    await cluster.collect(GRACE_MS);
    expect(await exists(cluster, file)).toBe(false);
  });

  it('lets nothing give way above the limit of space while a needed folder is damaged', async () => {
    const cluster = await BucketCluster.start();
    const file = blobOf(2, 100 * KIB);
    const folder = folderOf([file]);
    await cluster.store([folder]);
    const [objectOfFolder = ''] = cluster.objects;
    await put(cluster.a, file, { project: 'team/app' });
    await put(cluster.a, BLOB, { project: 'other' });
    await cluster.uploaded();
    await cluster.loseDisks();
    cluster.bucket.objects.delete(objectOfFolder);
    await cluster.collect();

    needInputs(cluster, [folder]);
    const { completeSince } = cluster.log.view;
    await cluster.setBucket({ spaceBytes: 50 * KIB });
    await cluster.collect(DAY_MS);
    await cluster.collect(GRACE_MS);
    expect(await exists(cluster, file)).toBe(true);
    expect(await exists(cluster, BLOB)).toBe(true);
    expect(cluster.log.view.completeSince).toBe(completeSince);

    needInputs(cluster, []);
    await cluster.collect();
    await cluster.collect(GRACE_MS);
    expect(await exists(cluster, file)).toBe(false);
  });

  it('lets blobs expire although a needed folder is lost for good', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([BLOB]);
    needInputs(cluster, [folderOf([blobOf(2, KIB)])]);
    await cluster.collect(IDLE_MS);
    expect(await kept(cluster)).toBe(0);
  });

  it('lets names with too many folders give way although it has room', async () => {
    const cluster = await BucketCluster.start({ limits: { neededFolders: 2 } });
    const caches = blobsOf(3, KIB, 2).map(({ name }): ContentNeed => ({
      project: 'team',
      use: 'caches',
      content: 'tree',
      digest: formatName(name),
    }));
    cluster.a.space.needed.change({ kind: 'all', needed: caches });
    const released: string[] = [];
    cluster.a.space.releaseNamesWith(async (project, kind) => {
      released.push(`${kind} of ${project}`);
      cluster.a.space.needed.change({ kind: 'some', added: [], dropped: caches.slice(1) });
      return true;
    });
    await cluster.collect();
    expect(released).toEqual(['caches of team']);
  });

  it('lets the oldest blobs that are not needed give way above the limit of space', async () => {
    const cluster = await BucketCluster.start();
    const blobs = blobsOf(6, 100 * KIB);
    for (const blob of blobs) {
      await cluster.store([blob]);
      cluster.pass(DAY_MS / 2);
    }
    need(cluster, blobs.slice(0, 1));
    await cluster.setBucket({ spaceBytes: 400 * KIB });
    await cluster.collect();
    expect((await cluster.a.bucket.bucketUsage())?.bytes).toBe(400 * KIB);
    await cluster.collect(GRACE_MS);
    const existing = await Promise.all(blobs.map((blob) => exists(cluster, blob)));
    expect(existing).toEqual([true, false, false, true, true, true]);
  });

  it('undoes what a clock far in the future has condemned', async () => {
    const cluster = await BucketCluster.start({ limits: { bucketRoundMs: 20 } });
    await cluster.store([BLOB]);
    await cluster.collect(365 * DAY_MS);
    expect(await kept(cluster)).toBe(0);
    await cluster.collect(-365 * DAY_MS);
    await cluster.collect(GRACE_MS);
    expect(await kept(cluster)).toBe(1);
  });
});

describe('housekeeping in the bucket', () => {
  it('deletes an object that nothing refers to only once nothing can refer to it', async () => {
    const cluster = await BucketCluster.start();
    const foreign = 'one/content/notes.txt';
    const held = Promise.withResolvers<void>();
    cluster.bucket.objects.set(foreign, Buffer.from('not ours'));
    cluster.log.beforeCall = (_, call) => (call === 'append' ? held.promise : undefined);
    await put(cluster.a, BLOB);
    await expect.poll(() => cluster.bucket.keys('/catalog/')).toHaveLength(1);
    cluster.log.leader = 'a';
    cluster.pass(BLOB_LIMITS.bucketUploadMs - 60 * 60_000);
    await expect.poll(() => cluster.bucket.requests.removeUnfinished).toBe(1);
    expect(cluster.objects).toHaveLength(2);
    cluster.pass(BLOB_LIMITS.bucketRoundMs);
    await expect.poll(() => cluster.bucket.keys('one/')).toEqual([foreign]);

    held.resolve();
    await cluster.uploaded();
    await cluster.loseDisks();
    await expectReadable(cluster.a, [BLOB]);
  });

  it('moves the remaining blobs out of a sparse pack', async () => {
    const cluster = await BucketCluster.start();
    const blobs = blobsOf(10, KIB);
    await cluster.store(blobs);
    await cluster.loseDisks();
    need(cluster, blobs.slice(3, 5));
    await cluster.collect(IDLE_MS);
    await cluster.collect(GRACE_MS);
    await cluster.collect();
    expect(cluster.objects.map((key) => cluster.bucket.objects.get(key)?.length)).toEqual([2 * KIB]);
    await expectReadable(cluster.a, blobs.slice(3, 5));
  });

  it('goes on beside a sparse pack that cannot be read', async () => {
    const cluster = await BucketCluster.start();
    const blobs = blobsOf(10, KIB);
    await cluster.store(blobs);
    const [pack] = cluster.objects;
    await cluster.store([blobOf(20, MIB + 1)]);
    await cluster.loseDisks();
    need(cluster, blobs.slice(3, 5));
    cluster.bucket.beforeRequest = ({ method, key }) => {
      if (method === 'get' && key === pack) throw new Rejection('forbidden', 'InvalidObjectState');
    };
    for (const ms of [IDLE_MS, GRACE_MS]) await cluster.collect(ms);
    expect(cluster.objects).toEqual([pack]);
  });

  it.each([new Rejection('forbidden', 'AccessDenied'), new Fault('peerUnreachable', 'InternalError')])(
    'deletes all objects but those that answer $message',
    async (error) => {
      const cluster = await BucketCluster.start();
      for (const blob of blobsOf(12, KIB)) await cluster.store([blob]);
      const locked = cluster.objects.toSorted().slice(0, 10);
      await cluster.loseDisks();
      cluster.bucket.beforeRequest = ({ method, key }) => {
        if (method === 'delete' && locked.includes(key)) throw error;
      };
      await cluster.collect(IDLE_MS);
      cluster.pass(GRACE_MS);
      await cluster.leadUntil(() => cluster.objects.length === locked.length);
      await expect.poll(async () => (await statusOf(cluster.a)).failure?.message).toContain(error.message);
    },
  );

  it('finds missing objects, which the copies on the disks then replace', async () => {
    const cluster = await BucketCluster.start();
    const blobs = [BLOB, blobOf(2, MIB + 1)];
    await cluster.store(blobs);
    for (const key of cluster.objects) cluster.bucket.objects.delete(key);
    await cluster.collect();
    await cluster.loseDisks();
    await expectReadable(cluster.a, blobs);
  });
});
