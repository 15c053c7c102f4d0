import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import type { BatchResults, CaseResult, Test, TestResult } from '../../../../../src/testing/test.ts';
import { readTextOrEmpty } from '../../../../../node/platform/fs/files.ts';
import type { Detect, Framework, FrameworkRequest, Observer, TestStep, TestStepResult } from '../common/framework.ts';
import { commandText, shellWords } from '../common/invocation.ts';
import { skipIfFailed } from '../common/ignored-failures.ts';
import { NotDivided } from '../common/not-divided.ts';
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
export const defaultOf = (name: string): RegExp =>
  new RegExp(
    String.raw`${name}\s*\?=|\{${name}:?[-=?][^}]|((-z|! -[nv]) +"?\$?\{?|ifndef +)${name}\b|${name}\}?" *\]+ *\|\|`,
  );
const OBSERVER_VARIABLES = ['NODE_OPTIONS', 'PYTHONPATH'];
const FAILS_ON_FLAKY = /--fail-on-flaky-tests|failOnFlakyTests(?!:\s*false)/;
const PLAYWRIGHT_FILES = ['ts', 'js', 'mts', 'mjs', 'cts', 'cjs'].map((ending) => `playwright.config.${ending}`);

/** A command that runs unchanged on one worker. */
export interface WholeCommand {
  /** The id of its test. */
  readonly id: string;
  readonly script: string;
  /** All that is known about what the command runs, such as the text of a script or a Makefile. */
  readonly source: string;
  /** The shell code that the command reaches. Unlike `source`, it does not decide which files are returned. */
  readonly code?: string;
  /** The folder of the command on this machine. */
  readonly folder: string;
  /** Whether a filter or a quarantine needs the observers, even if they hide a default of the command. */
  readonly needsList?: boolean | undefined;
}

/** Returns the notice that explains why a command is not divided. */
export function notDividedNotice(id: string, reason: string): string {
  return `\`${id}\` runs as one test on one worker, because ${reason}`;
}

/** Returns those variables of the observers to which a script gives a default. */
export function variablesWithDefault(text: string): readonly string[] {
  return OBSERVER_VARIABLES.filter((name) => defaultOf(name).test(text));
}

function hiddenDefaultNotice(name: string): string {
  return `with a filter or a quarantine, the script's default for ${name} does not apply; if it matters, set it with --env`;
}

/**
 * Returns the framework for a command that runs unchanged as one test.
 * @param reason why the command is not divided, or null if it is not certain yet that it runs whole
 */
export function wholeCommand(command: WholeCommand, reason: string | null, observer?: Observer): Framework {
  const test = testOfCommand(command.id);
  const withDefault = variablesWithDefault(`${command.source}\n${command.code ?? ''}`);
  const hidden = command.needsList === true ? withDefault : [];
  const unobserved = command.needsList === true ? [] : withDefault;
  return {
    name: 'command',
    startupMs: 20,
    isOneTest: true,
    notices: [...(reason === null ? [] : [notDividedNotice(command.id, reason)]), ...hidden.map(hiddenDefaultNotice)],
    ...(ASKS_FOR_UPDATE.test(command.source) && { updatesFiles: true }),
    list: { script: ':' },
    readList: async () => [test],
    configured() {
      const files = [...PLAYWRIGHT_FILES, ...(command.source.match(/[\w./-]+\.[cm]?[jt]s\b/g) ?? [])];
      return FAILS_ON_FLAKY.test(command.source + textOfFiles(command.folder, files)) ? { forbidsRetries: true } : {};
    },
    run() {
      const step = runWhole(command.script, unobserved.includes('PYTHONPATH') ? undefined : observePython(command.id));
      if (unobserved.includes('NODE_OPTIONS')) return step;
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
export function undivided({ command, folder }: FrameworkRequest, { message, observer }: NotDivided): Framework {
  return runningWhole({ id: commandText(command), command, folder }, message, observer);
}

/**
 * Returns the framework that runs the command of a framework as one test with this id.
 * @param reason why it is not divided, or null if no notice should say so
 */
export function runningWhole(
  { id, command, folder }: Pick<FrameworkRequest, 'command' | 'folder'> & { readonly id: string },
  reason: string | null,
  observer?: Observer,
): Framework {
  const whole = wholeCommand({ id, script: shellWords(command), source: id, folder }, reason, observer);
  if (observer === undefined) return whole;
  const { script, files = {} } = observer.step(command, id);
  return { ...whole, run: () => ({ ...runWhole(script), files }) };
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
 * @param observer the first lines and the files of the step
 */
export function runWhole(script: string, observer: TestStep = { script: '' }): TestStep {
  return {
    ...observer,
    showsOutput: true,
    script: [
      observer.script,
      FUNCTIONS,
      'quorate_begin_command',
      `(trap : TERM\n${script}\n) >"$QUORATE_TEST_IN/output" 2>&1`,
      `quorate_end_command $? ${NEW_ENVIRONMENT_WORDS}`,
    ].join('\n'),
  };
}

/** Reads the result of a command that ran whole. Only the exit code decides. */
async function readWhole(test: Test, result: TestStepResult, observer?: Observer): Promise<BatchResults> {
  const exitCode = await readExitCode(result, 'command');
  if (exitCode === null) return { results: new Map(), unfinished: { test: test.id } };
  const cases = await (observer?.readCases?.(result) ?? reportedCases(test, result, observer !== undefined));
  const failure = exitCode === 0 ? null : { message: `the exit code was ${exitCode}`, output: result.output };
  const read = resultOfCommand(test, { ms: await durationOf(result), cases, failure });
  return { results: new Map([[test.id, result.omitsSummary ? withoutSummary(read) : read]]) };
}

/**
 * Returns the result of a command from the cases that it has reported. A failure adds a failed case for the command
 * itself. The command may have stopped at its first failed case, so neither the quarantine of that case nor its success
 * in another attempt shows that the remaining cases pass.
 */
export function resultOfCommand(
  test: Test,
  { ms, cases, failure }: TestResult & { readonly failure: Required<Pick<CaseResult, 'message' | 'output'>> | null },
): TestResult {
  const own = { suite: test.suite, name: test.id, ms, selector: [] };
  if (failure === null)
    return { ms, cases: cases.length > 0 ? cases.map(skipIfFailed) : [{ ...own, status: 'passed' }] };
  const withOutput = (one: CaseResult): CaseResult =>
    isFailed(one) ? { ...one, output: one.output || failure.output } : one;
  return {
    ms,
    cases: [...cases.map(withOutput), { ...own, ...failure, status: 'failed', outside: true, isSummary: true }],
  };
}

export function withoutSummary({ ms, cases }: TestResult): TestResult {
  return { ms, cases: cases.filter(({ isSummary }) => !isSummary) };
}

/**
 * Returns the cases that plugins have reported, and those that can be recognized in the command's output.
 * @param isOneFramework whether the output can only repeat what a plugin has reported
 */
async function reportedCases(
  test: Test,
  result: TestStepResult,
  isOneFramework: boolean,
): Promise<readonly CaseResult[]> {
  const observed = (await readResults([test], result)).results.get(test.id)?.cases ?? [];
  if (isOneFramework && observed.length > 0) return observed;
  return await withPrintedCases(test, observed, () => readStepLines(result, 'command.log'));
}

/** Adds the cases of the frameworks without a plugin, which can be recognized in the output of a command. */
export async function withPrintedCases(
  test: Test,
  observed: readonly CaseResult[],
  lines: () => AsyncIterable<string>,
): Promise<readonly CaseResult[]> {
  const known = [...observed, ...(await readGoText(lines())), ...(await readCargoText(lines()))];
  // The frameworks with a plugin can print TAP too.
  const tap = known.length === 0 ? await readTap(lines()) : null;
  const printed = tap?.cases ?? (await readMarks(lines()));
  return [...known, ...printed.map((one) => ({ ...one, suite: one.suite || test.suite, selector: [] }))];
}

/** Returns how long the command of a `runWhole` step has run, in milliseconds. */
export async function durationOf(result: TestStepResult): Promise<number> {
  const [start = 0, end = 0] = (await Array.fromAsync(readStepLines(result, 'command.times'))).map(Number.parseFloat);
  return Math.max(end - start, 0) * 1000 || 0;
}
