import { open, readFile } from 'node:fs/promises';
import { join, normalize } from 'node:path';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { BatchResults, CaseResult, Test, TestResult } from '../../../../src/testing/test.ts';
import { readJunit } from '../../results/read-junit.ts';
import type { StepResult } from '../common/framework.ts';
import { isFailed, unexplainedExit } from '../common/plugin-events.ts';
import { readTap, type ReportedCases, TAP_SEPARATOR } from './read-tap.ts';

type Format = 'junit' | 'tap';

/** One run of the user's command that has ended. */
interface Execution extends ReportedCases {
  /** False: only the exit code shows the result. */
  readonly hasReport: boolean;
  readonly exitCode: number;
  readonly ms: number;
  readonly output: string;
}

/** The results of one process for each test. */
export async function readSeparate(tests: readonly Test[], step: StepResult, format: Format): Promise<BatchResults> {
  const results = new Map<string, TestResult>();
  for (const [at, test] of tests.entries()) {
    const execution = await readExecution(join(step.folder, String(at)), format);
    if (execution === null) return { results, unfinished: { test: test.id } };
    results.set(test.id, resultOf(test, execution));
  }
  return { results };
}

/** The results of one process for all tests. Tests whose result is uncertain have none, and run in smaller batches. */
export async function readTogether(tests: readonly Test[], step: StepResult, format: Format): Promise<BatchResults> {
  if (tests.length === 1) return readSeparate(tests, step, format);
  const execution = await readExecution(join(step.folder, '0'), format);
  const results = new Map<string, TestResult>();
  if (execution === null) return { results };
  const { cases, problem, exitCode, hasReport } = execution;
  if (problem !== null) return { results, problem };
  const ids = new Map(tests.map(({ id }) => [normalize(id), id]));
  const byTest = Map.groupBy(cases, (one) => testOf(one, ids, step.root));
  if (byTest.has(undefined)) return { results, problem: 'the report has cases that match no listed test' };
  if (exitCode !== 0 && byTest.size < tests.length && !cases.some(isFailed))
    return { results, problem: `the exit code was ${exitCode}` };
  for (const test of tests) {
    const own = byTest.get(test.id) ?? [];
    if (own.length === 0 && hasReport) continue;
    const ms = own.reduce((sum, one) => sum + one.ms, 0) || execution.ms / tests.length;
    results.set(test.id, resultOf(test, { ...execution, exitCode: 0, ms, cases: own }));
  }
  return { results, ...(!cases.some(isFailed) && unexplainedExit(step)) };
}

function testOf({ suite, name, file }: CaseResult, ids: ReadonlyMap<string, string>, root: string): string | undefined {
  const [parent = name] = name.split(TAP_SEPARATOR, 1);
  const names = [
    ...['#', '.', '::', ' '].map((separator) => suite + separator + name),
    file ?? suite,
    suite,
    name,
    parent,
  ];
  return names.map((one) => ids.get(normalize(one.replace(`${root}/`, '')))).find((id) => id !== undefined);
}

function resultOf({ id, suite, name }: Test, execution: Execution): TestResult {
  const { cases: reported, problem, hasReport, exitCode, ms, output } = execution;
  const whole = { suite, name: name ?? id, ms };
  const cases = reported.map((one) => ({ ...(isFailed(one) && { output }), ...one, suite: one.suite || id }));
  const message = exitCode === 0 || cases.some(isFailed) ? problem : `the exit code was ${exitCode}`;
  if (message !== null)
    return { ms, cases: [...cases, { ...whole, status: 'failed', message, output, outside: true }] };
  return { ms, cases: cases.length > 0 ? cases : [{ ...whole, status: hasReport ? 'skipped' : 'passed' }] };
}

async function readExecution(stem: string, format: Format): Promise<Execution | null> {
  const end = /^(\d+) ([\d.]+) ([\d.]+)\n$/.exec(await readFile(`${stem}.end`, 'utf8').catch(() => ''));
  if (end === null) return null;
  const report = await (format === 'junit' ? readRequiredCases(`${stem}.xml`) : readTap(`${stem}.log`));
  return {
    ...(report ?? { cases: [], problem: null }),
    hasReport: report !== null,
    exitCode: Number(end[1]),
    ms: Math.max(Number(end[3]) - Number(end[2]), 0) * 1000,
    output: await readEnd(`${stem}.log`),
  };
}

/** Many tools succeed with an empty report if a name selects nothing. Only in TAP does that mean a deliberate skip. */
async function readRequiredCases(path: string): Promise<ReportedCases> {
  const { cases, problem } = await readJunit(path);
  return { cases, problem: problem ?? (cases.length === 0 ? 'the JUnit XML has no test cases' : null) };
}

async function readEnd(path: string): Promise<string> {
  await using file = await open(path).catch(() => null);
  if (file === null) return '';
  const { size } = await file.stat();
  const buffer = Buffer.alloc(Math.min(size, LIMITS.testOutputLength));
  await file.read({ buffer, position: size - buffer.length });
  return buffer.toString();
}
