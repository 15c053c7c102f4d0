import { describe, expect, it } from 'vitest';
import { formsOf } from '../../../../node/platform/masking/secret-forms.ts';
import { MASKED_BYTES_MIN } from '../../../../src/access/secret.ts';

describe('the masked forms of a secret', () => {
  it('are short enough to hold back, and long enough not to match unrelated text', () => {
    const lengths = new Set<number>();
    for (let length = MASKED_BYTES_MIN; length < 9000; length += length < 300 ? 1 : 61) {
      const { plain, base64 } = formsOf('k'.repeat(length));
      for (const text of [...plain, ...base64]) lengths.add(text.length);
    }
    expect(Math.min(...lengths)).toBeGreaterThanOrEqual(MASKED_BYTES_MIN);
    expect(Math.max(...lengths)).toBeLessThanOrEqual(64);
  });
});
