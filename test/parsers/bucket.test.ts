import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  additionOf,
  decodeIndex,
  decodeUnverified,
  encodeChanges,
  encodeIndex,
} from '../../node/blobs/bucket/catalog-format.ts';
import { markName, parseMarks } from '../../node/blobs/bucket/journal-marks.ts';

const hex = (length: number) => fc.stringMatching(new RegExp(`^[0-9a-f]{${length}}$`));
const additions = fc.array(
  fc
    .record({
      name: fc.record({ function: fc.constant('sha256' as const), hash: hex(64) }),
      size: fc.nat(),
      lastUse: fc.nat(),
      account: fc.option(fc.string()),
      object: hex(32),
      offset: fc.nat(),
      checksums: fc.constant(null),
    })
    .map(additionOf),
  { minLength: 1 },
);

function withFlippedBit(bytes: Uint8Array, bit: number): Uint8Array {
  const at = (bit >> 3) % bytes.length;
  return Uint8Array.from(bytes).with(at, (bytes[at] ?? 0) ^ (1 << (bit & 7)));
}

test('an index is read back, and any change of it is noticed', async () => {
  await fc.assert(
    fc.property(additions, fc.nat(), (blobs, bit) => {
      const bytes = encodeIndex(blobs);
      expect(decodeIndex(withFlippedBit(bytes, bit))).toBeNull();
      expect(decodeIndex(bytes)).toEqual(blobs);
    }),
  );
});

test('a damaged segment gives only well-formed changes, and does not affect the next one', async () => {
  await fc.assert(
    fc.property(additions, fc.nat(), (changes, bit) => {
      const bytes = encodeChanges(changes);
      for (const damaged of [withFlippedBit(bytes, bit), bytes.subarray(0, bit % bytes.length)]) {
        for (const { name } of decodeUnverified(damaged) ?? []) expect(name.hash).toMatch(/^[0-9a-f]{64}$/);
      }
      expect(decodeUnverified(bytes)).toEqual(changes);
    }),
  );
});

test('a mark is read back, and other names are left out', async () => {
  await fc.assert(
    fc.property(fc.record({ position: fc.nat(), segment: hex(32) }), fc.string(), (mark, other) => {
      expect(parseMarks([other, `gone-${markName(mark)}`, markName(mark)])).toEqual([mark]);
    }),
  );
});
