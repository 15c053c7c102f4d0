import { describe, expect, it } from 'vitest';
import { plain } from '../../../../node/cli/terminal/plain-text.ts';
import { formatFields, table } from '../../../../node/cli/terminal/table.ts';
import { truncateToWidth, padEnd, widthOf } from '../../../../node/cli/terminal/text-width.ts';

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
    expect(truncateToWidth(text, columns)).toBe(wanted);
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
    expect(table(['ID', 'NAME', 'WHAT'], rows, 12)).toContain(`${'x'.repeat(7)}…`);
  });

  it('may have more rows than a function may have arguments', () => {
    const many = Array.from({ length: 150_000 }, () => ['1', 'long']);
    expect(table(['ID', 'WHAT'], many).split('\n', 2)).toEqual(['ID  WHAT', '1   long']);
  });

  const jobs = [['0123456789', 'failed', '', 'default', 'make a lot of things']];
  const heading = ['ID', 'STATE', 'EXIT', 'QUEUE', 'WHAT'];

  it('leaves out columns without values, then optional ones, to fit a terminal, and says which', () => {
    expect(table(heading, jobs, 80, ['QUEUE'])).toContain('EXIT');
    expect(table(heading, jobs, 49, ['QUEUE']).split('\n')).toEqual([
      'ID          STATE   QUEUE    WHAT',
      '0123456789  failed  default  make a lot of things',
    ]);
    expect(table(heading, jobs, 36, ['QUEUE']).split('\n')).toEqual([
      'ID          STATE   WHAT',
      '0123456789  failed  make a lot of t…',
      '(no room for QUEUE; add | cat to see',
      'all)',
    ]);
  });

  it('continues a row on the next line instead of cutting a name', () => {
    expect(
      table(
        ['KEY', 'SIZE'],
        [
          ['k'.repeat(28), '1KiB'],
          ['short', '2B'],
        ],
        30,
      ).split('\n'),
    ).toEqual([
      'KEY                       SIZE',
      'kkkkkkkkkkkkkkkkkkkkkkkkkkkk',
      '                          1KiB',
      'short                     2B',
    ]);
  });

  it('puts a reason below its row if little room is left beside it', () => {
    const name = 'n'.repeat(85);
    const reason = 'the rule at .gitlab-ci.yml:5 matches';
    expect(table(['JOB', 'REASON'], [[name, reason]], 100)).toBe(`JOB\n  REASON\n${name}\n  ${reason}`);
  });

  it('fits 100 columns with each name and each word of a reason whole', () => {
    const lengths = [1, 20, 45, 98];
    for (const [a, b, c] of lengths.flatMap((a) => lengths.flatMap((b) => lengths.map((c) => [a, b, c] as const)))) {
      const row = ['a'.repeat(a), `${'word '.repeat(20)}${'b'.repeat(b)}`, 'c'.repeat(c)];
      const text = table(['NAME', 'REASON', 'TEST'], [row], 100);
      expect(Math.max(...text.split('\n').map(widthOf))).toBeLessThanOrEqual(100);
      expect(text.split(/\s+/).slice(3).toSorted()).toEqual(row.join(' ').split(' ').toSorted());
    }
  });

  const id = '01900000-0000-7000-8000-0123456789ab';
  it.each([
    ['ID', id, /^456789ab$/],
    ['ID', '20260101T102030Z-backup', /^20260101T102030Z-backup$/],
    ['JOB', `deploy ${id}`, /^deploy .{36}$/],
    ['STATE', 'timedOut', /^timed out$/],
    ['STATE', '2KiB', /^2KiB$/],
    ['JOBS', '20000 timedOut', /^20,000 timed out$/],
    ['STARTED', '2020-01-01T10:20:30.000Z', /^\d+d ago$/],
    ['NAME', 'myName', /^myName$/],
  ])('shows %s %s unchanged in a pipe, and as %s on a terminal', (name, cell, readable) => {
    expect(table([name], [[cell]])).toBe(`${name}\n${cell}`);
    for (const columns of [0, 100]) expect(table([name], [[cell]], columns).split('\n')[1]).toMatch(readable);
  });

  it('of names and values removes line breaks from values', () => {
    expect(
      formatFields([
        ['a', 'x\ny'],
        ['long', 'z'],
        ['none', null],
      ]),
    ).toBe('a     x y\nlong  z');
  });
});

it.each([
  [['MACHINE', 'ID'], '019b2222-0000-7000-8000-000000000001'],
  [['STAGE', 'JOB'], '019b2222-0000-7000-8000-000000000001'],
  [['STATE', 'BUILD'], 'gitlab-0123456789abcdef0123'],
])('keeps whole what cannot be typed short under %j', (heading, cell) => {
  expect(table(heading, [['a', cell]], 100)).toContain(cell);
});
