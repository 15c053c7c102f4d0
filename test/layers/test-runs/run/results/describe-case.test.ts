import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { plain } from '../../../../../node/cli/terminal/plain-text.ts';
import {
  clipOutput,
  ownAttempts,
  failureReason,
  quotedSelector,
  withRelativePaths,
} from '../../../../../layers/test-runs/run/results/describe-case.ts';
import { caseOf, failure, PASS } from './report-builders.ts';

it('quotes a selector so that a shell restores it, in printable characters', () => {
  const selector = ['a.py::t[ü  x]', '-t', `it's "$HOME" * \\ !`, '', "line\n'a\\b\x1b[31m\u202e1"];
  const quoted = quotedSelector({ ...caseOf('t', 'failed'), selector }) ?? '';
  const printed = execFileSync('bash', ['-c', `printf '%s\\0' ${plain(quoted)}`], { encoding: 'utf8' });
  expect(printed.split('\0').slice(0, -1)).toEqual(selector);
});

it('selects by the id of the test if there is no selector', () => {
  const one = caseOf('a b', 'failed');
  expect(quotedSelector(one)).toBe("'cart.py::a b'");
  expect(quotedSelector({ ...one, test: null })).toBeNull();
});

it.each([
  [failure('\n\x1b[31mwrong\x1b[0m sum\nmore'), 'wrong sum'],
  [failure('', '\nprinted\nmore'), 'printed'],
  [failure('x'.repeat(300)), `${'x'.repeat(200)}…`],
])('gives one short line as the reason', (attempt, reason) => {
  expect(failureReason(caseOf('t', 'flaky', PASS, attempt))).toBe(reason);
});

it.each([
  ['passed', 'ppp', 'p'],
  ['flaky', 'fppp', 'fp'],
  ['flaky', 'ppf', 'ppf'],
  ['failed', 'fppp', 'fppp'],
] as const)('counts of a %s case with the attempts %s only %s', (verdict, all, own) => {
  const one = caseOf('t', verdict, ...Array.from(all, (letter) => (letter === 'p' ? PASS : failure('no'))));
  expect(
    ownAttempts(one)
      .map(({ status }) => status[0])
      .join(''),
  ).toBe(own);
});

it('keeps the beginning and the end, also of a text that comes in pieces', () => {
  const pieces = ['first', 'x'.repeat(100), 'y'.repeat(100), 'la', 'st'];
  const expected = 'firstx\n[… output left out …]\nyylast';
  expect(clipOutput(pieces.join(''), 35)).toBe(expected);
  expect(pieces.reduce((text, piece) => clipOutput(text + piece, 35))).toBe(expected);
});

it('does not cut a character in half', () => {
  expect(clipOutput('🙂'.repeat(100), 33).isWellFormed()).toBe(true);
});

it('shortens the paths of stack frames, but not those that a test compares', () => {
  const kept = 'expected "/w+1/a.txt"\nat /x/w+1/a.js:1';
  expect(withRelativePaths(`at f (file:///w+1/a.js:2:3)\nFile "/w+1/t/a.py", line 3\n${kept}`, '/w+1')).toBe(
    `at f (a.js:2:3)\nFile "t/a.py", line 3\n${kept}`,
  );
});
