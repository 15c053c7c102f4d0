import { existsSync, readFileSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { basename, join, normalize } from 'node:path';
import { decodeText } from '../../../../../src/base/decode-text.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import type { BatchResults, CaseResult, Test, TestResult } from '../../../../../src/testing/test.ts';
import { UsageError } from '../../../../../node/client/usage-error.ts';
import { readIfPresent } from '../../../../../node/platform/fs/files.ts';
import { readJunit } from '../../results/read-junit.ts';
import type { Framework, TestStepResult } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { isFailed, unexplainedExit } from '../common/plugin-events.ts';
import { linesIn } from '../common/step-files.ts';
import { readTap, type ReportedCases, TAP_SEPARATOR } from './read-tap.ts';

/**
 * The most tests in a batch. This many names of the length of a path fit into the arguments of a process, and their
 * results into a folder.
 */
const BATCH_TESTS = 200;

/** A placeholder in the user's command. `${test}` is none, because it is a variable of the user's script. */
const PLACEHOLDER = /(?<!\$)(\{(?:tests?|file|junit)\})/;
const SCRIPT_TOKEN = new RegExp(String.raw`${PLACEHOLDER.source}|\\.|\$\(|['"()]`, 'g');
const SHELL = /^(ba|da|a|k|z)?sh$/;

/**
 * The shell expansion of each placeholder. Names reach the command only through variables and arguments, so that no
 * shell reads them as code.
 */
const VALUES: ReadonlyMap<string, string> = new Map([
  ['{test}', '${QUORATE_TEST_NAME}'],
  ['{tests}', '$@'],
  ['{file}', '${QUORATE_TEST_IN}/tests'],
  ['{junit}', '${QUORATE_TEST_JUNIT}'],
]);

const FUNCTIONS = shellCode(readFileSync(new URL('./run-command.sh', import.meta.url), 'utf8'));

type Format = 'junit' | 'tap';

/** One run of the user's command that has ended. */
interface Execution extends ReportedCases {
  /** Whether the command has left a report. Without one, only the exit code shows the result. */
  readonly hasReport: boolean;
  readonly exitCode: number;
  readonly ms: number;
  readonly output: string;
}

/**
 * Returns the framework for any suite that has one command to list its tests and one to run them.
 * @throws UsageError if the command's placeholders exclude each other
 */
export function genericFramework(command: readonly string[], list: string): Framework {
  const used = findPlaceholders(command);
  const isTogether = used.has('{tests}') || used.has('{file}');
  if (isTogether && used.has('{test}'))
    throw new UsageError('{test} cannot be used with {tests} or {file}', 'remove one of them');
  const filled = fillTemplate(isTogether || used.has('{test}') ? command : [...command, '{test}']);
  const define = `${FUNCTIONS}\nquorate_command() { (${filled}) 2>&1; }`;
  const format = used.has('{junit}') ? 'junit' : 'tap';
  return {
    name: 'generic',
    startupMs: isTogether ? 200 : 20,
    ...((used.has('{tests}') || !isTogether) && { batchTests: BATCH_TESTS }),
    list: { script: `sh -c ${quote(list)} >"$QUORATE_TEST_OUT/tests"` },
    readList,
    run(tests) {
      const names = tests.map(({ id }) => id);
      if (!isTogether)
        return { script: [define, ...names.map((name, at) => `quorate_run ${at} ${quote(name)}`)].join('\n') };
      return { script: `${define}\nquorate_run 0 ${shellWords(names)}`, files: { tests: `${names.join('\n')}\n` } };
    },
    readResults: (tests, step) => (isTogether ? readTogether : readSeparate)(tests, step, format),
  };
}

async function readList({ folder, exitCode }: TestStepResult): Promise<readonly Test[]> {
  if (exitCode !== 0) throw new Rejection('invalidRequest', `--list failed with exit code ${exitCode}`);
  const text = decodeText(await readFile(join(folder, 'tests')), 'the output of --list');
  if (text.includes('\0')) throw new Rejection('invalidRequest', '--list printed a null byte; print one test per line');
  const lines = text.split(/[\r\n]/).filter((line) => line.trim() !== '');
  // Lines that differ only in trailing spaces keep them, because one of these tests would otherwise never run.
  const spellings = Map.groupBy(new Set(lines), (line) => line.trimEnd());
  return lines.map((line) => testOfLine(spellings.get(line.trimEnd())?.length === 1 ? line.trimEnd() : line));
}

/**
 * Returns the test for a line of the list. `pkg.Class#method` is a class and a method. Any other line is a suite of its
 * own.
 */
export function testOfLine(id: string): Test {
  const [, suite = id, name = null] = /^([^#\s]+)#(.+)$/.exec(id) ?? [];
  return { id, suite, name, group: id };
}

export function findPlaceholders(command: readonly string[]): ReadonlySet<string> {
  return new Set(command.flatMap((word) => word.split(PLACEHOLDER)).filter((part) => VALUES.has(part)));
}

/**
 * Replaces the placeholders of a command. The result is a line for a shell that has the names of the tests as its
 * arguments, and exports the variables of `VALUES`.
 */
export function fillTemplate(command: readonly string[]): string {
  const shell = command.findIndex((word) => SHELL.test(basename(word)));
  const flag = shell < 0 ? -1 : command.findIndex((word, at) => at > shell && /^-[a-z]*c[a-z]*$/.test(word));
  const script = flag < 0 ? undefined : command[flag + 1];
  const words = command.map(fillWord);
  if (script === undefined) return words.join(' ');
  const names = findPlaceholders([script]).has('{tests}') ? ' sh "$@"' : '';
  return words.with(flag + 1, quote(fillScript(script)) + names).join(' ');
}

function fillWord(word: string): string {
  const parts = word.split(PLACEHOLDER);
  return parts.map((part) => (VALUES.has(part) ? `"${VALUES.get(part)}"` : quote(part))).join('');
}

/**
 * Replaces the placeholders in the script of `sh -c`. A placeholder has the same value whether or not the user has put
 * it in quotes.
 */
function fillScript(script: string): string {
  const closers: string[] = [];
  return script.replace(SCRIPT_TOKEN, (token) => {
    const closer = closers.at(-1);
    const value = VALUES.get(token);
    if (value !== undefined) {
      if (closer === '"') return value;
      return closer === "'" ? `'"${value}"'` : `"${value}"`;
    }
    if (token === closer || (closer === "'" && token.endsWith("'"))) closers.pop();
    else if (closer === "'") return token;
    else if (token === '$(' || (token === '(' && closer !== '"')) closers.push(')');
    else if (closer !== '"' && (token === '"' || token === "'")) closers.push(token);
    return token;
  });
}

/** Reads the results of a batch that has started one process for each test. */
async function readSeparate(tests: readonly Test[], step: TestStepResult, format: Format): Promise<BatchResults> {
  const results = new Map<string, TestResult>();
  for (const [at, test] of tests.entries()) {
    const execution = await readExecution(join(step.folder, String(at)), format);
    if (execution === null) return { results, mayHideError: false, unfinished: { test: test.id } };
    results.set(test.id, { ...toTestResult(test, execution), mayHideError: execution.exitCode !== 0 && 'inUnit' });
  }
  return { results };
}

/**
 * Reads the results of a batch that has started one process for all tests. A test whose result is uncertain gets none,
 * and so runs again in a smaller batch.
 */
async function readTogether(tests: readonly Test[], step: TestStepResult, format: Format): Promise<BatchResults> {
  if (tests.length === 1) return readSeparate(tests, step, format);
  const execution = await readExecution(join(step.folder, '0'), format);
  const results = new Map<string, TestResult>();
  if (execution === null) return { results };
  const { cases, problem, exitCode, hasReport } = execution;
  if (problem !== null) return { results, problem };
  const ids = new Map(tests.map(({ id }) => [normalize(id), id]));
  const byTest = Map.groupBy(cases, (one) => findListedTest(one, ids, step.root));
  if (byTest.has(undefined)) return { results, problem: 'the report has cases that match no listed test' };
  if (exitCode !== 0 && byTest.size < tests.length && !cases.some(isFailed))
    return { results, problem: `the exit code was ${exitCode}` };
  for (const test of tests) {
    const own = byTest.get(test.id) ?? [];
    if (own.length === 0 && hasReport) continue;
    const ms = own.reduce((sum, one) => sum + one.ms, 0) || execution.ms / tests.length;
    results.set(test.id, toTestResult(test, { ...execution, exitCode: 0, ms, cases: own }));
  }
  return { results, ...(!cases.some(isFailed) && unexplainedExit(step)) };
}

function findListedTest(
  { suite, name, file }: CaseResult,
  ids: ReadonlyMap<string, string>,
  root: string,
): string | undefined {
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

function toTestResult({ id, suite, name }: Test, execution: Execution): TestResult {
  const { cases: reported, problem, hasReport, exitCode, ms, output } = execution;
  const whole = { suite, name: name ?? id, ms };
  const cases = reported.map((one) => ({ ...(isFailed(one) && { output }), ...one, suite: one.suite || id }));
  const message = exitCode === 0 || cases.some(isFailed) ? problem : `the exit code was ${exitCode}`;
  if (message !== null)
    return { ms, cases: [...cases, { ...whole, status: 'failed', message, output, outside: true }] };
  return { ms, cases: cases.length > 0 ? cases : [{ ...whole, status: hasReport ? 'skipped' : 'passed' }] };
}

/** Returns the execution whose files begin with `stem`, or null if it has not ended. */
async function readExecution(stem: string, format: Format): Promise<Execution | null> {
  // The file does not exist until the command has ended.
  const endLine = (await readIfPresent(`${stem}.end`))?.toString() ?? '';
  const end = /^(\d+) ([\d.]+) ([\d.]+)\n$/.exec(endLine);
  if (end === null) return null;
  const report = await (format === 'junit' ? readRequiredCases(stem) : readTap(linesIn(`${stem}.log`)));
  return {
    ...(report ?? { cases: [], problem: null }),
    hasReport: report !== null,
    exitCode: Number(end[1]),
    ms: Math.max(Number(end[3]) - Number(end[2]), 0) * 1000,
    output: await readTail(`${stem}.log`),
  };
}

/**
 * Reads a JUnit report, and counts it as a problem if it has no cases, because many tools succeed with an empty report
 * if they do not know a name. A test that is an existing file is not unknown, so its empty report means that the
 * command's own filter has left out its cases.
 */
async function readRequiredCases(stem: string): Promise<ReportedCases> {
  const { cases, problem } = await readJunit(`${stem}.xml`);
  const isMissing = cases.length === 0 && !existsSync(`${stem}.isFile`);
  return { cases, problem: problem ?? (isMissing ? 'the JUnit XML has no test cases' : null) };
}

/** Returns the end of a log, or an empty string if the log cannot be opened. */
async function readTail(path: string): Promise<string> {
  // The output only explains a result, so a missing log is not an error.
  await using file = await open(path).catch(() => null);
  if (file === null) return '';
  const { size } = await file.stat();
  const buffer = Buffer.alloc(Math.min(size, LIMITS.testOutputLength));
  await file.read({ buffer, position: size - buffer.length });
  return buffer.toString();
}
