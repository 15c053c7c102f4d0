import { describe, expect, it } from 'vitest';
import type { AddressedBlob } from '../../../../node/blobs/api/worker-blobs.ts';
import type { BlobHost } from '../../../../node/blobs/blob-host.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { bytesOf } from '../support.ts';
import { blobOf, BucketCluster, DAY_MS, MIB, put, statusOf, type TestBlob } from './start-cluster.ts';

const PACKED = blobOf(1, MIB);
const LARGE = blobOf(2, MIB + 1);

/** Reads a blob as a worker reads the layer of an image. @returns null if the member sends the bytes */
async function addressOf(host: BlobHost, { name }: TestBlob): Promise<AddressedBlob | null> {
  const read = { root: name, content: 'blob', steps: [], wanted: [0], offset: 0, reader: 'worker' } as const;
  const found = await host.workers.readProven({ ...read, direct: true });
  if ('address' in found) return found;
  if (!(found instanceof Uint8Array)) await bytesOf(found);
  return null;
}

describe('a worker that accepts an address', () => {
  it('gets one without a request to the bucket, whether or not the disk has the blob', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    const address = `memory:${cluster.objects[0]}?lifetimeMs=${LIMITS.bucketAddressMs}`;
    expect(await addressOf(cluster.a, LARGE)).toEqual({ address, size: MIB + 1 });
    await cluster.loseDisks();
    await cluster.uploaded();
    const before = cluster.bucket.requests.get;
    expect(await addressOf(cluster.a, LARGE)).toEqual({ address, size: MIB + 1 });
    expect(cluster.bucket.requests.get).toBe(before);
  });

  it('never gets that of a whole pack', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([PACKED]);
    expect(await addressOf(cluster.a, PACKED)).toBeNull();
  });

  it('gets the bytes in a cluster without a bucket, and before the upload', async () => {
    const cluster = await BucketCluster.startWithoutBucket();
    await put(cluster.a, LARGE);
    expect(await addressOf(cluster.a, LARGE)).toBeNull();
    cluster.bucket.beforeRequest = ({ key }) => (key.includes('/content/') ? new Promise(() => {}) : undefined);
    await cluster.setBucket();
    expect(await addressOf(cluster.a, LARGE)).toBeNull();
  });

  it('keeps the blob from expiring', async () => {
    const cluster = await BucketCluster.start();
    await cluster.store([LARGE]);
    await cluster.loseDisks();
    await cluster.uploaded();
    cluster.pass(LIMITS.bucketIdleMs - DAY_MS);
    await addressOf(cluster.a, LARGE);
    await cluster.uploaded();
    await cluster.collect(2 * DAY_MS);
    expect((await statusOf(cluster.a)).blobs).toBe(1);
  });
});
