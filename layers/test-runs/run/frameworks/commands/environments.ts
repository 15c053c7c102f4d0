import type { BatchResults } from '../../../../../src/testing/test.ts';
import { isSplitRequested, type Framework, type FrameworkRequest } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { isFailed } from '../common/plugin-events.ts';
import { listedLines } from '../common/step-files.ts';
import { observePython } from '../python.ts';
import { type EnvironmentLog, readEnvironments } from './environment-results.ts';
import { ASKS_FOR_UPDATE, runWhole, testOfCommand, withoutSummary } from './whole-command.ts';

/** A tool that runs commands in several Python environments: tox or nox. */
export interface EnvironmentTool extends EnvironmentLog {
  readonly name: string;
  /** The tool's word for an environment. */
  readonly term: string;
  /** The variable that names the environment in its commands. */
  readonly variable: string;
  /** Whether the command asks the tool to run the environments in parallel. */
  readonly isParallel?: boolean;
  /** The command that prints the environments. */
  readonly list: readonly string[];
  /** Returns the environments in the order in which they run. The environments of one unit need each other's files. */
  readList(lines: readonly string[]): readonly { readonly name: string; readonly unit?: string }[];
  /** Returns the command that runs these environments, or the user's selection if there are no names. */
  run(names?: readonly string[]): readonly string[];
  /** A script that follows a command with only some of the environments, and decides the exit code of its step. */
  readonly after?: string;
  readonly conclude?: NonNullable<Framework['conclude']>;
}

/**
 * Returns a framework in which each environment is one test, and each batch is one process of the tool. An environment
 * is a step that may read what earlier ones have left in files or in that process. So all are one batch, in which the
 * tool decides their order, unless the user has asked otherwise.
 */
export function environmentsFramework(request: FrameworkRequest, tool: EnvironmentTool): Framework {
  const { name, term, list, after = '', conclude } = tool;
  const isSerial = tool.isParallel !== true && request.hasConsent !== true && !isSplitRequested(request);
  const serialNotice = `the ${term}s of ${name} run in their order on one worker; --workers N divides them`;
  let count = 0;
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
      count = listed.length;
      return listed.map(({ name: id, unit: own }) => {
        const unit = isSerial && count > 1 ? `all ${term}s` : own;
        return { ...testOfCommand(id), ...(unit !== undefined && { unit, group: unit, isStep: true }) };
      });
    },
    configured: () => (isSerial && count > 1 ? { notices: [serialNotice] } : {}),
    notices: [
      `each ${term} of ${name} runs whole on one worker; to divide its tests, pass the command that it runs`,
      ...(request.needsList ? [`filters and the quarantine apply to whole ${term}s, not to the tests in them`] : []),
    ],
    run(tests) {
      const names = tests.map(({ id }) => id);
      const hasAll = names.length === count;
      const command = shellWords(hasAll ? tool.run() : tool.run(names));
      const { script, files = {} } = runWhole(command, observePython(names[0] ?? '', tool.variable));
      // The output of several batches would be interleaved.
      return {
        script: hasAll ? script : `(${script})\n${after}`,
        files,
        ...((isSerial || count === 1) && { showsOutput: true }),
      };
    },
    async readResults(tests, result) {
      const read = await readEnvironments(tool, tests, result);
      return request.runsAll && result.exitCode !== null ? withoutRetriesOfSteps(read, term) : read;
    },
    ...(conclude && { conclude }),
  };
}

/**
 * Turns the failure of an environment in which no test has failed into an error, which is not retried. Among the steps
 * of a script, such an environment may publish.
 */
function withoutRetriesOfSteps(read: BatchResults, term: string): BatchResults {
  const results = new Map(read.results);
  let { error } = read;
  for (const [id, result] of read.results) {
    const [failure] = result.cases.filter(isFailed);
    if (!failure?.isSummary) continue;
    results.set(id, withoutSummary(result));
    error ??= `${term} ${id} failed\n${failure.output}`;
  }
  return { ...read, results, ...(error !== undefined && { error }) };
}

/** Returns whether the user has asked for something that needs the list of environments. */
export function needsEnvironments(request: FrameworkRequest): boolean {
  return request.needsList || request.hasConsent === true || isSplitRequested(request);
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
