import { PassThrough } from 'node:stream';
import { split } from 'shlex';
import { expect, it, onTestFinished, vi } from 'vitest';
import { TerminalReport } from '../../../../layers/test-runs/cli/terminal-report.ts';
import { ProgramOutput } from '../../../../node/cli/terminal/program-output.ts';
import { actionContext } from '../../../../node/cli/terminal/result.ts';
import type { TestRunEvent } from '../../../../layers/test-runs/run/results/run-report.ts';
import type { Batch } from '../../../../src/testing/scheduler.ts';
import type { CaseResult, Test } from '../../../../src/testing/test.ts';
import { PROGRAM } from '../../../../node/program.ts';
import { startHere } from '../../../support/command-line/command-here.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';
import { caseOf, failure, PASS, runOf } from '../run/results/report-builders.ts';

const PAYS: CaseResult = { suite: 'a', name: 'pays', status: 'failed', ms: 1, output: '\x1b[31mwrong\n\tsum\x07' };
const ADDS: CaseResult = { suite: 'a', name: 'adds', status: 'passed', ms: 1 };

const testOf = (id: string): Test => ({ id, suite: id, name: null, group: id });

function listed(framework: string, ...tests: readonly Test[]): TestRunEvent {
  return { kind: 'listed', framework, tests, pools: [''], workers: 2 };
}

function batchOf(index: number, id: string): Batch {
  const worker = { id: '1', machine: 'ash', pool: '' };
  return { index, worker, tests: [testOf(id)], units: 1, isRetry: index > 0, startMs: 0, expectedMs: 0 };
}

function ended(batch: Batch, ...cases: readonly CaseResult[]): TestRunEvent {
  return { kind: 'testsEnded', batch, results: new Map([[batch.tests[0]!.id, { ms: 1, cases }]]) };
}

/** Both functions return what they add to a log of both streams. */
function openLog() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const pipe = new PassThrough();
  const output = new ProgramOutput(pipe);
  const streams = { stdin: pipe, stdout: output, stderr: output };
  const context = actionContext(
    { ...streams, env: {}, onSignal: () => vi.fn(), onExit: () => vi.fn(), program: PROGRAM },
    'text',
  );
  const report = new TerminalReport(context, { site: 'cluster', repeat: () => 'again', linkTo: (id) => `link/${id}` });
  let text = '';
  pipe.on('data', (chunk) => (text += String(chunk)));
  const after = async (ms: number, events: readonly TestRunEvent[]): Promise<string> => {
    text = '';
    for (const event of events) report.show(event);
    await vi.advanceTimersByTimeAsync(ms);
    return text;
  };
  return { show: (...events: readonly TestRunEvent[]) => after(0, events), heartbeat: () => after(10_000, []) };
}

it('shows each phase, counts files, and prints a failure once', async () => {
  const { show, heartbeat } = openLog();
  const upload = { kind: 'uploading', phase: 'sent', done: 3, total: 9 } as const;
  expect(await show({ kind: 'recording', run: 'id' }, { kind: 'groupCreated', group: 'id' }, upload)).toBe('');
  expect(await heartbeat()).toBe('quorate: uploading: 3/9 (10s)\n');
  expect(await show(listed('vitest', testOf('a'), testOf('b')))).toBe(
    'quorate: vitest: 2 files to run on the cluster, with up to 2 workers\n',
  );
  const batch = batchOf(0, 'a');
  expect(await show(ended(batch, ADDS, PAYS))).toBe('\nFAIL a#pays on ash\n    wrong\n        sum\n');
  expect(await show({ kind: 'batchEnded', batch, failures: [PAYS], open: 2 }, ended(batchOf(1, 'a'), ADDS, PAYS))).toBe(
    '',
  );
  expect(await heartbeat()).toBe('quorate: 1/2 files, 1 failed, 1 passed (20s)\n');
  await show({
    kind: 'batchEnded',
    batch: batchOf(2, 'b'),
    failures: [{ ...PAYS, suite: 'b', outside: true }],
    open: 2,
  });
  expect(await heartbeat()).toBe('quorate: 2/2 files, 2 failed, 1 passed, retrying (30s)\n');
});

it.each(['isUncompleted', 'needsSuite'])('prints a result with %s only if it counts as a failure', async (flag) => {
  const { show } = openLog();
  const batch = batchOf(0, 'a');
  const results = new Map([['a', { ms: 1, cases: [PAYS], [flag]: true }]]);
  expect(await show({ kind: 'testsEnded', batch, results })).toBe('');
  expect(await show({ kind: 'batchEnded', batch, failures: [PAYS], open: 0 })).toContain('FAIL a#pays');
});

it('omits the parent of a failed subtest, and the tests that passed before a crash', async () => {
  const crash = { ...PAYS, name: 'dies', output: 'a::adds PASSED  [ 50%]\nAborted', outside: true } as const;
  const cases = [{ ...PAYS, output: '' }, { ...PAYS, name: 'pays/cash', output: 'no' }, crash];
  expect(await openLog().show(ended(batchOf(0, 'a'), ...cases))).toBe(
    '\nFAIL a#pays/cash on ash\n    no\n\nFAIL a#dies on ash\n    Aborted\n',
  );
});

it('announces no retries while the last batch ends', async () => {
  const { show, heartbeat } = openLog();
  const batch = batchOf(0, 'a');
  const last = { ...batchOf(1, 'b'), isRetry: false };
  await show(listed('jest', testOf('a'), testOf('b')), ended(batch, ADDS), ended(last, ADDS));
  await show({ kind: 'batchEnded', batch, failures: [], open: 1 });
  expect(await heartbeat()).toBe('quorate: 2/2 files, 2 passed (10s)\n');
});

it.each([
  ['go', '1 package'],
  ['pytest', '2 tests'],
])('announces what %s lists as %s', async (framework, what) => {
  const tests = ['x', 'y'].map((name) => ({ ...testOf(name), name, group: 'p' }));
  expect(await openLog().show(listed(framework, ...tests))).toContain(`: ${what} to run`);
});

it('prints the output of a whole command as it arrives, and again only if its worker was lost', async () => {
  const { show, heartbeat } = openLog();
  const batches = [batchOf(0, 'a'), batchOf(1, 'a'), batchOf(2, 'a')] as const;
  const output = (index: 0 | 1 | 2, text: string): TestRunEvent => ({ kind: 'output', batch: batches[index], text });
  await show(listed('command', testOf('a')));
  expect(await show(output(0, '1%\r\x1b[3'), output(0, '2m99%\r\n..'))).toBe('99%\n');
  expect(await heartbeat()).toBe('quorate: running: .. (10s)\n');
  expect(await show(output(1, 'wrong\nend'))).toBe('wrong\n');
  const exit = { ...PAYS, name: 'a', message: 'the exit code was 1', outside: true, isSummary: true } as const;
  const batch = batches[1];
  expect(await show(ended(batch, PAYS, exit), output(1, 'ed'))).toBe('');
  expect(await show({ kind: 'batchEnded', batch, failures: [PAYS, exit], open: 1 })).toBe('ended\n');
  expect(await show(output(2, 'wrong\n'), ended(batches[2], PAYS, exit))).toBe('');
});

it('ends with the errors of the whole run, the names of failures, the counts and what to do next', async () => {
  const report = runOf([
    caseOf('adds', 'passed', PASS, PASS),
    caseOf('ships', 'flaky', failure('late'), PASS, PASS),
    { ...caseOf('pays\x1b[2J', 'failed', failure('wrong sum')), selector: ['cart.py::pays[a b]', '-k', '\x1b'] },
    { ...caseOf('coverage', 'failed', failure('below 90%', '')), test: null },
  ]);
  expect(await openLog().show({ kind: 'recording', run: 'id' }, { kind: 'finished', report, page: 'page' })).toBe(`
FAIL cart#coverage on ash
    below 90%

flaky tests:
  cart#ships (1 of 2 runs failed)

failed tests:
  cart#pays
    select: 'cart.py::pays[a b]' -k $'\\x1b'
  cart#coverage

failed: 1 passed, 1 flaky, 2 failed
time:   2s with 1 worker on 1 machine
repeat: again
report: page
        link/id
`);
});

it('prints the remarks of the framework before the counts', async () => {
  const remarks = [
    { kind: 'output', sources: ['a'], text: 'one\n  two\x07\n' },
    { kind: 'warning', sources: ['a', 'b', 'c'], text: 'old' },
    { kind: 'duration', sources: ['call a'], text: '2.00s' },
  ] as const;
  const report = { ...runOf([caseOf('adds', 'passed', PASS)]), remarks };
  expect(await openLog().show({ kind: 'finished', report, page: 'page' })).toContain(`
output:
  a
    one
      two

warnings:
  a and 2 more
    old

slowest tests:
  2.00s call a

`);
});

it('prints a command that repeats only the failures', async () => {
  const { path } = await projectFolder({ "it's (1).sh": 'false', 'b.sh': 'true' });
  const run = async (args: readonly string[]) => (await startHere(args, { PATH: process.env['PATH']! }).ended).stdout;
  const flags = ['-C', path, '--local', '--no-history', '--retries=0', '--list', 'ls *.sh'];
  const first = await run(['test', ...flags, '--', 'sh', '{test}']);
  expect(first).toContain('failed: 1 passed, 1 failed');
  expect(await run(split(/^repeat: quorate (.*)/m.exec(first)![1]!))).toContain('failed: 0 passed, 1 failed');
});

it('has the notices in its JSON, also if the run ends without a report', async () => {
  const { path } = await projectFolder({});
  const whole = ['node', '--test', '--test-shard=1/1'];
  const run = (...flags: readonly string[]) =>
    startHere(['test', '-C', path, '--local', '--no-history', '--json', ...flags, '--', ...whole], {
      PATH: process.env['PATH']!,
    }).ended;
  const notice = expect.stringContaining('runs as one test') as string;
  expect(JSON.parse((await run()).stdout)).toMatchObject({ notices: [notice], warnings: [{ detail: notice }] });
  expect(JSON.parse((await run('--prepare', 'false')).stderr)).toMatchObject({ detail: notice });
});

it('does not retry a whole command whose configuration fails on flaky tests', async () => {
  const run = async (configuration: string) => {
    const { path } = await projectFolder({ 'playwright.config.ts': configuration });
    const flaky = ['sh', '-c', `mkdir ${(await projectFolder({})).path}/ran && exit 1; exit 0`];
    return startHere(['test', '-C', path, '--local', '--no-history', '--', ...flaky], { PATH: process.env['PATH']! })
      .ended;
  };
  expect((await run('{ failOnFlakyTests: false }')).code).toBe(0);
  expect((await run('{ failOnFlakyTests: true }')).code).toBe(1);
});
