import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { compactValue } from '../../../src/base/compact-value.ts';
import { encodeRecord } from '../../../src/state/codec.ts';

it('returns a value that is stored as the same bytes', async () => {
  const value = fc.anything({ stringUnit: 'binary' });
  const encode = (field: unknown) => encodeRecord('secret', { field } as never);
  await fc.assert(
    fc.property(value, value, (one, earlier) => {
      expect(encode(compactValue(one, earlier))).toEqual(encode(one));
    }),
  );
  for (const text of ['__proto__', '007', '7', '']) expect(compactValue(text)).toBe(text);
});

it('reuses the parts that have not changed', () => {
  const earlier = compactValue({ labels: { a: 'b' }, count: 1 });
  expect(compactValue({ ...earlier, count: 2 }, earlier).labels).toBe(earlier.labels);
});
