import { stripVTControlCharacters } from 'node:util';
import { LIMITS } from '../../../../../src/base/limits.ts';
import type { BatchResults, CaseResult, Test, TestResult } from '../../../../../src/testing/test.ts';
import type { TestStepResult } from '../common/framework.ts';
import { readResults } from '../common/plugin-events.ts';
import { readStepLines } from '../common/step-files.ts';
import { durationOf, resultOfCommand, withPrintedCases } from './whole-command.ts';

/** How tox or nox says that an environment has ended. */
export interface EnvironmentEnd {
  readonly status: CaseResult['status'];
  /** Why it has failed or was skipped. */
  readonly message: string;
  readonly ms?: number;
}

/** The output of tox or nox, which runs one environment after another. */
export interface EnvironmentLog {
  /** Returns whether a line shows that the following output is that of an environment. */
  isStart(line: string, name: string): boolean;
  /** Returns the end of an environment if a line states it. The last such line counts. */
  readEnd(line: string, name: string): EnvironmentEnd | undefined;
}

/** What the output shows about one environment. */
interface Section {
  /** The last characters that it has printed. */
  output: string;
  end?: EnvironmentEnd;
}

/**
 * Reads the results of the environments that one process of the tool has run. The output only assigns a failure to its
 * environment. It never overrules the exit code.
 */
export async function readEnvironments(
  log: EnvironmentLog,
  tests: readonly Test[],
  step: TestStepResult,
): Promise<BatchResults> {
  const sections = await readSections(log, tests, step);
  const observed = (await readResults(tests, step)).results;
  const ms = (await durationOf(step)) / tests.length;
  const results = new Map<string, TestResult>();
  for (const test of tests) {
    const end = endOf(sections.get(test.id), sections.size > 0, step);
    if (end === undefined) continue;
    const lines = (): AsyncIterable<string> => linesOf(test, log, tests, step);
    const cases = await withPrintedCases(test, observed.get(test.id)?.cases ?? [], lines);
    const output = sections.get(test.id)?.output ?? step.output;
    results.set(test.id, labelled(test, resultOf(test, { ms, ...end }, cases, output)));
  }
  const open = tests.filter(({ id }) => !results.has(id));
  const running = open.findLast(({ id }) => sections.has(id));
  if (step.exitCode === null) return { results, ...(running && { unfinished: { test: running.id } }) };
  if (open.length === 0) return { results };
  // The tool has ended early, so the remaining environments must not run in a further batch.
  const message = `the command ended with exit code ${step.exitCode} before its result`;
  for (const test of open) results.set(test.id, resultOf(test, { ms: 0, status: 'skipped', message }, [], ''));
  const error = `the command ended with exit code ${step.exitCode} before the result of ${open[0]?.id}\n${step.output}`;
  return { results, ...(step.exitCode !== 0 && { error }) };
}

/** Returns the rest of a line after the last occurrence of a text, if it has one. */
export function textAfter(line: string, text: string): string | undefined {
  const at = line.lastIndexOf(text);
  return at < 0 ? undefined : line.slice(at + text.length);
}

/** @param isReadable whether the output names any environment, which a setting of the tool can prevent */
function endOf(
  section: Section | undefined,
  isReadable: boolean,
  { exitCode }: TestStepResult,
): EnvironmentEnd | undefined {
  const message = `the exit code was ${exitCode}`;
  if (!isReadable) return exitCode === null ? undefined : { status: exitCode === 0 ? 'passed' : 'failed', message };
  const end = section?.end;
  return end?.status === 'failed' && exitCode === 0 ? { ...end, status: 'passed' } : end;
}

function resultOf(
  test: Test,
  { status, message, ms }: Required<EnvironmentEnd>,
  cases: readonly CaseResult[],
  output: string,
): TestResult {
  if (status === 'skipped' && cases.length === 0)
    return { ms, cases: [{ suite: test.suite, name: test.id, status, ms, message }] };
  return resultOfCommand(test, { ms, cases, failure: status === 'failed' ? { message, output } : null });
}

/** Puts the name of the environment before the suites of its cases, because other environments have the same. */
function labelled({ id, suite }: Test, { ms, cases }: TestResult): TestResult {
  const own = (one: CaseResult): CaseResult =>
    one.suite === suite ? { ...one, selector: ['-e', id] } : { ...one, suite: `[${id}] ${one.suite}` };
  return { ms, cases: cases.map(own) };
}

async function readSections(
  log: EnvironmentLog,
  tests: readonly Test[],
  step: TestStepResult,
): Promise<ReadonlyMap<string, Section>> {
  const sections = new Map<string, Section>();
  for await (const { owner, line } of assignedLines(log, tests, step)) {
    if (owner !== undefined) {
      const section = sections.getOrInsert(owner.id, { output: '' });
      section.output = `${section.output}${line}\n`.slice(-LIMITS.testOutputLength);
    }
    for (const { id } of tests) {
      const end = log.readEnd(line, id);
      if (end !== undefined) sections.getOrInsert(id, { output: '' }).end = end;
    }
  }
  return sections;
}

async function* linesOf(
  test: Test,
  log: EnvironmentLog,
  tests: readonly Test[],
  step: TestStepResult,
): AsyncGenerator<string, void> {
  for await (const { owner, line } of assignedLines(log, tests, step)) if (owner === test) yield line;
}

/** Yields each line of the output with the environment that was running. */
async function* assignedLines(
  log: EnvironmentLog,
  tests: readonly Test[],
  step: TestStepResult,
): AsyncGenerator<{ readonly owner: Test | undefined; readonly line: string }, void> {
  let owner: Test | undefined;
  for await (const raw of readStepLines(step, 'command.log')) {
    const line = stripVTControlCharacters(raw);
    owner = tests.find(({ id }) => log.isStart(line, id)) ?? owner;
    yield { owner, line };
  }
}
