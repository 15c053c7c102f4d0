import type { BatchResults, CaseResult, Test } from '../../../../src/testing/test.ts';
import type { Framework, Step, StepResult } from '../common/framework.ts';
import { NotDivided, type Observer } from '../common/not-divided.ts';
import { listedLines, logged, readStepLines } from '../common/step-files.ts';

/**
 * Starting Maven or Gradle costs more than many suites, so classes are listed by the names of their sources. That list
 * need not be exact: a batch is the user's command without the classes of other batches, and one more test stands for
 * all classes that are not listed.
 *
 * The plugin of a batch gets the file `classes`, with the line `only` or `except` and then one outer class per line.
 */
const OTHER_CLASSES = 'other classes';
const TEST_SOURCE = /\/src\/test\/(?:java|kotlin|groovy)\/(?<path>[\w/]+)\.(?:java|kt|groovy)$/;
/** It includes compiling. */
const STARTUP_MS = 15_000;

/** One execution of a class. */
export interface ClassRun {
  readonly name: string;
  /** `all`: the plugin could not exclude the classes of other batches. */
  readonly scope: 'selected' | 'all';
  /** Unlike the times of its cases, it includes `@BeforeAll`. */
  ms: number;
  readonly cases: CaseResult[];
}

export interface Observed {
  readonly classes: readonly ClassRun[];
  /** The classes that have started and not ended, in that order. */
  readonly running: readonly string[];
  readonly hasCrashed: boolean;
  /** Why cases are missing. */
  readonly damage?: string;
}

export interface JavaTool {
  readonly name: string;
  /** An expression of `find` for the files that configure the build. */
  readonly buildFiles: string;
  /** Returns why these files rule out batches. The plugin also finds inherited settings, and then runs all classes. */
  findObstacle(buildFiles: string): string | undefined;
  /** Runs the command with the plugin. */
  step(command: readonly string[]): Step;
  /** The file `command.log` has the output. */
  observe(result: StepResult): Promise<Observed>;
  /** @param method null for the whole class */
  selectorOf(className: string, method: string | null): readonly string[];
}

/** What Maven and Gradle have in common. */
export function javaSuite(tool: JavaTool, command: readonly string[]): Framework {
  let listed: readonly Test[] = [];
  const { script, files } = tool.step(command);
  return {
    name: tool.name,
    startupMs: STARTUP_MS,
    sharesProcess: true,
    usesCache: true,
    list: {
      script: `find . -name src -prune -o -type f \\( ${tool.buildFiles} \\) -exec cat {} + >"$QUORATE_TEST_OUT/build"
find . -type f -path '*/src/test/*' ! -path '*/src/*/src/*' | sort >"$QUORATE_TEST_OUT/list"`,
    },
    async readList(result) {
      listed = await readClasses(result);
      const build = await Array.fromAsync(readStepLines(result, 'build'));
      const obstacle = listed.length === 0 ? 'src/test has no classes' : tool.findObstacle(build.join('\n'));
      if (obstacle !== undefined) throw new NotDivided(obstacle, observerOf(tool));
      return [...listed, { id: OTHER_CLASSES, suite: OTHER_CLASSES, name: null, group: '.' }];
    },
    configured: () => ({ allowsEmpty: true }),
    run: (tests) => ({
      script: logged(script, 'command'),
      files: { ...files, classes: formatSelection(tests, listed) },
    }),
    readResults: (tests, result) => readBatch(tool, tests, listed, result),
  };
}

export function observerOf(tool: JavaTool): Observer {
  return {
    step: (command) => tool.step(command),
    readCases: async (result) =>
      (await tool.observe(result)).classes.flatMap(({ cases }) => cases.map((one) => completeCase(tool, one))),
  };
}

/** The group of a class is its module. Classes with the same name are one test. */
export async function readClasses(result: StepResult): Promise<readonly Test[]> {
  const classes = (await listedLines(result)).flatMap((file) => {
    const at = Math.max(file.lastIndexOf('/src/test/'), 0);
    const suite = TEST_SOURCE.exec(file.slice(at))?.groups?.['path']?.replaceAll('/', '.') ?? '';
    return suite === '' ? [] : [{ id: suite, suite, name: null, group: file.slice(0, at) }];
  });
  return [...new Map(classes.map((test) => [test.id, test])).values()];
}

function formatSelection(batch: readonly Test[], listed: readonly Test[]): string {
  const own = suitesOf(batch);
  return (own.has(OTHER_CLASSES) ? ['except', ...suitesOf(listed).difference(own)] : ['only', ...own]).join('\n');
}

async function readBatch(
  tool: JavaTool,
  batch: readonly Test[],
  listed: readonly Test[],
  step: StepResult,
): Promise<BatchResults> {
  const { classes, running, hasCrashed, damage } = await tool.observe(step);
  const known = suitesOf(listed);
  const testOf = (name: string): string => (known.has(outerClass(name)) ? outerClass(name) : OTHER_CLASSES);
  // Helpers and excluded classes have no cases, nor have those of the modules after a failure.
  const results = new Map(batch.map(({ id }) => [id, { ms: 0, cases: [] as CaseResult[] }]));
  for (const { name, scope, ms, cases } of classes) {
    // The members of a suite class may be reported under their own names.
    const result =
      results.get(testOf(name)) ?? (scope === 'selected' ? results.get(batch.at(-1)?.id ?? '') : undefined);
    if (result === undefined) continue;
    result.ms += ms;
    for (const one of cases) result.cases.push(completeCase(tool, one));
  }
  const open = running.map(testOf).filter((id) => results.has(id));
  const last = open.at(-1);
  if (step.exitCode === null) {
    for (const [id, { cases }] of results) if (cases.length === 0 || open.includes(id)) results.delete(id);
    // A class may still get further cases from its nested classes, or from a later execution.
    return { results, mayHideError: true, ...(last !== undefined && { unfinished: { test: last } }) };
  }
  if (step.exitCode === 0) return { results, ...(damage !== undefined && { error: damage }) };
  if (hasCrashed && last !== undefined) results.get(last)?.cases.push(crashedCase(last, step.output));
  return { results, mayHideError: true };
}

/** Adds the selector, and marks the cases that stand for `@BeforeAll` or `@AfterAll`. */
function completeCase(tool: JavaTool, one: CaseResult): CaseResult {
  const { suite, name, status } = one;
  const named = { ...one, name: name || suite };
  if (status !== 'failed') return named;
  if (['', suite, 'initializationError', 'executionError', 'classMethod'].includes(name))
    return { ...named, outside: true, selector: tool.selectorOf(suite, null) };
  return { ...named, selector: tool.selectorOf(suite, /^([\w$]+)(?:$|[([])/.exec(name)?.[1] ?? null) };
}

function crashedCase(suite: string, output: string): CaseResult {
  const message = 'the JVM ended during this class';
  return { suite, name: suite, status: 'failed', ms: 0, message, output, outside: true };
}

function suitesOf(tests: readonly Test[]): ReadonlySet<string> {
  return new Set(tests.map(({ suite }) => suite));
}

function outerClass(name: string): string {
  return name.replace(/\$.*/, '');
}
