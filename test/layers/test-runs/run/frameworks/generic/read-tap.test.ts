import { join } from 'node:path';
import { expect, test } from 'vitest';
import { linesIn } from '../../../../../../layers/test-runs/run/frameworks/common/step-files.ts';
import { readTap } from '../../../../../../layers/test-runs/run/frameworks/generic/read-tap.ts';
import { projectFolder } from '../../../../../support/workloads/project-folder.ts';

const nested = (...lines: readonly string[]) => lines.map((line) => `    ${line}`);
const yaml = (...lines: readonly string[]) => ['---', ...lines, '...'].map((line) => `  ${line}`);
const PLAN = 'the TAP output does not match its plan';

test.each<[string, string[], string[], string | null]>([
  [
    'subtests at any depth, without their groups',
    [
      '# Subtest: a',
      ...nested(...nested('ok 1 - x', 'not ok 2 - y', '1..2'), 'not ok 1 - b', '1..1'),
      'not ok 1 - a',
      '1..1',
    ],
    ['passed a > b > x', 'failed a > b > y: not ok'],
    null,
  ],
  [
    'documents without a version',
    ['ok 1 - a', '1..1', 'not ok 1 - b', '1..1', '1..1', 'ok 1 - c'],
    ['passed a', 'failed b: not ok', 'passed c'],
    null,
  ],
  ['buffered subtests', ['ok 1 - a {', ...nested('ok 1 - x', '1..1'), '}', '1..1'], ['passed a > x'], null],
  [
    'the parents that node:test counts, and not its suites',
    [
      ...nested('ok 1 - x', '1..1'),
      'ok 1 - a',
      ...yaml('duration_ms: 1'),
      'ok 2 - s',
      ...yaml('duration_ms: 1', 'type: suite'),
      '1..2',
    ],
    ['passed a > x', 'passed a'],
    null,
  ],
  [
    'a group that fails by itself',
    [...nested('ok 1 - x', '1..1'), 'not ok 1 - a', '1..1'],
    ['passed a > x', 'failed a: not ok'],
    null,
  ],
  [
    'a failure that its parent hides',
    [...nested('not ok 1 - x', '1..1'), 'ok 1 - a', '1..1'],
    ['failed a > x: not ok'],
    null,
  ],
  [
    'a failure below a TODO',
    [...nested('not ok 1 - x', '1..1'), 'not ok 1 - a # TODO', '1..1'],
    ['skipped a > x: not ok'],
    null,
  ],
  [
    'a wrong plan of subtests',
    [...nested('1..2', 'ok 1 - x'), 'ok 1 - a', '1..1'],
    ['passed a > x', `failed a: ${PLAN}`],
    null,
  ],
  [
    'subtests whose parent never ends',
    ['# Subtest: a', ...nested('not ok 1 - x')],
    ['failed a > x: not ok'],
    'the TAP output has errors',
  ],
  [
    'a subtest that bails out',
    ['1..1', '# Subtest: a', ...nested('ok 1 - x', 'Bail out! no disk')],
    ['passed a > x'],
    'it bailed out: no disk',
  ],
  [
    'reasons',
    [
      'not ok 1 - a',
      ...yaml('error: |-', '  differs:', '', '  1 !== 2', '  more'),
      'not ok 2 - b',
      ...yaml('expected: 1', 'actual: [2]'),
      '1..2',
    ],
    ['failed a: differs: 1 !== 2', 'failed b: expected 1, got [ 2 ]'],
    null,
  ],
  [
    'documents in a row',
    ['TAP version 13', 'ok 1 a', '1..1', 'TAP version 13', 'ok 1 b', '1..2'],
    ['passed a', 'passed b'],
    PLAN,
  ],
])('reads %s', async (_, lines, cases, problem) => {
  const { path } = await projectFolder({ tap: `${lines.join('\n')}\n` });
  const read = await readTap(linesIn(join(path, 'tap')));
  const summary = read?.cases.map(({ status, name, message }) => `${status} ${name}${message ? `: ${message}` : ''}`);
  expect({ cases: summary, problem: read?.problem }).toEqual({ cases, problem });
});
