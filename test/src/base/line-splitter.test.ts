import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type LineOptions, LineSplitter, splitLines } from '../../../src/base/line-splitter.ts';
import { cutBytes } from '../../support/cut-bytes.ts';

const ENDINGS = { lf: /\n/, crlf: /\r?\n/, any: /\r\n|\r|\n/ } as const;

const offsets = fc.array(fc.nat(), { maxLength: 30 });
/** Line endings, characters of one to four bytes, and invalid or truncated sequences. */
const input = fc
  .array(
    fc.constantFrom(
      ...['\n', '\r', '\r\n', 'a', 'é', '日', '😀', '\u2028', '\uFEFF'].map((text) => Buffer.from(text)),
      Buffer.of(0xff),
      Buffer.of(0xe6, 0x97),
    ),
    { maxLength: 40, size: 'max' },
  )
  .map((parts) => Buffer.concat(parts));

function push(splitter: LineSplitter, text: string): readonly string[] {
  return [...splitter.push(Buffer.from(text))];
}

test.each(['lf', 'crlf', 'any'] as const)('yields the same lines wherever the bytes are cut: %s', async (endings) => {
  await fc.assert(
    fc.property(input, offsets, async (bytes, cuts) => {
      const expected = new TextDecoder().decode(bytes).split(ENDINGS[endings]);
      if (expected.at(-1) === '') expected.pop();
      expect(await Array.fromAsync(splitLines(cutBytes(bytes, cuts), { endings, maxLength: 1000 }))).toEqual(expected);
    }),
  );
});

test('splits long lines without losing text, and exceeds the limit by at most one chunk', async () => {
  const chunks = fc.array(fc.string({ unit: fc.constantFrom('a', 'b', 'é', '\n'), maxLength: 4 }), { size: 'medium' });
  await fc.assert(
    fc.property(chunks, fc.nat(5), (texts, maxLength) => {
      const splitter = new LineSplitter({ endings: 'lf', maxLength });
      const lines = [...texts.flatMap((text) => push(splitter, text)), ...splitter.end()];
      expect(lines.join('')).toBe(texts.join('').replaceAll('\n', ''));
      for (const line of lines) expect(line.length).toBeLessThanOrEqual(maxLength + 4);
    }),
  );
});

test('continues a long line with the text that onOverflow returns', () => {
  const splitter = new LineSplitter({ endings: 'lf', maxLength: 4, onOverflow: (text) => text.slice(0, 2) });
  expect(push(splitter, 'abcd')).toEqual([]);
  expect(push(splitter, 'e')).toEqual([]);
  expect(push(splitter, 'f\n')).toEqual(['abf']);
});

test('yields the lines before a long one, and then throws the error of onOverflow', async () => {
  const options: LineOptions = {
    endings: 'lf',
    maxLength: 4,
    onOverflow: () => {
      throw new Error('too long');
    },
  };
  const lines = splitLines(cutBytes(Buffer.from('a\nbcdef'), []), options);
  expect(await lines.next()).toEqual({ done: false, value: 'a' });
  await expect(lines.next()).rejects.toThrow('too long');
});

// With quadratic time this would scan 500 GB.
test.each(['lf', 'crlf', 'any'] as const)('reads a long line from small chunks in linear time: %s', (endings) => {
  const splitter = new LineSplitter({ endings, maxLength: Infinity });
  const chunk = Buffer.alloc(100, 'x');
  const lines = Array.from({ length: 100_000 }).flatMap(() => [...splitter.push(chunk)]);
  expect([...lines, ...splitter.end()].map((line) => line.length)).toEqual([10_000_000]);
});
