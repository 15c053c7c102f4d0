import { isAbsolute } from 'node:path';
import { z } from 'zod';
import { parseJsonOrNull } from '../../../../../src/base/parse-json.ts';
import type { BatchResults, Test, TestResult } from '../../../../../src/testing/test.ts';
import { isSplitRequested, type Framework, type FrameworkRequest, type TestStepResult } from '../common/framework.ts';
import { findProgram, shellWords } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { withLogFiles, readStepLines } from '../common/step-files.ts';
import { namedBuilds } from './cmake-build.ts';
import { ctestObserver, escapedForCtest, inOwnBuilds, readCtestOutput } from './ctest.ts';

/**
 * The flags that a batch passes on. Any other flag, such as `--stop-on-failure` or `--preset`, may concern all tests.
 */
const KEPT_WITH_VALUE = /^(--test-dir|--timeout|-[CEL]|-LE|--build-config|--(exclude|label)-regex|--label-exclude)$/;
const KEPT = /^--(output-on-failure|progress)$/;
/** The flags that a batch replaces with its own. */
const REPLACED_WITH_VALUE = /^(-R|--tests-regex|-j|--parallel)$/;
const REPLACED = /^(-j\d+|--no-tests=\w+)$/;
const PARALLEL = / (-j ?|--parallel )([2-9]|\d\d+) /;

/** The properties that relate tests to each other. They take effect only within one CTest process. */
const RELATIONS = /^(DEPENDS|FIXTURES_\w+|RESOURCE_(LOCK|GROUPS))$/;
const RELATED_UNIT = 'related tests';
/**
 * The most tests in a batch. With this and the next two limits, the names of a batch fit into a regular expression of
 * CMake, which holds about 32,000 characters.
 */
const BATCH_TESTS = 100;
const SELECTABLE_NAME = /^\S(.{0,148}\S)?$/;
const RELATED_LENGTH = 10_000;
const TOTAL = /^Total Tests: (\d+)$/;
const START = /^ +Start +\d+: (.+)$/;

const Listing = z.object({
  tests: z.array(
    z.object({ name: z.string(), properties: z.array(z.object({ name: z.string(), value: z.unknown() })).default([]) }),
  ),
});

/**
 * Returns the framework that divides a parallel `ctest`, or null for any other command. Without `-j`, tests often rely
 * on their order and do not declare that, so such a command is left to `detectCtest` unless the user asks for a split.
 */
export async function detectParallelCtest(request: FrameworkRequest): Promise<Framework | null> {
  const { command, folder, split } = request;
  const { program, args } = findProgram(command, /^ctest$/) ?? { program: [], args: [] };
  const isParallel = PARALLEL.test(` ${args.join(' ')} `);
  const mayDivide = program.length > 0 && (split !== null || isParallel);
  const kept = mayDivide ? keptArguments(args) : null;
  if (kept === null) return null;
  const testFolder = args.includes('--test-dir') ? (args[args.lastIndexOf('--test-dir') + 1] ?? '.') : '.';
  // With an absolute path, local workers would all use the user's own folder.
  if (isAbsolute(testFolder) || namedBuilds({ command: [testFolder], folder }).length === 0) return null;
  const list = `${shellWords(command)} -N >"$QUORATE_TEST_OUT/names" &&
${shellWords(command)} --show-only=json-v1 >"$QUORATE_TEST_OUT/list"`;
  return {
    name: 'ctest',
    startupMs: 2000,
    batchTests: BATCH_TESTS,
    installed: namedBuilds(request),
    list: inOwnBuilds(request, list),
    async readList(result) {
      const tests = await readTests(result, (reason) => new NotDivided(reason, ctestObserver(request)));
      const fitsOneBatch = tests.map(({ id }) => id).join('|').length <= RELATED_LENGTH;
      const isSerial = !isParallel && !isSplitRequested(request) && fitsOneBatch;
      return isSerial ? tests.map((test) => ({ ...test, unit: RELATED_UNIT })) : tests;
    },
    run(tests) {
      const names = `^(${tests.map(({ id }) => escapedForCtest(id)).join('|')})$`;
      const own = ['-j1', '--output-on-failure', '--no-tests=ignore', '-R', names];
      return inOwnBuilds(request, withLogFiles(shellWords([...program, ...kept, ...own]), 'command'));
    },
    readResults,
  };
}

/** Returns the arguments that a batch passes on, or null if an argument is unknown. */
function keptArguments(args: readonly string[]): readonly string[] | null {
  const kept: string[] = [];
  const words = args.values();
  for (const word of words) {
    if (KEPT_WITH_VALUE.test(word)) kept.push(word, words.next().value ?? '');
    else if (REPLACED_WITH_VALUE.test(word)) words.next();
    else if (KEPT.test(word)) kept.push(word);
    else if (!REPLACED.test(word)) return null;
  }
  return kept;
}

async function readTests(result: TestStepResult, notDivided: (reason: string) => NotDivided): Promise<readonly Test[]> {
  const text = (await Array.fromAsync(readStepLines(result, 'list'))).join('\n');
  const tests = Listing.safeParse(parseJsonOrNull(text.slice(text.indexOf('{')))).data?.tests ?? [];
  if (result.exitCode !== 0 || tests.length === 0) throw notDivided('CTest lists no tests');
  // The JSON leaves out a test that is not available in this configuration, although CTest fails it.
  if (tests.length !== (await readTotal(result))) throw notDivided('CTest cannot describe all of its tests');
  const related = new Set<unknown>();
  for (const { name, properties } of tests) {
    if (!SELECTABLE_NAME.test(name)) throw notDivided('a test has a name by which it cannot be selected');
    for (const property of properties) {
      if (property.name === 'RUN_SERIAL') throw notDivided(`the test ${name} must run alone`);
      if (RELATIONS.test(property.name)) related.add(name);
      if (property.name === 'DEPENDS') for (const other of [property.value].flat()) related.add(other);
    }
  }
  if ([...related].join('|').length > RELATED_LENGTH) throw notDivided('too many of its tests depend on each other');
  return tests.map(({ name }) => ({
    id: name,
    suite: '',
    name,
    group: '',
    ...(related.has(name) && { unit: RELATED_UNIT }),
  }));
}

async function readTotal(result: TestStepResult): Promise<number | null> {
  for await (const line of readStepLines(result, 'names')) {
    const total = TOTAL.exec(line)?.[1];
    if (total !== undefined) return Number(total);
  }
  return null;
}

async function readResults(tests: readonly Test[], step: TestStepResult): Promise<BatchResults> {
  const byName = Map.groupBy(await readCtestOutput(readStepLines(step, 'command.log')), ({ name }) => name);
  const results = new Map<string, TestResult>();
  for (const { id } of tests) {
    const cases = byName.get(id);
    if (cases !== undefined) results.set(id, { ms: cases.reduce((sum, { ms }) => sum + ms, 0), cases });
  }
  let started: string | undefined;
  for await (const line of readStepLines(step, 'command.log')) started = START.exec(line)?.[1] ?? started;
  const unfinished = tests.find(({ id }) => id === started && !results.has(id));
  return { results, ...(unfinished && { unfinished: { test: unfinished.id } }) };
}
