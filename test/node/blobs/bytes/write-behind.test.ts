import { randomBytes } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { WriteBehind } from '../../../../node/blobs/bytes/write-behind.ts';

/** Each write takes a turn of the event loop and reads its bytes at the end. */
function setUp(failing = 0) {
  const written: Buffer[] = [];
  let calls = 0;
  const writes = new WriteBehind(async (bytes) => {
    const call = ++calls;
    await nextTurn();
    if (call === failing) throw new Error('the disk has failed');
    written.push(Buffer.from(bytes));
  }, 1000);
  return { writes, written };
}

test.each([1, 7, 999, 1000, 1001, 5000])('writes chunks of %i bytes in order from a reused buffer', async (size) => {
  const { writes, written } = setUp();
  const all = randomBytes(12_345);
  const reused = Buffer.alloc(size);
  for (let at = 0; at < all.length; at += size) await writes.add(reused.subarray(0, all.copy(reused, 0, at)));
  await writes.flush();
  expect(Buffer.concat(written).equals(all)).toBe(true);
  expect(Math.max(...written.map(({ length }) => length))).toBeLessThanOrEqual(1000);
});

test.each([1, 2, 3])('reports the failure of write %i, and writes nothing after it', async (failing) => {
  const { writes, written } = setUp(failing);
  await expect(writes.add(new Uint8Array(3000)).then(() => writes.flush())).rejects.toThrow('the disk has failed');
  await expect(writes.add(new Uint8Array(1))).rejects.toThrow('the disk has failed');
  await writes.stop();
  expect(written).toHaveLength(failing - 1);
});

test('stops after the write that is in progress', async () => {
  const { writes, written } = setUp();
  await writes.add(new Uint8Array(2000));
  await writes.stop();
  expect(written).toHaveLength(1);
  await nextTurn();
  expect(written).toHaveLength(1);
});

describe('costs', () => {
  test('chunks that arrive during a write share the next one, and at most two writes wait in memory', async () => {
    const { writes, written } = setUp();
    await writes.add(new Uint8Array(1000));
    for (let count = 0; count < 1000; count++) await writes.add(new Uint8Array(10));
    expect(written).toHaveLength(9);
    await writes.flush();
    expect(written).toHaveLength(11);
  });
});
