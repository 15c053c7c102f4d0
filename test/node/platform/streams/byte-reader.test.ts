import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ByteReader, readAtMost } from '../../../../node/platform/streams/byte-reader.ts';
import { cutBytes } from '../../../support/cut-bytes.ts';

const content = fc.uint8Array({ maxLength: 200, size: 'max' }).map((bytes) => Buffer.from(bytes));
const offsets = fc.array(fc.nat(), { maxLength: 20 });

test('read returns all bytes in portions of at most the requested size', async () => {
  await fc.assert(
    fc.property(content, offsets, fc.integer({ min: 1, max: 50 }), async (bytes, cuts, maxBytes) => {
      const reader = new ByteReader(cutBytes(bytes, cuts));
      const parts: Buffer[] = [];
      for (let part = await reader.read(maxBytes); part !== null; part = await reader.read(maxBytes)) parts.push(part);
      expect(parts.filter(({ length }) => length === 0 || length > maxBytes)).toEqual([]);
      expect(Buffer.concat(parts)).toEqual(bytes);
    }),
  );
});

test('readExactly and rest return the same bytes wherever the stream is cut', async () => {
  await fc.assert(
    fc.property(content, offsets, fc.array(fc.nat(40)), async (bytes, cuts, counts) => {
      const reader = new ByteReader(cutBytes(bytes, cuts));
      let at = 0;
      for (const count of counts) {
        const part = await reader.readExactly(count);
        expect(part).toEqual(at + count > bytes.length ? null : bytes.subarray(at, at + count));
        at = Math.min(bytes.length, at + count);
      }
      expect(Buffer.concat(await Array.fromAsync(reader.rest()))).toEqual(bytes.subarray(at));
    }),
  );
});

test('reads no further than needed, and closes the stream when the rest is abandoned', async () => {
  const events: string[] = [];
  async function* source(): AsyncGenerator<Uint8Array, void> {
    try {
      for (;;) {
        events.push('chunk');
        yield Uint8Array.of(1, 2);
      }
    } finally {
      events.push('closed');
    }
  }
  const reader = new ByteReader(source());
  await reader.readExactly(3);
  for await (const _ of reader.rest()) break;
  expect(events).toEqual(['chunk', 'chunk', 'closed']);
});

const tooLarge = () => new Error('too large');

test('readAtMost returns a stream that reaches the limit', async () => {
  expect(await readAtMost([Buffer.from('ab'), Buffer.from('c')], 3, tooLarge)).toEqual(Buffer.from('abc'));
});

test('readAtMost closes a stream at the first byte beyond the limit', async () => {
  let sent = 0;
  const source = (async function* () {
    while ((sent += 1) < 10) yield Buffer.from('a');
  })();
  await expect(readAtMost(source, 3, tooLarge)).rejects.toThrow('too large');
  expect((await source.next()).done).toBe(true);
  expect(sent).toBe(4);
});
