import { expect, it } from 'vitest';
import { shortText } from '../../../src/base/fields.ts';
import { shorten } from '../../../src/base/text.ts';

it.each([
  ['a short text', 'é😀', 'é😀'],
  ['a long text', 'a'.repeat(300), 'a'.repeat(256)],
  ['a character at the limit', `${'a'.repeat(255)}😀`, `${'a'.repeat(255)}\uFFFD`],
  ['NUL', 'a\0b', 'a\uFFFDb'],
])('makes a valid name from %s', (_what, text, expected) => {
  expect(shortText.parse(shorten(text))).toBe(expected);
});
