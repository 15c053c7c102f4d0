import { Readable } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import { LIMITS } from '../../../../../src/base/limits.ts';
import type { BatchResults, CaseResult, Test, TestResult } from '../../../../../src/testing/test.ts';
import type { TestStepResult } from '../common/framework.ts';
import { readResults } from '../common/plugin-events.ts';
import { readStepLines } from '../common/step-files.ts';
import { durationOf, resultOfCommand, withPrintedCases } from './whole-command.ts';

/** How many of the last lines of an environment are sure to be read. Those before them may be dropped. */
const KEPT_LINES = 100_000;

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
  /**
   * Returns the end of an environment if a line states it. The last such line counts, so the tool's summary corrects
   * what another one has printed within an environment.
   */
  readEnd(line: string, name: string): EnvironmentEnd | undefined;
  /** Returns whether a line is part of the summary. Only a tool whose environments can end its process has this. */
  readonly isSummary?: (line: string) => boolean;
}

/** What the output shows about one environment. */
interface Section {
  readonly lines: string[];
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
  const running = findRunning(log, tests, sections, step);
  for (const test of tests) {
    const { lines = [], end: stated } = sections.get(test.id) ?? {};
    // A session can end the whole process, and a setting of the tool can keep it from naming any environment.
    const endsWithProcess = test === running || sections.size === 0;
    const end = endsWithProcess ? endOfProcess(step) : stated;
    if (end === undefined) continue;
    const cases = await withPrintedCases(test, observed.get(test.id)?.cases ?? [], () => Readable.from(lines));
    const output = lines.join('\n').slice(-LIMITS.testOutputLength) || step.output;
    const status = end.status === 'failed' && step.exitCode === 0 ? 'passed' : end.status;
    results.set(test.id, labelled(test, resultOf(test, { ms, ...end, status }, cases, output)));
  }
  if (step.exitCode === null) return { results, ...(running && { unfinished: { test: running.id } }) };
  const open = tests.filter(({ id }) => !results.has(id));
  // The tool has ended before these environments, so they must not run in a further batch.
  const message = `the command ended with exit code ${step.exitCode} before`;
  for (const test of open)
    results.set(test.id, resultOf(test, { ms: 0, status: 'skipped', message: `${message} it` }, [], ''));
  return { results, ...(open[0] && step.exitCode !== 0 && { error: `${message} ${open[0].id}\n${step.output}` }) };
}

/** Returns the rest of a line after the last occurrence of a text, if it has one. */
export function textAfter(line: string, text: string): string | undefined {
  const at = line.lastIndexOf(text);
  return at < 0 ? undefined : line.slice(at + text.length);
}

/** Returns the environment in which the process has ended, if it has not come to its regular end. */
function findRunning(
  log: EnvironmentLog,
  tests: readonly Test[],
  sections: ReadonlyMap<string, Section>,
  { exitCode }: TestStepResult,
): Test | undefined {
  const started = tests.filter(({ id }) => sections.has(id));
  const unended = started.findLast(({ id }) => sections.get(id)?.end === undefined);
  if (unended !== undefined || !exitCode || log.isSummary === undefined) return unended;
  // Without a summary, the line about the end of the last environment may be that of another tool within it.
  const last = started.at(-1);
  const { lines = [], end } = (last && sections.get(last.id)) ?? {};
  return end?.status === 'failed' || lines.some(log.isSummary) ? undefined : last;
}

function endOfProcess({ exitCode }: TestStepResult): EnvironmentEnd | undefined {
  if (exitCode === null) return undefined;
  return { status: exitCode === 0 ? 'passed' : 'failed', message: `the exit code was ${exitCode}` };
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
  const sectionOf = (id: string): Section => sections.getOrInsertComputed(id, () => ({ lines: [] }));
  let current: Section | undefined;
  for await (const raw of readStepLines(step, 'command.log')) {
    const line = stripVTControlCharacters(raw);
    for (const { id } of tests.filter((test) => line.includes(test.id))) {
      if (log.isStart(line, id)) current = sectionOf(id);
      const end = log.readEnd(line, id);
      if (end !== undefined) sectionOf(id).end = end;
    }
    current?.lines.push(line);
    if (current?.lines.length === 2 * KEPT_LINES) current.lines.splice(0, KEPT_LINES);
  }
  return sections;
}
