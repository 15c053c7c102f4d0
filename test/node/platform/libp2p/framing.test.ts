import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  BadFrame,
  FRAME_HEADER_BYTES,
  PeerFrameDecoder,
  prefixLength,
} from '../../../../node/platform/libp2p/framing.ts';

const MAX = 40_000;

function decode(chunks: readonly Uint8Array[], maxFrameBytes = MAX): Uint8Array[] {
  const frames: Uint8Array[] = [];
  const decoder = new PeerFrameDecoder((frame) => frames.push(frame), { maxFrameBytes });
  for (const chunk of chunks) decoder.push(chunk);
  return frames;
}

function cut(whole: Uint8Array, sizes: readonly number[]): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  let at = 0;
  for (const size of sizes) {
    chunks.push(whole.subarray(at, at + size));
    at += size;
  }
  chunks.push(whole.subarray(at));
  return chunks;
}

const frame = fc.oneof(
  fc.uint8Array({ minLength: 1, maxLength: 40 }),
  fc.integer({ min: 16_000, max: 40_000 }).map((length) => new Uint8Array(length).fill(length % 251)),
);

describe('frames on a stream', () => {
  test('are decoded as they were encoded, however the stream is divided', async () => {
    await fc.assert(
      fc.property(fc.array(frame, { maxLength: 12 }), fc.array(fc.nat(3000), { maxLength: 80 }), (frames, sizes) => {
        const whole = Buffer.concat(frames.map(prefixLength));
        expect(decode(cut(whole, sizes)).map(hex)).toEqual(frames.map(hex));
      }),
      { numRuns: 60 },
    );
  });

  test('are decoded one byte at a time too', () => {
    const whole = Buffer.concat([Buffer.from('one'), Buffer.from('two')].map(prefixLength));
    expect(decode(cut(whole, Array(whole.length).fill(1))).map(String)).toEqual(['one', 'two']);
  });

  test('have buffers of their own, which keep neither neighbours nor the chunk in memory', () => {
    const chunk = Buffer.concat([Buffer.from('a'), Buffer.from('b')].map(prefixLength));
    for (const { buffer, byteLength } of decode([chunk])) expect(buffer.byteLength).toBe(byteLength);
  });

  test('are refused by their header when they are too large, before any byte is stored', () => {
    const decoder = new PeerFrameDecoder(() => {}, { maxFrameBytes: 100 });
    const header = Buffer.alloc(FRAME_HEADER_BYTES);
    header.writeUInt32BE(101);
    expect(() => decoder.push(header)).toThrow(BadFrame);
  });

  test('are accepted at exactly the maximum size', () => {
    const whole = prefixLength(new Uint8Array(100));
    expect(decode([whole], 100)).toHaveLength(1);
  });

  test('are refused when they are empty', () => {
    expect(() => decode([Buffer.alloc(FRAME_HEADER_BYTES)])).toThrow(BadFrame);
  });

  test('report the bytes of an incomplete frame', () => {
    const decoder = new PeerFrameDecoder(() => {}, { maxFrameBytes: 100 });
    const whole = prefixLength(new Uint8Array(10));
    decoder.push(whole.subarray(0, 7));
    expect(decoder.partialBytes).toBe(7);
    decoder.push(whole.subarray(7));
    expect(decoder.partialBytes).toBe(0);
  });
});

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
