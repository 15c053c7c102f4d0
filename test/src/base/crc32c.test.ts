import { expect, test } from 'vitest';
import { crc32c } from '../../../src/base/crc32c.ts';

test.each([
  [new Uint8Array(0), 0],
  [new Uint8Array(32), 0x8a9136aa],
  [new Uint8Array(32).fill(0xff), 0x62a8ab43],
  [Uint8Array.from({ length: 32 }, (_, at) => at), 0x46dd794e],
  [new TextEncoder().encode('-123456789').subarray(1), 0xe3069283],
])('computes the published check value %#', (bytes, expected) => {
  expect(crc32c(bytes)).toBe(expected);
});
