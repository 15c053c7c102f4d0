import { expect, it } from 'vitest';
import { summaryOf } from '../../../../../node/cli/commands/tests/terminal-report.ts';
import { startHere } from '../../../../support/command-line/command-here.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';
import { caseOf, failure, PASS, runOf } from '../../../test-runs/results/report-builders.ts';

it('lists each failure with its reason and the arguments that select it', () => {
  const run = runOf([
    caseOf('adds', 'passed', PASS, PASS),
    caseOf('ships', 'flaky', failure('late\x07'), PASS, PASS),
    { ...caseOf('pays', 'failed', failure('wrong sum\nmore')), selector: ['a.test.ts', '-t', 'pays $1'] },
    { ...caseOf('coverage', 'failed', failure('below 90%')), test: null },
  ]);
  expect(
    summaryOf(run, 'page')
      .split('\n')
      .map((line) => line.trimEnd())
      .slice(1, -2),
  ).toEqual([
    'flaky tests:',
    '  cart#ships (1 of 2 runs failed)',
    '    late',
    '    select with: cart.py::ships',
    '',
    'failed tests:',
    '  cart#pays (1 of 1 run failed)',
    '    wrong sum',
    "    select with: a.test.ts -t 'pays $1'",
    '  cart#coverage',
    '    below 90%',
    '',
    'failed: 1 passed, 1 flaky, 2 failed',
  ]);
});

it('has the notices in its JSON, also if the run ends without a report', async () => {
  const { path } = await projectFolder({});
  const run = (...flags: readonly string[]) =>
    startHere(['test', '-C', path, '--local', '--no-history', '--json', ...flags, '--', 'sh', '-c', 'exit 0'], {
      PATH: process.env['PATH']!,
    }).ended;
  const notice = expect.stringContaining('runs as one test') as string;
  expect(JSON.parse((await run()).stdout)).toMatchObject({ notices: [notice], warnings: [{ detail: notice }] });
  expect(JSON.parse((await run('--prepare', 'false')).stderr)).toMatchObject({ detail: notice });
});
