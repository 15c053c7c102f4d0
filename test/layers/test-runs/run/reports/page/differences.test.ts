import { expect, it } from 'vitest';
import { withDifferences } from '../../../../../../layers/test-runs/run/reports/page/differences.ts';
import { element } from '../../../../../../layers/test-runs/run/results/markup.ts';

const htmlOf = (output: string): string => element('pre', {}, withDifferences(output)).source;

/** The first character of a line is its style: green, red, cause, frame or none. */
const SAMPLES = {
  pytest: [
    'c>       assert f() == "a"',
    ' E       AssertionError: assert 3 == 4',
    ' E        +  where 3 = f()',
    " E       assert [-1, 'tea'] == [-1, 'rum']",
    ' E',
    ' E         Full diff:',
    ' E           [',
    ' E               -1,',
    "gE         -     'rum',",
    ' E         ?      ^^^',
    "rE         +     'tea',",
    ' ',
    ' ---------- Captured stdout call ----------',
    ' - printed',
  ],
  unittest: [
    ' AssertionError: Lists differ: [1] != [2]',
    ' ',
    ' First differing element 0:',
    'r- [1]',
    ' ?  ^',
    ' ',
    'g+ [2]',
  ],
  'jest and vitest': [
    'g- Expected  - 1',
    'r+ Received  + 1',
    ' ',
    '   Array [',
    '     -1,',
    'g-   2,',
    'r+   3,',
    '   ]',
    'c>  8 |   expect(a).toEqual(b);',
    'f    at sum (/a.js:8:3)',
    ' Call log:',
    '   - waiting for it',
    ' - printed',
    'gExpected: 1',
    'rReceived: 2',
  ],
  'node:assert': [' + actual - expected', ' ', 'r+ 1', 'g- 2'],
  cmp: [
    '     a_test.go:3: mismatch (-want +got):',
    '           []int{',
    '           \t-1,',
    'g        -\u00a0\t2,',
    'r        +\u00a0\t3,',
    '           }',
    ' --- FAIL: TestCmp (0.00s)',
  ],
  'cmp with exchanged sides': [' diff (-got +want):', 'r- 1', 'g+ 2', ' --- FAIL: TestCmp (0.00s)'],
  testify: [
    ' \tError:  \tNot equal: ',
    'g\t        \texpected: 2',
    'r\t        \tactual  : 3',
    ' \t        \tDiff:',
    'g\t        \t--- Expected',
    'r\t        \t+++ Actual',
    ' \t        \t@@ -2,3 +2,3 @@',
    'g\t        \t- (int) 2',
    'r\t        \t+ (int) 3',
    ' \tTest:   \tTestSum',
  ],
  Rust: [' assertion `left == right` failed', 'r  left: 1', 'g right: 2'],
  'a unified diff': ['r--- a.txt', 'g+++ b.txt', ' @@ -1,2 +1,2 @@', '  - same', 'r-old', 'g+new', ' done', ' - item'],
  'output without differences': [' + make', ' - item', ' --- FAIL: TestSum', ' -1'],
};

it.each(Object.entries(SAMPLES))('colours %s', (_name, sample) => {
  const lines = sample.map((line) => line.slice(1));
  const styled = htmlOf(lines.join('\n')).split('\n');
  expect(styled.map((html, at) => `${/class="(.)/.exec(html)?.[1] ?? ' '}${lines[at]}`)).toEqual(sample);
});

it('marks the words that differ in a pair of lines, as text', () => {
  expect(htmlOf('Expected: "a <b> 🙂 c"\nReceived: "a <i> 🙃 c"').match(/<mark>.*<\/mark>/g)).toEqual([
    '<mark>b&gt; 🙂</mark>',
    '<mark>i&gt; 🙃</mark>',
  ]);
});

it('colours a limited number of lines, and keeps all text', () => {
  const output = `@@ -1 +1 @@\n${'-a\n+b\n'.repeat(2000)}`;
  expect(htmlOf(output).match(/<span/g)?.length).toBe(1000);
  expect(htmlOf(output).replaceAll(/<.*?>/g, '')).toEqual(output);
});
