import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import type { BatchResults, CaseResult, Test } from '../../../../../src/testing/test.ts';
import { readTextOrEmpty } from '../../../../../node/platform/fs/files.ts';
import type { Detect, Framework, FrameworkRequest, TestStep, TestStepResult } from '../common/framework.ts';
import { commandText, shellWords } from '../common/invocation.ts';
import { skipIfFailed } from '../common/ignored-failures.ts';
import { NotDivided, type Observer } from '../common/not-divided.ts';
import { isFailed, readResults } from '../common/plugin-events.ts';
import { readExitCode, readStepLines } from '../common/step-files.ts';
import { readMarks } from '../generic/read-marks.ts';
import { readTap } from '../generic/read-tap.ts';
import { readGoText } from '../go/go-output.ts';
import { observeJavaScript } from '../javascript/node-plugin.ts';
import { readCargoText } from '../rust/libtest-output.ts';
import { observePython } from '../python.ts';
import { NEW_ENVIRONMENT_WORDS } from './new-environment.ts';
import { readSkippedEnvironments } from './skipped-environments.ts';

const FUNCTIONS = shellCode(readFileSync(new URL('./whole-command.sh', import.meta.url), 'utf8'));

/** Matches a command that asks its framework to update snapshots. */
export const ASKS_FOR_UPDATE =
  /\s(--snapshot-update|--update-?[sS]napshots?|--test-update-snapshots)\b|\b(jest|vitest|ava)\b.*\s(-u|--update)\b/;
/** Matches a script that gives a variable a default, which would not apply once an observer has set the variable. */
const defaultOf = (name: string): RegExp =>
  new RegExp(
    String.raw`${name}\s*\?=|\{${name}:?[-=?][^}]|((-z|! -[nv]) +"?\$?\{?|ifndef +)${name}\b|${name}\}?" *\]+ *\|\|`,
  );
const DEFAULT_PYTHONPATH = defaultOf('PYTHONPATH');
const DEFAULT_OPTIONS = defaultOf('NODE_OPTIONS');
const FAILS_ON_FLAKY = /--fail-on-flaky-tests|failOnFlakyTests(?!:\s*false)/;
const PLAYWRIGHT_FILES = ['ts', 'js', 'mts', 'mjs', 'cts', 'cjs'].map((ending) => `playwright.config.${ending}`);

/** A command that runs unchanged on one worker. */
export interface WholeCommand {
  /** The id of its test. */
  readonly id: string;
  readonly script: string;
  /** All that is known about what the command runs, such as the text of a script or a Makefile. */
  readonly source: string;
  /** The code of the command, if it is a shell script. Unlike `source`, it does not decide which files are returned. */
  readonly code?: string;
  /** The folder of the command on this machine. */
  readonly folder: string;
}

/** Returns the notice that explains why a command is not divided. */
export function notDividedNotice(id: string, reason: string): string {
  return `\`${id}\` runs as one test on one worker, because ${reason}`;
}

/**
 * Returns the framework for a command that runs unchanged as one test.
 * @param reason why the command is not divided, or null if it is not certain yet that it runs whole
 */
export function wholeCommand(command: WholeCommand, reason: string | null, observer?: Observer): Framework {
  const test = testOfCommand(command.id);
  return {
    name: 'command',
    startupMs: 20,
    isOneTest: true,
    notices: reason === null ? [] : [notDividedNotice(command.id, reason)],
    ...(ASKS_FOR_UPDATE.test(command.source) && { updatesFiles: true }),
    list: { script: ':' },
    readList: async () => [test],
    configured() {
      const files = [...PLAYWRIGHT_FILES, ...(command.source.match(/[\w./-]+\.[cm]?[jt]s\b/g) ?? [])];
      return FAILS_ON_FLAKY.test(command.source + textOfFiles(command.folder, files)) ? { forbidsRetries: true } : {};
    },
    run() {
      const text = `${command.source}\n${command.code ?? ''}`;
      const step = runWhole(command, DEFAULT_PYTHONPATH.test(text) ? 'output' : 'python');
      if (DEFAULT_OPTIONS.test(text)) return step;
      const { script, files } = observeJavaScript(command.id);
      return { ...step, script: `${script}\n${step.script}`, files: { ...step.files, ...files } };
    },
    async readResults(_, result) {
      const read = await readWhole(test, result, observer);
      const ended = read.results.get(test.id);
      if (ended === undefined) return read;
      const skipped = await readSkippedEnvironments(readStepLines(result, 'command.log'), test.suite);
      return { results: new Map([[test.id, { ...ended, cases: [...ended.cases, ...skipped] }]]) };
    },
  };
}

/** Returns the framework that runs a command whole, after the command's own framework has refused to divide it. */
export function undivided(request: FrameworkRequest, { message, observer }: NotDivided): Framework {
  const { command, folder } = request;
  const id = commandText(command);
  const whole = wholeCommand({ id, script: shellWords(command), source: id, folder }, message, observer);
  if (observer === undefined) return whole;
  const { script, files = {} } = observer.step(command, id);
  return { ...whole, run: () => ({ ...runWhole({ id, script }, 'output'), files }) };
}

/** Wraps `detect`, so that neither it nor its frameworks throw NotDivided. They run the command whole instead. */
export function orWhole(detect: Detect): Detect {
  return async (request) => {
    try {
      const framework = await detect(request);
      return framework && orWholeAfterListing(framework, request);
    } catch (error) {
      if (!(error instanceof NotDivided)) throw error;
      return undivided(request, error);
    }
  };
}

function orWholeAfterListing(divided: Framework, request: FrameworkRequest): Framework {
  let chosen = divided;
  return {
    ...divided,
    readList: (result) =>
      divided.readList(result).catch((error: unknown) => {
        if (!(error instanceof NotDivided)) throw error;
        chosen = undivided(request, error);
        return chosen.readList(result);
      }),
    configured: () => ({
      ...divided.configured?.(),
      ...(chosen !== divided && { ...chosen.configured?.(), isOneTest: true, notices: chosen.notices ?? [] }),
    }),
    run: (...args) => chosen.run(...args),
    readResults: (...args) => chosen.readResults(...args),
    ...(divided.conclude && { conclude: (parts) => chosen.conclude?.(parts) ?? null }),
    ...(divided.report && { report: (parts) => chosen.report?.(parts) ?? null }),
  };
}

export function testOfCommand(id: string): Test {
  return { id, suite: id, name: null, group: id };
}

/** Returns the joined texts of those of the files that exist. */
export function textOfFiles(folder: string, names: readonly string[]): string {
  return names.map((name) => readTextOrEmpty(join(folder, name))).join('\n');
}

/**
 * Returns the step that runs a command whole, and leaves the files `command.*`. A daemon that keeps the output open
 * does not hold up the end of the step.
 */
export function runWhole({ id, script }: Pick<WholeCommand, 'id' | 'script'>, observed: 'python' | 'output'): TestStep {
  const observer = observed === 'python' ? observePython(id) : { script: '', files: {} };
  return {
    showsOutput: true,
    files: observer.files,
    script: [
      observer.script,
      FUNCTIONS,
      'quorate_begin_command',
      `(trap : TERM\n${script}\n) >"$QUORATE_TEST_IN/output" 2>&1`,
      `quorate_end_command $? ${NEW_ENVIRONMENT_WORDS}`,
    ].join('\n'),
  };
}

/**
 * Reads the result of a command that ran whole. Only the exit code decides. Unless `result.omitsSummary` is set, a
 * nonzero exit code adds a failed case for the command itself. The command may have stopped at its first failed case,
 * so neither the quarantine of that case nor its success in another attempt shows that the remaining cases pass.
 */
export async function readWhole(test: Test, result: TestStepResult, observer?: Observer): Promise<BatchResults> {
  const exitCode = await readExitCode(result, 'command');
  if (exitCode === null) return { results: new Map(), unfinished: { test: test.id } };
  const ms = await durationOf(result);
  const reported = await (observer?.readCases?.(result) ?? reportedCases(test, result));
  const own = { suite: test.suite, name: test.id, ms, selector: [] };
  const failure = {
    message: `the exit code was ${exitCode}`,
    output: result.output,
    outside: true,
    isSummary: true,
  } as const;
  const withOutput = (one: CaseResult): CaseResult =>
    isFailed(one) ? { ...one, output: one.output || result.output } : one;
  const summary: CaseResult[] = result.omitsSummary ? [] : [{ ...own, status: 'failed', ...failure }];
  const cases = exitCode === 0 ? reported.map(skipIfFailed) : [...reported.map(withOutput), ...summary];
  const isOnlyCase = cases.length === 0 && exitCode === 0;
  return { results: new Map([[test.id, { ms, cases: isOnlyCase ? [{ ...own, status: 'passed' }] : cases }]]) };
}

/** Returns the cases that a plugin has reported, or else those that can be recognized in the command's output. */
async function reportedCases(test: Test, result: TestStepResult): Promise<readonly CaseResult[]> {
  const observed = (await readResults([test], result)).results.get(test.id)?.cases ?? [];
  if (observed.length > 0) return observed;
  const lines = (): AsyncIterable<string> => readStepLines(result, 'command.log');
  const compiled = [...(await readGoText(lines())), ...(await readCargoText(lines()))];
  if (compiled.length > 0) return compiled;
  const printed = (await readTap(join(result.folder, 'command.log')))?.cases ?? (await readMarks(lines()));
  return printed.map((one) => ({ ...one, suite: one.suite || test.suite, selector: [] }));
}

async function durationOf(result: TestStepResult): Promise<number> {
  const [start = 0, end = 0] = (await Array.fromAsync(readStepLines(result, 'command.times'))).map(Number.parseFloat);
  return Math.max(end - start, 0) * 1000 || 0;
}
