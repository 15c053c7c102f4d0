import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { BucketObjects } from '../../../../node/blobs/bucket/bucket-objects.ts';
import { connectBucket } from '../../../../node/blobs/bucket/connect-bucket.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import type { StorageTarget } from '../../../../node/platform/object-storage/target.ts';
import type { BucketFailure } from '../../../../node/blobs/api/bucket.ts';
import { MemoryBucket, serviceFailure } from '../../../support/bucket/memory-target.ts';

const { bucketAnswerMs, bucketRangeTestMs } = BLOB_LIMITS;

function objectsAt(target: StorageTarget, onReadFailure: (failure: BucketFailure) => void = () => {}): BucketObjects {
  const dependencies = {
    target: async () => target,
    owner: () => ({ origin: 'cluster', clusterId: 'cluster' }),
    randomDigits: () => '0'.repeat(20),
    signal: new AbortController().signal,
    onReadFailure,
    clock: () => Date.now(),
    now: () => Date.now(),
  };
  return new BucketObjects(dependencies, BLOB_LIMITS);
}

function useFakeTime(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
  onTestFinished(() => void vi.useRealTimers());
}

describe('a read that fails', () => {
  it.each<[string, (bucket: MemoryBucket) => unknown]>([
    ['is down', (bucket) => (bucket.isDown = true)],
    ['was emptied', () => {}],
    ['has a huge owner', (bucket) => bucket.objects.set('quorate-storage.json', new Uint8Array(5000))],
  ])('names a bucket that %s only to the operator, and once', async (_, happen) => {
    const bucket = new MemoryBucket();
    const reported: string[] = [];
    const objects = objectsAt(bucket.target(), ({ message }) => reported.push(message));
    happen(bucket);
    const fault = { code: 'bucketUnavailable', message: 'the bucket has failed' };
    await expect(objects.expectOwner()).rejects.toMatchObject(fault);
    await expect(objects.expectOwner()).rejects.toMatchObject(fault);
    expect(objects.readFailure?.message).toMatch(/^the bucket has failed: .*s3:\/\/memory/);
    expect(reported).toEqual([objects.readFailure?.message]);
  });
});

it.each<[string, () => Promise<void>]>([
  ['hangs', () => new Promise(() => {})],
  ['fails', () => Promise.reject(serviceFailure())],
])('a test of ranges that %s is not repeated for a while', async (_, trouble) => {
  useFakeTime();
  const bucket = new MemoryBucket();
  const objects = objectsAt(bucket.target());
  bucket.beforeRequest = trouble;
  const first = objects.enforcesRanges('content', 'pack').catch(() => false);
  await vi.advanceTimersByTimeAsync(bucketRangeTestMs);
  expect(await first).toBe(false);

  bucket.beforeRequest = () => {};
  expect(await objects.enforcesRanges('content', 'pack')).toBe(false);
  expect(bucket.requests.get).toBe(1);
  await vi.advanceTimersByTimeAsync(BLOB_LIMITS.bucketRangePauseMs);
  expect(await objects.enforcesRanges('content', 'pack')).toBe(true);
});

describe('an answer that has begun', () => {
  const SLOW_MS = 0.4 * bucketAnswerMs;

  /** The result lets time pass while the reader waits, and then sends some bytes and awaits them. */
  async function beginAnswer() {
    const begun = Promise.withResolvers<ServerResponse>();
    const server = createServer((_, response) => {
      response.writeHead(200).flushHeaders();
      begun.resolve(response);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const env = { AWS_ENDPOINT_URL: endpoint, AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
    const objects = objectsAt(await connectBucket({ address: 's3://bucket/prefix', env }));
    const stream = (await objects.get('content', 'pack')) ?? expect.unreachable();
    const chunks = stream[Symbol.asyncIterator]();
    const response = await begun.promise;
    useFakeTime();
    const receive = async (bytes: number): Promise<void> => {
      for (let left = bytes; left > 0;) left -= ((await chunks.next()).value as Uint8Array).length;
    };
    return async (waitMs: number, bytes: number): Promise<void> => {
      const receiving = receive(bytes);
      vi.advanceTimersByTime(waitMs);
      response.write(new Uint8Array(bytes));
      await receiving;
    };
  }

  it('fails if its bytes only trickle', async () => {
    const sendAfter = await beginAnswer();
    await sendAfter(SLOW_MS, 1);
    await sendAfter(SLOW_MS, 1);
    await expect(sendAfter(SLOW_MS, 1)).rejects.toMatchObject({ code: 'bucketUnavailable' });
  });

  it('may take long while it makes progress, and its reader may pause', async () => {
    const sendAfter = await beginAnswer();
    for (let parts = 0; parts < 4; parts += 1) await sendAfter(SLOW_MS, BLOB_LIMITS.bucketPaceBytes);
    vi.advanceTimersByTime(2 * bucketAnswerMs);
    await expect(sendAfter(SLOW_MS, 1)).resolves.toBeUndefined();
  });
});
