import { stripVTControlCharacters } from 'node:util';

/**
 * Makes untrusted text safe to print on one line. It removes escape sequences, control characters and line breaks, and
 * characters that are invisible or change the writing direction (Unicode's Bidi_Control, zero width and tags).
 */
export function plain(text: string): string {
  return stripVTControlCharacters(text)
    .replaceAll(/[\p{Cc}\u2028\u2029]+/gu, ' ')
    .replaceAll(/[\u061c\u200b\u200e\u200f\u202a-\u202e\u2060-\u2069\ufeff\u{e0000}-\u{e007f}]/gu, '');
}
