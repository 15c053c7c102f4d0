import { describe, expect, it } from 'vitest';
import type { StorageTarget } from '../../../../../node/platform/object-storage/target.ts';
import { tryBucket } from '../../../../../node/server/service/storage/try-bucket.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import { MemoryBucket, type TargetRequest } from '../../../../support/bucket/memory-target.ts';

const ORIGIN = 'origin';
const DAY_MS = 24 * 3_600_000;

const deny = (): Promise<never> => Promise.reject(new Rejection('forbidden', 'AccessDenied'));

function bucketThatDenies(denied: TargetRequest['method']): MemoryBucket {
  const bucket = new MemoryBucket();
  bucket.beforeRequest = ({ method, key }) => (method === denied && key.includes('/trial/') ? deny() : undefined);
  return bucket;
}

/** Returns a target of the bucket in which some methods are replaced. */
function targetWith(bucket: MemoryBucket, methods: Partial<StorageTarget>): StorageTarget {
  const target: StorageTarget = Object.assign(bucket.target(), methods, { until: () => target });
  return target;
}

describe('the trial of a bucket', () => {
  it('has no warnings and leaves no object if everything works', async () => {
    const bucket = new MemoryBucket();
    expect(await tryBucket(bucket.target(), ORIGIN)).toEqual([]);
    expect(bucket.keys()).toEqual([]);
  });

  it("only reads another cluster's prefix", async () => {
    const bucket = new MemoryBucket();
    bucket.objects.set('quorate-storage.json', Buffer.from('{"origin":"other","clusterId":"other"}'));
    await expect(tryBucket(bucket.target(), ORIGIN)).rejects.toMatchObject({ code: 'conflict' });
    expect(Object.entries(bucket.requests).filter(([, count]) => count > 0)).toEqual([['get', 1]]);
  });

  it.each(['put', 'get'] as const)('refuses a key that cannot %s, and leaves no object', async (method) => {
    const bucket = bucketThatDenies(method);
    await expect(tryBucket(bucket.target(), ORIGIN)).rejects.toThrow('AccessDenied');
    expect(bucket.keys()).toEqual([]);
  });

  it('refuses a service that loses or changes the object, or ignores ranges', async () => {
    const losing = targetWith(new MemoryBucket(), { put: async () => {} });
    await expect(tryBucket(losing, ORIGIN)).rejects.toThrow('does not return an object');

    const changing = new MemoryBucket();
    changing.beforeAnswer = ({ method, key }) => (method === 'put' ? changing.damage(key) : undefined);
    await expect(tryBucket(changing.target(), ORIGIN)).rejects.toThrow('does not return an object');

    const bucket = new MemoryBucket();
    const ignoring = targetWith(bucket, { get: (key) => bucket.target().get(key) });
    await expect(tryBucket(ignoring, ORIGIN)).rejects.toThrow('does not return a range');
  });

  it.each([
    ['list', 'cannot list objects'],
    ['delete', 'cannot delete objects'],
    ['removeUnfinished', 'cannot find unfinished uploads'],
  ] as const)('only warns if the key may not %s', async (method, warning) => {
    expect(await tryBucket(bucketThatDenies(method).target(), ORIGIN)).toEqual([expect.stringContaining(warning)]);
  });

  it.each([
    ['tryParts', 'cannot upload in parts'],
    ['tryAbort', 'cannot abort uploads'],
  ])('only warns if %s fails', async (method, warning) => {
    const target = targetWith(new MemoryBucket(), { [method]: deny });
    expect(await tryBucket(target, ORIGIN)).toEqual([expect.stringContaining(warning)]);
  });

  it('removes what an old trial has left, but not the object of one that may still run', async () => {
    const bucket = bucketThatDenies('delete');
    await tryBucket(bucket.target(), ORIGIN, DAY_MS);
    await tryBucket(bucket.target(), ORIGIN, 2 * DAY_MS);
    bucket.beforeRequest = () => {};
    await tryBucket(bucket.target(), ORIGIN, 2 * DAY_MS + 1);
    expect(bucket.keys()).toEqual([expect.stringContaining(`${ORIGIN}/trial/${2 * DAY_MS}-`)]);
  });
});
