import type { BatchResults, CaseResult, Test } from '../../../../../src/testing/test.ts';
import { isSplitRequested, type Framework, type FrameworkRequest, type TestStepResult } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { isFailed } from '../common/plugin-events.ts';
import { listedLines, readStepLines } from '../common/step-files.ts';
import { joinResults } from '../common/transcript.ts';
import { joinSteps, resultOfSubStep, type SubStep } from './sub-steps.ts';
import { ASKS_FOR_UPDATE, readWhole, runWhole, testOfCommand } from './whole-command.ts';

/** A tool that runs commands in several Python environments: tox or nox. */
export interface EnvironmentTool {
  readonly name: string;
  /** The tool's word for an environment. */
  readonly term: string;
  /** Whether the command asks the tool to run the environments in parallel. */
  readonly isParallel?: boolean;
  /** The command that prints the environments. */
  readonly list: readonly string[];
  /** Returns the environments in the order in which they run. The environments of one unit need each other's files. */
  readList(lines: readonly string[]): readonly { readonly name: string; readonly unit?: string }[];
  /** Returns the command that runs the environments that these flags select. */
  run(...selecting: string[]): readonly string[];
  /** A script that follows each environment and decides the exit code of its step. */
  readonly after?: string;
  /** Returns why the tool has skipped the environment, if this line of its output says so. */
  skipReason(line: string, name: string, exitCode: number | null): string | undefined;
  readonly conclude?: NonNullable<Framework['conclude']>;
}

/**
 * Returns a framework in which each environment is one test. An environment is thus created only once, and all its
 * commands run as the tool runs them. An environment is a step that may read what earlier ones have written, so all run
 * in their order on one worker, unless the user has asked otherwise.
 */
export function environmentsFramework(request: FrameworkRequest, tool: EnvironmentTool): Framework {
  const { name, term, list, after = '', conclude } = tool;
  const isSerial = tool.isParallel !== true && request.hasConsent !== true && !isSplitRequested(request);
  const serialNotice = `the ${term}s of ${name} run in their order on one worker; --workers N divides them`;
  // The output is shown only for a single environment, because that of several would be interleaved.
  let isSingle = false;
  const runOne = ({ id }: Test, key: number): SubStep => {
    const step = runWhole({ id, script: shellWords(tool.run('-e', id)) }, 'python');
    return { key, step: { ...step, script: `(${step.script})\n${after}` } };
  };
  const readOne = async (test: Test, key: number, batch: TestStepResult): Promise<BatchResults> => {
    const result = await resultOfSubStep(batch, key);
    if (result === null) return { results: new Map() };
    const read = await readWhole(test, result);
    const { ms = 0, cases = [] } = read.results.get(test.id) ?? {};
    if (cases.length === 0) return read;
    let message: string | undefined;
    for await (const line of readStepLines(result, 'command.log'))
      message ??= tool.skipReason(line, test.id, result.exitCode);
    const own = cases.map((one) =>
      one.suite === test.suite ? { ...one, selector: ['-e', test.id] } : { ...one, suite: `[${test.id}] ${one.suite}` },
    );
    const resultsOf = (given: readonly CaseResult[]): BatchResults => ({
      results: new Map([[test.id, { ms, cases: given }]]),
    });
    if (message !== undefined && cases.length === 1)
      return resultsOf([{ suite: test.suite, name: test.id, status: 'skipped', ms, message }]);
    // Among the steps of a script, an environment that fails without a failed test may publish, so it is not retried.
    const tests = own.filter(({ isSummary }) => !isSummary);
    if (request.runsAll && batch.exitCode && tests.length < own.length && !tests.some(isFailed))
      return { ...resultsOf(tests), error: `${term} ${test.id} failed\n${result.output}` };
    return resultsOf(own);
  };
  return {
    name,
    startupMs: 20,
    listsSteps: true,
    ...(ASKS_FOR_UPDATE.test(request.command.join(' ')) && { updatesFiles: true }),
    list: { script: `${shellWords(list)} >"$QUORATE_TEST_OUT/list"` },
    async readList(result) {
      // After a failed listing the command runs whole: the tool is either too old to list, or its configuration is
      // wrong, which the command then reports itself.
      const listed = result.exitCode === 0 ? tool.readList(await listedLines(result)) : [];
      if (listed.length === 0) throw new NotDivided(`${name} did not list its ${term}s`);
      isSingle = listed.length === 1;
      return listed.map(({ name: id, unit: own }) => {
        const unit = isSerial && !isSingle ? `all ${term}s` : own;
        return { ...testOfCommand(id), ...(unit !== undefined && { unit, group: unit, isStep: true }) };
      });
    },
    configured: () => (isSerial && !isSingle ? { notices: [serialNotice] } : {}),
    notices: [
      `each ${term} of ${name} runs whole on one worker; to divide its tests, pass the command that it runs`,
      ...(request.needsList ? [`filters and the quarantine apply to whole ${term}s, not to the tests in them`] : []),
    ],
    run(tests) {
      const step = joinSteps(tests.map(runOne));
      // The tools pass on the exit code of a failure only if they have a single environment.
      return isSingle ? { ...step, showsOutput: true } : { ...step, script: `(${step.script}\n) || exit 1` };
    },
    readResults: async (tests, result) =>
      joinResults(await Promise.all(tests.map((test, key) => readOne(test, key, result)))),
    ...(conclude && { conclude }),
  };
}

/** Returns whether nothing that the user has asked for needs a process for each environment. */
export function mayRunWhole(request: FrameworkRequest): boolean {
  return !request.needsList && !request.hasConsent && !isSplitRequested(request);
}

/** Returns whether these commands use or remove the coverage data that other environments write. */
export function sharesCoverage(commands: string): boolean {
  const uses = (names: string): boolean => new RegExp(String.raw`\bcoverage\W+(${names})\b`).test(commands);
  const measures = uses('run') || /--cov\b/.test(commands);
  return (
    /--cov-append|--append\b/.test(commands) ||
    uses('combine') ||
    (uses('erase|report|xml|html|json|lcov') && !measures)
  );
}

/**
 * Sorts the arguments of a tool into the flags that select environments, the flags that are kept or dropped, and what
 * follows `--`.
 * @param flags patterns for a flag with its values, each word followed by a null byte
 * @throws NotDivided if an argument matches no pattern
 */
export function sortArguments(
  args: readonly string[],
  flags: Readonly<Record<'selecting' | 'kept' | 'dropped', RegExp>>,
): Readonly<Record<'selecting' | 'kept' | 'dropped' | 'positional', readonly string[]>> {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const sorted = { selecting: [] as string[], kept: [] as string[], dropped: [] as string[] };
  let rest = [...args.slice(0, end), ''].join('\0');
  while (rest !== '') {
    const kind = (['selecting', 'kept', 'dropped'] as const).find((one) => flags[one].test(rest));
    const [words] = (kind && flags[kind].exec(rest)) ?? [];
    if (kind === undefined || words === undefined) throw new NotDivided('not all of its arguments are understood');
    sorted[kind].push(...words.split('\0').slice(0, -1));
    rest = rest.slice(words.length);
  }
  return { ...sorted, positional: args.slice(end) };
}

/** Builds a pattern for `sortArguments`. In the alternatives, a space separates words and `V` is a value. */
export function flagsOf(...alternatives: string[]): RegExp {
  const source = alternatives.join('|').replaceAll(' ', '\\0').replaceAll('V', '[^-\\0][^\\0]*');
  return new RegExp(`^(?:${source})\\0`);
}
