import { expect, test } from 'vitest';
import { globMatcher, matchesGlobs, matchesRegexp } from '../../../../../layers/gitlab/pipelines/plan/path-patterns.ts';

test.each([
  ['*.c', 'src/a.c', false],
  ['**/*.c', 'a.c', true],
  ['src/**/*', 'src/.a/b/.c', true],
  ['src/**', 'src/a', true],
  ['src/**', 'src/a/b', false],
  ['{src/**,doc}', 'src/a/b', false],
  ['src/**.c', 'src/a/b.c', false],
  ['*.{c,h}', 'a.h', true],
  ['*.{c}', 'a.c', true],
  ['{1..3}', '2', false],
  ['[!a]?', 'bc', true],
  ['[a', '[a', false],
  ['./a', 'a', false],
  ['/a', 'a', false],
  ['src/', 'src/a', false],
  ['!a', 'b', false],
  ['(a)/+(b)', '(a)/+(b)', true],
  ['\\[id\\].{c,h}', '[id].c', true],
])('%s against %s is %s', (glob, path, expected) => {
  expect(globMatcher(glob)(path)).toBe(expected);
});

test('refuses braces with too many alternatives instead of ignoring the last ones', () => {
  expect(globMatcher('{a,b}'.repeat(9))('b'.repeat(9))).toBe(true);
  expect(() => globMatcher('{a,b}'.repeat(20))).toThrow('expand to more than 1000 patterns');
});

test('assumes a match after too many comparisons, except for exact paths and extensions', () => {
  const paths = Array<string>(25_001).fill('a');
  expect(matchesGlobs(paths, ['b*', 'c*'])).toBe(true);
  expect(matchesGlobs(paths, ['b*', 'c', '**/*.c'])).toBe(false);
});

test('a regexp can exclude a folder', () => {
  expect(matchesRegexp(['docs/a'], '\\A(?!docs/)')).toBe(false);
  expect(matchesRegexp(['docs/a', 'b'], '\\A(?!docs/)')).toBe(true);
  expect(() => matchesRegexp([], '(')).toThrow('regexp is invalid');
});

test('a regexp can have the classes of POSIX and Unicode', () => {
  expect(matchesRegexp(['src/main.go'], '\\Asrc/[[:alnum:]_]+\\.go\\z')).toBe(true);
  expect(matchesRegexp(['é'], '\\A\\p{L}\\Z')).toBe(true);
  expect(matchesRegexp(['über/1f'], '\\A(?!docs/)[[:alpha:]]+/\\h+\\z')).toBe(true);
  expect(() => matchesRegexp(['a'], '[[:graph:]]')).toThrow('regexp is invalid');
});
