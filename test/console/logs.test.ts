import { stripVTControlCharacters } from 'node:util';
import { describe, expect, it } from 'vitest';
import { spansOf } from '../../console/logs/ansi.ts';
import { Folds } from '../../console/logs/folds.ts';
import { LineCache } from '../../console/logs/line-cache.ts';
import { splitAtLinks } from '../../console/logs/links.ts';

describe('colour codes', () => {
  it.for([
    ['1;31', 'ansi-bold ansi-red'],
    ['92', 'ansi-green'],
    ['31;39', ''],
    ['38;5;33;1', 'ansi-blue ansi-bold'],
    ['38:2::250:10:10', 'ansi-red'],
    ['38;2;0;0;0', ''],
    ['48;5;1', 'ansi-filled'],
  ] as const)('%s becomes "%s"', ([codes, classes]) => {
    expect(spansOf(`\x1b[${codes}mtext`)).toEqual([{ text: 'text', classes }]);
  });

  it('keeps all text of a line with very many colours, in few spans', () => {
    const spans = spansOf('\x1b[31ma\x1b[mb'.repeat(500));
    expect(spans.map(({ text }) => text).join('')).toBe('ab'.repeat(500));
    expect(spans.length).toBeLessThan(100);
  });
});

it.for([
  ['see https://a.example/x?y=1#z.', ['https://a.example/x?y=1#z']],
  ['(http://a.example/b_(c)), "http://[::1]:80/é"', ['http://a.example/b_(c)', 'http://[::1]:80/é']],
  ['at \x1b[36mhttp://localhost:\x1b[1m5173\x1b[22m/\x1b[39m now', ['http://localhost:5173/']],
  ['javascript:alert(1) file:///a http://... https://a.example@b.example', []],
] as const)('links the URLs in %j', ([line, urls]) => {
  const parts = splitAtLinks(spansOf(line));
  const texts = parts.map(({ spans }) => spans.map(({ text }) => text).join(''));
  expect(parts.flatMap(({ href }) => href ?? [])).toEqual(urls);
  expect(texts.filter((text, i) => text === parts[i]?.href)).toEqual(urls);
  expect(texts.join('')).toBe(stripVTControlCharacters(line));
});

it.for(['https://b.example/12', 'https://b.example.'])('does not link %s at the end of a line that was cut', (end) => {
  const parts = splitAtLinks(spansOf(`https://a.example ${end}`), { isCut: true });
  expect(parts.flatMap(({ href }) => href ?? [])).toEqual(['https://a.example']);
});

it('leaves out the lines of folded sections, also of nested and open ones', () => {
  const folds = new Folds(12, [
    { firstLine: 2, lastLine: 6 },
    { firstLine: 3, lastLine: 4 },
    { firstLine: 7, lastLine: 7 },
    { firstLine: 9, lastLine: null },
  ]);
  expect(Array.from({ length: folds.rowCount }, (_, row) => folds.lineAt(row))).toEqual([1, 2, 7, 8, 9]);
  expect([1, 2, 5, 7, 8, 12].map((line) => folds.rowOf(line))).toEqual([0, 1, 1, 2, 3, 4]);
});

it('keeps only the lines that were shown last', async () => {
  const state = { attempt: 1, lineCount: 1_000_000, isComplete: true, numbering: 'final', bytes: 1 };
  let arrived = Promise.withResolvers<void>();
  const cache = new LineCache({
    read: async ({ from }) => ({ ...state, items: [{ line: from, stream: 'stdout', at: '', text: '' }] }),
    onChange: () => arrived.resolve(),
  });
  const lines = Array.from({ length: 100 }, (_, i) => 1 + i * 1000);
  for (const line of lines) {
    arrived = Promise.withResolvers();
    cache.want([line], state);
    await arrived.promise;
  }
  expect(lines.filter((line) => cache.get(line) !== undefined)).toEqual(lines.slice(-40));
});
