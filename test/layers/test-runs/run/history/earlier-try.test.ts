import { expect, it } from 'vitest';
import type { Framework } from '../../../../../layers/test-runs/run/frameworks/common/framework.ts';
import { passedTestsOf, reusing } from '../../../../../layers/test-runs/run/history/earlier-try.ts';
import type { BatchReport, CaseReport } from '../../../../../src/testing/report.ts';
import type { CaseResult, Test } from '../../../../../src/testing/test.ts';

const BATCH = { worker: '1', machine: 'm', pool: '', startMs: 0, endMs: 1, tests: 1 };
const CLEAN = 0;
const WITH_FAILURE = 1;
const TIMED_OUT = 2;
const batches: BatchReport[] = [
  { ...BATCH, failed: 0, end: 'exited' },
  { ...BATCH, failed: 1, end: 'exited' },
  { ...BATCH, failed: 0, end: 'timedOut' },
];

function caseOf(test: string | null, ...attempts: (readonly [CaseResult['status'], number])[]): CaseReport {
  const all = attempts.map(([status, batch]) => ({ status, batch, ms: 1 }));
  return { test, suite: 's', name: `${test}`, pool: '', verdict: 'passed', attempts: all };
}

const cases = [
  caseOf('passed', ['passed', CLEAN]),
  caseOf('passed', ['skipped', CLEAN]),
  caseOf('flaky', ['failed', WITH_FAILURE], ['passed', CLEAN]),
  caseOf('beside a failure', ['passed', WITH_FAILURE]),
  caseOf('without an exit code', ['passed', TIMED_OUT]),
  caseOf('partly run', ['passed', CLEAN]),
  caseOf('partly run'),
];

it('keeps only the tests whose batch has passed with all their cases', () => {
  expect([...passedTestsOf({ cases, batches, tests: [] }).keys()]).toEqual(['passed']);
});

it('keeps nothing after an error outside of the tests', () => {
  const error = caseOf(null, ['failed', WITH_FAILURE]);
  expect(passedTestsOf({ cases: [...cases, error], batches, tests: [] }).size).toBe(0);
});

it('runs each unit again that has a test without an earlier result', async () => {
  const testOf = (id: string): Test => ({ id, suite: 's', name: id, group: 'g', unit: id.charAt(0) });
  const resultOf = (ms: number) => ({ ms, cases: [] });
  const framework: Framework = {
    name: 'any',
    startupMs: 0,
    claimsUnits: true,
    list: { script: '' },
    readList: async () => ['a1', 'a2', 'b1', 'b2'].map(testOf),
    run: (tests) => ({ script: tests.map(({ id }) => id).join() }),
    readResults: async (tests) => ({ results: new Map(tests.map(({ id }) => [id, resultOf(2)])) }),
  };
  const counts: number[] = [];
  const passed = new Map(['a1', 'a2', 'b1'].map((id) => [id, resultOf(1)]));
  const wrapped = reusing(framework, passed, (count) => counts.push(count));
  const step = { exitCode: 0, output: '', folder: '', root: '' };
  const tests = await wrapped.readList(step);
  expect(counts).toEqual([2]);
  expect(wrapped.claimsUnits).toBeUndefined();
  expect(wrapped.run(tests).script).toBe('b1,b2');
  expect(wrapped.run(tests.slice(0, 2)).script).toBe(':');
  const { results } = await wrapped.readResults(tests, step);
  expect(Array.from(results, ([id, { ms }]) => `${id} ${ms}`)).toEqual(['a1 1', 'a2 1', 'b1 2', 'b2 2']);
});
