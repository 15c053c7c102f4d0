import { expect, test, vi } from 'vitest';
import { BucketObjects, type BucketObjectsDependencies } from '../../../../node/blobs/bucket/bucket-objects.ts';
import { DiskCache, type DiskCacheDependencies } from '../../../../node/blobs/bucket/disk-cache.ts';
import { claimPrefix } from '../../../../node/blobs/bucket/prefix-owner.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { MemoryBucket } from '../../../support/bucket/memory-target.ts';

test('no blob leaves the disk while the bucket is emptied', async () => {
  const owner = { origin: 'cluster', clusterId: 'cluster' };
  const target = new MemoryBucket().target();
  const shared = { signal: new AbortController().signal, clock: () => 0, now: () => 10 };
  const access = { ...shared, target: async () => target, owner: () => owner };
  const objects = new BucketObjects(access as unknown as BucketObjectsDependencies, BLOB_LIMITS);
  const blob = { name: { function: 'sha256', hash: 'a'.repeat(64) }, size: 5, lastUse: 1 };
  const entry = { ...blob, position: 1, condemnedAt: null, isDamaged: false };
  const remove = vi.fn<() => Promise<boolean>>(async () => true);
  const fakes = {
    ...shared,
    objects,
    local: { remove, index: { bytes: 5, leastUsed: async () => ({ blobs: [blob], last: null }) } },
    journal: { settledPosition: 1, findCurrent: async () => [entry] },
    observations: { recordUse() {} },
    hurryUploads() {},
    sweepAll() {},
    uploadFailure: () => ({ since: 0, message: 'the prefix is empty' }),
  };
  const cache = new DiskCache(fakes as unknown as DiskCacheDependencies, BLOB_LIMITS);

  await expect(objects.expectOwner()).rejects.toMatchObject({ code: 'bucketUnavailable' });
  await expect(cache.free({ bytes: 5, least: 5 })).rejects.toMatchObject({ code: 'bucketUnavailable' });
  expect(remove).not.toHaveBeenCalled();

  await claimPrefix(target, owner);
  await objects.expectOwner();
  expect(await cache.free({ bytes: 5, least: 5 })).toBe(5);
});
