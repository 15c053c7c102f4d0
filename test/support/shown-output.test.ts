import { expect, it } from 'vitest';
import { firstMissingLine } from './shown-output.ts';

it.each([
  ['ids', 'job 01a2d0cb-f88b-707c-8434-1ed97568fb1e', 'job 01a2d0cc-001b-7460-a566-5b0c64e495b3'],
  ['times', 'ended 2027-01-01T10:29:18.132Z', 'ended 2028-02-03T00:00:00.000Z'],
  ['durations and the widths of columns', 'test  7.8s  ok', 'test  1m 12s     ok'],
  ['ports', 'http://127.0.0.1:8750/ui/', 'http://127.0.0.1:34405/ui/'],
  ['the numbers of workers and machines', 'with 4 workers on 2 machines', 'with 1 worker on 1 machine'],
  ['whether several workers fit', '2 items to run, with up to 2 workers', '2 items to run'],
  ['the machine of a failure', 'FAIL a.sh on Yk3qLLwu', 'FAIL a.sh on small-u2yv4cfzb7'],
  ['what the page leaves out', 'a … c\n…\nd', 'a b b c\nd'],
  ['further lines', 'a\nb', 'a\nquorate: a notice\nb'],
])('ignores %s', (_, shown, real) => {
  expect(firstMissingLine(shown, real)).toBeNull();
});

it.each([
  ['another count', '2 passed', '3 passed'],
  ['a longer line', 'passed', 'passed with warnings'],
  ['another order', 'a\nb', 'b\na'],
  ['a line that is printed only once', 'a\na', 'a'],
  ['no output', 'a', ''],
])('notices %s', (_, shown, real) => {
  expect(firstMissingLine(shown, real)).not.toBeNull();
});
