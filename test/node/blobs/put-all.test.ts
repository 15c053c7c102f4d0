import { expect, test } from 'vitest';
import { putAll } from '../../../node/blobs/put-all.ts';
import { prefixLength } from '../../../node/platform/libp2p/framing.ts';
import { formatName } from '../../../src/content/cas/digest.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { chunksOf, nameOf, sample } from './support.ts';

const blobs = [1, 4096, 3, 70_000].map((size, at) => sample(at, size));

async function put(bytes: Uint8Array, chunk = 1000): Promise<readonly string[]> {
  const kept: string[] = [];
  const names = await putAll(chunksOf(bytes, chunk), async (batch) => {
    expect(batch.map((blob) => nameOf(blob.bytes))).toEqual(batch.map(({ name }) => name));
    kept.push(...batch.map(({ name }) => formatName(name)));
  });
  expect(kept.toSorted()).toEqual(names.toSorted());
  return names;
}

test.each([1, 5, 1000, 100_000])('blobs in chunks of %i bytes are named in order', async (chunk) => {
  const some = chunk === 1 ? blobs.slice(0, 3) : blobs;
  expect(await put(Buffer.concat(some.map(prefixLength)), chunk)).toEqual(
    some.map((bytes) => formatName(nameOf(bytes))),
  );
});

test('an empty request contains no blobs', async () => {
  expect(await put(Buffer.alloc(0))).toEqual([]);
});

test('a blob that is truncated, empty or too long is refused', async () => {
  const whole = Buffer.concat(blobs.map(prefixLength));
  await expect(put(whole.subarray(0, -1))).rejects.toMatchObject({
    code: 'invalidRequest',
    message: expect.stringMatching(/shorter/),
  });
  await expect(put(Buffer.alloc(4))).rejects.toMatchObject({
    code: 'invalidRequest',
    message: expect.stringMatching(/empty/),
  });
  const long = prefixLength(Buffer.alloc(LIMITS.batchedBlobBytes + 1));
  await expect(put(long)).rejects.toMatchObject({ code: 'invalidRequest', message: expect.stringMatching(/allowed/) });
});

test('more blobs than a request may have are refused', async () => {
  const many = Array.from({ length: LIMITS.blobNames + 1 }, () => Buffer.of(1));
  const named = putAll(chunksOf(Buffer.concat(many.map(prefixLength)), 1 << 20), async () => {});
  await expect(named).rejects.toMatchObject({ code: 'tooLarge', details: { limit: { name: 'blobNames' } } });
});

test.each(['end', 'fail'])('only a few MiB are read before puts %s', async (how) => {
  const many = Array.from({ length: 100 }, (_, at) => sample(at, LIMITS.batchedBlobBytes));
  let read = 0;
  async function* counted() {
    for await (const chunk of chunksOf(Buffer.concat(many.map(prefixLength)), 1 << 18)) {
      read += chunk.length;
      yield chunk;
    }
  }
  const { promise: later, resolve, reject } = Promise.withResolvers<void>();
  const named = putAll(counted(), () => later);
  await new Promise((done) => setTimeout(done, 20));
  expect(read).toBeLessThan(6 << 20);
  if (how === 'end') resolve();
  else reject(new Error('full'));
  if (how === 'end') expect(await named).toHaveLength(many.length);
  else await expect(named).rejects.toThrow('full');
});

test('the error of a put is returned', async () => {
  const failing = putAll(chunksOf(Buffer.concat(blobs.map(prefixLength))), async () => {
    throw new Error('full');
  });
  await expect(failing).rejects.toThrow('full');
});
