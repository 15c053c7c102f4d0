import { describe, expect, it } from 'vitest';
import type { AddressedBlob, LocatedFiles } from '../../../../node/blobs/api/worker-blobs.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Digest } from '../../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../../src/content/cas/directory.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { blobOf, blobsOf, BucketCluster, DAY_MS, KIB, MIB, statusOf, type TestBlob } from './start-cluster.ts';

const OWN = blobsOf(20, 64 * KIB);
const FOREIGN = blobsOf(20, 64 * KIB, 100);
const LARGE = blobOf(200, MIB + 1);
const NOTHING = { runs: [], large: [] };

function folderOf(files: readonly Digest[], folders: readonly Digest[] = []): TestBlob {
  const bytes = encodeDirectory({
    files: files.map((digest, at) => ({ name: `file${at}`, digest, executable: false, mode: null })),
    directories: folders.map((digest, at) => ({ name: `folder${at}`, digest })),
    symlinks: [],
  });
  return { name: digestOf(bytes), bytes: Buffer.from(bytes) };
}

const INNER = folderOf(OWN.slice(10).map(({ name }) => name));
const ROOT = folderOf(
  [...OWN.slice(0, 10), LARGE].map(({ name }) => name),
  [INNER.name],
);

async function locate(cluster: BucketCluster, { name }: TestBlob): Promise<LocatedFiles> {
  return JSON.parse(Buffer.from(await cluster.a.workers.locateTree(name)).toString()) as LocatedFiles;
}

/** All bytes to which an address gives access. */
function bytesAt({ bucket }: BucketCluster, { address }: AddressedBlob): Buffer {
  const { pathname, searchParams } = new URL(address);
  const offset = Number(searchParams.get('offset') ?? 0);
  const end = offset + Number(searchParams.get('length') ?? Infinity);
  return Buffer.from(bucket.objects.get(pathname)?.subarray(offset, end) ?? []);
}

/** The files of the tree share a pack with others. */
async function clusterWithTree(options?: Parameters<typeof BucketCluster.start>[0]): Promise<BucketCluster> {
  const cluster = await BucketCluster.start(options);
  await cluster.store([...OWN, ...FOREIGN, LARGE, INNER, ROOT]);
  return cluster;
}

describe('the addresses of a tree', () => {
  it('give access to its files, and to no other byte of their pack', async () => {
    const cluster = await clusterWithTree();
    const { runs, large } = await locate(cluster, ROOT);
    const contents = new Map(OWN.map(({ name, bytes }) => [name.hash, bytes]));
    for (const run of runs) {
      const listed = Buffer.concat(run.blobs.map(({ hash }) => contents.get(hash) ?? expect.unreachable()));
      expect(bytesAt(cluster, run).equals(listed)).toBe(true);
    }
    expect(runs.flatMap(({ blobs }) => blobs)).toHaveLength(OWN.length);
    expect(runs.length).toBeLessThan(OWN.length);
    expect(large.map((file) => bytesAt(cluster, file).equals(LARGE.bytes))).toEqual([true]);
  });

  it('leave out what a file names, and a file with a wrong size', async () => {
    const cluster = await clusterWithTree({ limits: { bucketRunBytes: 1 } });
    const root = folderOf([INNER.name, ...FOREIGN.map(({ name }) => ({ ...name, size: name.size + 1 }))]);
    await cluster.store([root]);
    const { runs } = await locate(cluster, root);
    expect(runs.flatMap(({ blobs }) => blobs)).toEqual([{ hash: INNER.name.hash, size: INNER.name.size }]);
  });

  it('leave out all packs if the service does not enforce ranges', async () => {
    const cluster = await clusterWithTree();
    cluster.bucket.enforcesRanges = false;
    expect(await locate(cluster, ROOT)).toMatchObject({ runs: [], large: [{ hash: LARGE.name.hash }] });
  });

  it('are limited to the longest runs', async () => {
    const cluster = await clusterWithTree({ limits: { bucketTreeAddresses: 1 } });
    expect(await locate(cluster, ROOT)).toMatchObject({ runs: [], large: [{ hash: LARGE.name.hash }] });
  });

  it('are kept for the next worker', async () => {
    const cluster = await clusterWithTree();
    const first = await locate(cluster, ROOT);
    cluster.bucket.isDown = true;
    expect(await locate(cluster, ROOT)).toEqual(first);
  });

  it('do not exist while the bucket fails, or without one', async () => {
    const cluster = await BucketCluster.startWithoutBucket();
    await cluster.a.store.putMany([...OWN, INNER], { keepUntil: null });
    expect(await locate(cluster, INNER)).toEqual({ ...NOTHING, hasBucket: false });
    await cluster.setBucket();
    await cluster.uploaded();
    cluster.bucket.isDown = true;
    expect(await locate(cluster, INNER)).toEqual(NOTHING);
  });

  it('keep its files from expiring', async () => {
    const cluster = await clusterWithTree();
    await cluster.loseDisks();
    await cluster.uploaded();
    cluster.pass(LIMITS.bucketIdleMs - DAY_MS);
    await locate(cluster, ROOT);
    await cluster.uploaded();
    await cluster.collect(2 * DAY_MS);
    expect((await statusOf(cluster.a)).blobs).toBe([...OWN, LARGE, INNER, ROOT].length);
  });
});
