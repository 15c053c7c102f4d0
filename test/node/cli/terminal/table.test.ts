import { describe, expect, it } from 'vitest';
import { plain } from '../../../../node/cli/terminal/plain-text.ts';
import { fields, table } from '../../../../node/cli/terminal/table.ts';
import { cut, padEnd, widthOf } from '../../../../node/cli/terminal/text-width.ts';

describe('text on a terminal', () => {
  it.each([
    ['abc', 3],
    ['日本', 4],
    ['e\u0301', 1],
    ['👩‍🚀', 2],
    ['█░…', 3],
    ['', 0],
  ])('%j is %i columns wide', (text, columns) => {
    expect(widthOf(text)).toBe(columns);
    expect(widthOf(padEnd(text, 10))).toBe(10);
  });

  it.each([
    ['abcdef', 4, 'abc…'],
    ['abcd', 4, 'abcd'],
    ['日本語', 4, '日…'],
    ['a👩‍🚀b', 3, 'a…'],
    ['abc', 1, '…'],
    ['abc', 0, ''],
  ])('%j cut to %i columns is %j', (text, columns, wanted) => {
    expect(cut(text, columns)).toBe(wanted);
  });

  it.each([
    ['a\u001b[2Jb', 'ab'],
    ['a\u001b]0;title\u0007b', 'ab'],
    ['a\r\n\tb', 'a b'],
    ['a\u009b31mb', 'ab'],
    ['a\u0000\u007f\u0085b', 'a b'],
    ['invoice\u202egpj.exe', 'invoicegpj.exe'],
    ['ad\u200bmin\u2066\ufeff', 'admin'],
    ['日本語 é 👩', '日本語 é 👩'],
  ])('untrusted %j is shown as %j', (text, shown) => {
    expect(plain(text)).toBe(shown);
  });
});

describe('a table', () => {
  const rows = [
    ['1', '日本', 'short'],
    ['22', 'ascii', `${'x'.repeat(50)}\u001b[31m`],
  ];

  it('is aligned, whatever script the names are written in', () => {
    const lines = table(['ID', 'NAME', 'WHAT'], rows).split('\n');
    expect(lines).toEqual(['ID  NAME   WHAT', '1   日本   short', `22  ascii  ${'x'.repeat(50)}`]);
  });

  it('is cut in its last column to fit a terminal, and never to nothing', () => {
    expect(table(['ID', 'NAME', 'WHAT'], rows, 20).split('\n')[2]).toBe(`22  ascii  ${'x'.repeat(8)}…`);
    expect(table(['ID', 'NAME', 'WHAT'], rows, 5).split('\n')[2]).toBe(`22  ascii  ${'x'.repeat(7)}…`);
  });

  it('may have more rows than a function may have arguments', () => {
    const many = Array.from({ length: 150_000 }, () => ['1', 'long']);
    expect(table(['ID', 'WHAT'], many).split('\n', 2)).toEqual(['ID  WHAT', '1   long']);
  });

  const jobs = [['0123456789', 'failed', '', 'default', 'make a lot of things']];
  const heading = ['ID', 'STATE', 'EXIT', 'QUEUE', 'WHAT'];

  it('leaves out columns without values, then optional ones, to fit a terminal, and says which', () => {
    expect(table(heading, jobs, 80, ['QUEUE'])).toContain('EXIT');
    expect(table(heading, jobs, 45, ['QUEUE']).split('\n')).toEqual([
      'ID          STATE   QUEUE    WHAT',
      '0123456789  failed  default  make a lot of t…',
    ]);
    expect(table(heading, jobs, 36, ['QUEUE']).split('\n')).toEqual([
      'ID          STATE   WHAT',
      '0123456789  failed  make a lot of t…',
      '(no room for QUEUE; add | cat to see all)',
    ]);
  });

  it('cuts other columns when the last one is not enough, but never the first', () => {
    const rows = [['0123456789', 'a'.repeat(30), 'b'.repeat(30)]];
    expect(table(['ID', 'ONE', 'TWO'], rows, 40).split('\n')[1]).toBe(
      `0123456789  ${'a'.repeat(17)}…  ${'b'.repeat(7)}…`,
    );
  });

  it('of names and values removes line breaks from values', () => {
    expect(
      fields([
        ['a', 'x\ny'],
        ['long', 'z'],
        ['none', null],
      ]),
    ).toBe('a     x y\nlong  z');
  });
});
