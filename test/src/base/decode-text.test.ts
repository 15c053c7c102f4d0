import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeText, toUtf8 } from '../../../src/base/decode-text.ts';

const TEXT = '{"name":"Zürich 💡"}\r\n';
const LITTLE = Buffer.from(TEXT, 'utf16le');
const BIG = Buffer.from(LITTLE).swap16();
const SAVED: readonly (readonly [string, Buffer])[] = [
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a mark', Buffer.from(`\uFEFF${TEXT}`)],
  ['UTF-16 of Windows', Buffer.from(`\uFEFF${TEXT}`, 'utf16le')],
  ['UTF-16 in big endian', Buffer.concat([Buffer.of(0xfe, 0xff), BIG])],
];

async function inPieces(bytes: Uint8Array, size: number): Promise<string> {
  async function* pieces(): AsyncGenerator<Uint8Array, void> {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
  }
  const found: Uint8Array[] = [];
  for await (const piece of toUtf8(pieces(), 'it')) found.push(piece);
  return Buffer.concat(found).toString('utf8');
}

describe('a text saved as', () => {
  it.each(SAVED)('%s is read, whole and in pieces of any size', async (_how, bytes) => {
    expect(decodeText(bytes, 'it')).toBe(TEXT);
    for (const size of [1, 2, 3, 5, 100]) expect(await inPieces(bytes, size)).toBe(TEXT);
  });

  it.each([
    [
      'Windows-1252',
      Buffer.from('a\nZ\xfcrich', 'latin1'),
      /^it is not UTF-8: the byte 0xFC in line 2, column 2 .*save it as UTF-8/,
    ],
    ['UTF-8 that is cut', Buffer.from('Zü').subarray(0, 2), /byte 0xC3 in line 1, column 2/],
    ['UTF-16 without a mark', LITTLE, /UTF-16 without a byte-order mark/],
    ['UTF-16 in big endian without a mark', BIG, /UTF-16 without a byte-order mark/],
    ['UTF-16 that is cut', Buffer.from('\uFEFFab', 'utf16le').subarray(0, 5), /not valid UTF-16/],
    ['UTF-32', Buffer.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0), /UTF-32/],
  ])('%s is refused with the cause', (_how, bytes, message) => {
    expect(() => decodeText(bytes, 'it')).toThrow(
      expect.objectContaining({ code: 'invalidRequest', message: expect.stringMatching(message) as string }),
    );
  });
});

it('invalid UTF-8 is reported with its position', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), fc.string({ unit: 'grapheme' }), (before, after) => {
      const lines = before.split('\n');
      const column = Buffer.byteLength(lines.at(-1) ?? '') + 1;
      const bytes = Buffer.concat([Buffer.from(`x ${before}`), Buffer.of(0xff), Buffer.from(after)]);
      const place = `line ${lines.length}, column ${column + (lines.length === 1 ? 2 : 0)} `;
      expect(() => decodeText(bytes, 'it')).toThrow(place);
    }),
  );
});
