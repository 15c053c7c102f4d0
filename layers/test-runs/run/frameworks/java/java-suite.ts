import { RE2JS } from 're2js';
import type { BatchResults, CaseResult, Test } from '../../../../../src/testing/test.ts';
import { hasFailure } from '../../../../../src/testing/verdicts.ts';
import {
  type Framework,
  type FrameworkRequest,
  isSplitRequested,
  type Observer,
  type TestStep,
  type TestStepResult,
} from '../common/framework.ts';
import { NotDivided } from '../common/not-divided.ts';
import { listedLines, withLogFiles, readStepLines } from '../common/step-files.ts';
import { ExecutionFilter } from './executions.ts';

/**
 * Starting Maven or Gradle costs more than many suites, so classes are listed by the names of their sources. That list
 * need not be exact: a batch is the user's command without the classes of other batches, and one more test stands for
 * all classes that are not listed.
 *
 * The plugin of a batch gets the file `classes`, with the line `only` or `except` and then one outer class per line.
 * The file `excluded` has a line `CLASS (EXECUTION)` for each class that one execution must leave out, and
 * `omitted` a line `EXECUTION CLASS#METHOD` for each such method.
 *
 * With filters or a quarantine, it also gets the file `continue`. The build then continues after the failures that do
 * not count, so that they hide nothing, and ends after any other, as it does alone. A failure does not count if its
 * class is not in the batch, or if a line of that file is a regular expression for one of its names: the class, the
 * outer class, `CLASS#NAME`, the execution, or `OUTER_CLASS (EXECUTION)`.
 */
const OTHER_CLASSES = 'other classes';
const ALL_CLASSES = 'all classes';
const TEST_SOURCE = /^\/src\/\w{0,99}[tT]est\/(?:java|kotlin|groovy)\/(?<path>[\w/]+)\.(?:java|kt|groovy)$/;
/** The search for scripts skips only these folders, because convention plugins are sources below `src/main`. */
const TEST_FOLDERS = `-path '*/src/*[tT]est'`;
/** A first guess of the start of a batch, including the compilation. */
const STARTUP_MS = 15_000;

/** A case of a Java test. `method` is its name in the code, if the case has another name for display. */
export type JavaCase = CaseResult & { readonly method?: string };

/** One execution of a class. */
export interface ClassRun {
  readonly name: string;
  readonly execution: string;
  /** Which classes the execution has run. It is `all` if the plugin could not exclude the classes of other batches. */
  readonly scope: 'selected' | 'all';
  /** The time of the class. Unlike the times of its cases, it includes `@BeforeAll`. */
  ms: number;
  readonly cases: JavaCase[];
}

/** What the reports and the log of a build show about its tests. */
export interface BuildObservation {
  readonly classes: readonly ClassRun[];
  /** The classes with an execution that has started and not ended, in that order. */
  readonly running: readonly string[];
  readonly hasCrashed: boolean;
  /** Whether the log reports a failure of the tests, whatever the exit code. */
  readonly hasFailed?: boolean;
  /** Why cases are missing. */
  readonly damage?: string;
}

/** The parts in which Maven and Gradle differ. */
export interface JavaTool {
  readonly name: string;
  /** An expression of `find` for the files that configure the build. */
  readonly buildFiles: string;
  /** An expression of `find` for further files that can add steps to the build. */
  readonly scriptFiles?: string;
  /** Returns why these files rule out batches. The plugin also finds inherited settings, and then runs all classes. */
  findReasonNotToDivide(buildFiles: string): string | undefined;
  /** Names a step of the build that may act outside of the project, and that each batch would repeat. */
  findOwnStep(buildFiles: string): string | undefined;
  /** Names a step that may follow the tests, and that must not run after only some of them have passed. */
  findLaterStep?(buildFiles: string): string | undefined;
  /** Whether the plugin will run all classes in any batch, so that there must be only one. */
  needsOneBatch?(buildFiles: string): boolean;
  /**
   * Returns the classes that the command may select.
   * @throws NotDivided if they are not worth dividing
   */
  narrow?(classes: readonly Test[]): readonly Test[];
  /** Returns the step that runs the command with the plugin. */
  step(command: readonly string[]): TestStep;
  /** Reads what a step has done so far. Its output is in the file `command.log`. */
  observe(result: TestStepResult): Promise<BuildObservation>;
  /** Returns the arguments that run one method, or the whole class if `method` is null. */
  selectorOf(className: string, method: string | null): readonly string[];
}

/** Returns the framework for a command of Maven or Gradle. */
export function javaSuite(tool: JavaTool, request: FrameworkRequest): Framework {
  const { command, needsList = false, patterns, quarantined = [] } = request;
  const filter = new ExecutionFilter(patterns);
  let hasRun = false;
  let notice: string | undefined;
  let listed: readonly Test[] = [];
  const { script, files } = tool.step(command);
  return {
    name: tool.name,
    startupMs: STARTUP_MS,
    sharesProcess: true,
    usesCache: true,
    list: {
      script: `${joining(tool.buildFiles, 'build')}
${tool.scriptFiles === undefined ? '' : joining(tool.scriptFiles, 'scripts', TEST_FOLDERS)}
find . -type f -path '*/src/*[tT]est/*' ! -path '*/src/*/src/*' | sort >"$QUORATE_TEST_OUT/list"`,
    },
    async readList(result) {
      listed = await readClasses(result);
      const build = (await Array.fromAsync(readStepLines(result, 'build'))).join('\n');
      const reason = listed.length === 0 ? 'src/test has no classes' : tool.findReasonNotToDivide(build);
      if (reason !== undefined) throw new NotDivided(reason, observerOf(tool));
      listed = tool.narrow?.(listed) ?? listed;
      const tests = [...listed, { id: OTHER_CLASSES, suite: OTHER_CLASSES, name: null, group: '.' }];
      const scripts = await Array.fromAsync(readStepLines(result, 'scripts'));
      notice = noticeOfSteps(tool, request, [build, ...scripts].join('\n'));
      return notice !== undefined || tool.needsOneBatch?.(build)
        ? tests.map((test) => ({ ...test, unit: ALL_CLASSES }))
        : tests;
    },
    configured() {
      const filteredLater = listed.map(({ id }) => id).filter((id) => filter.isUndecided(id));
      const notices = notice !== undefined && { notices: [notice] };
      if (filteredLater.length > 0) return { ...notices, filteredLater };
      // An empty result passes only after a batch has run, because a filter that matches nothing may mean a class that
      // is not listed.
      return { ...notices, ...(hasRun && { allowsEmpty: true }) };
    },
    run(tests) {
      hasRun = true;
      const uncounted = [...patternsOfQuarantine(quarantined, listed), ...filter.uncountedIds()].join('\n');
      const selection = { classes: formatSelection(tests, listed), ...(needsList && { continue: uncounted }) };
      const excluded = filter.excludedIds(tests).join('\n');
      const omitted = tests.flatMap(({ omits = [] }) => omits).join('\n');
      return { script: withLogFiles(script, 'command'), files: { ...files, ...selection, excluded, omitted } };
    },
    readResults: (tests, result) => readBatch(tool, tests, { listed, filter, continues: needsList }, result),
  };
}

/** Returns the expressions for the entries of the quarantine, and for the classes of the modules that these name. */
function patternsOfQuarantine(entries: readonly string[], listed: readonly Test[]): readonly string[] {
  const patterns = entries.flatMap(withNamesInBuild).map(patternOfEntry);
  const modules = [...new Set(listed.map(({ group }) => group))].filter((group) =>
    patterns.some((pattern) => RE2JS.matches(pattern, group.replace(/^\.\//, ''))),
  );
  return [...patterns, ...listed.flatMap(({ id, group }) => (modules.includes(group) ? patternOfEntry(id) : []))];
}

/** Adds what the build calls a case that our report has numbered as a namesake, or has named after its class. */
function withNamesInBuild(entry: string): readonly string[] {
  const unnumbered = entry.replace(/ \(\d+\)$/, '');
  return [...new Set([entry, unnumbered, unnumbered.replace(/(?<![^ ])([^ #]+)#\1$/, '$1#')])];
}

/** Returns Java's regular expression for an entry of the quarantine, without the label that it may have in a script. */
function patternOfEntry(entry: string): string {
  const literals = entry.replace(/^\[.*?\] /, '').split('*');
  return literals.map((text) => text.replace(/[\\^$.+?()[\]{}|]/g, '\\$&').replaceAll(' ', String.raw`\s+`)).join('.*');
}

/**
 * Returns a command that joins the files which an expression of `find` matches into one output of the step.
 * @param skipped an expression for the folders that are not searched
 */
function joining(files: string, output: string, skipped = '-name src'): string {
  return `find . ${skipped} -prune -o -type f \\( ${files} \\) -exec cat {} + >"$QUORATE_TEST_OUT/${output}"`;
}

/** Returns why the steps of a build keep its classes in one batch, if they do. */
function noticeOfSteps(tool: JavaTool, request: FrameworkRequest, build: string): string | undefined {
  if (request.runsAll || isSplitRequested(request)) return undefined;
  const noticeOf = (step: string, flag: string): string =>
    `the classes run on one worker, because the build has ${step}; ${flag} divides them, and repeats its steps for each batch`;
  const later = tool.findLaterStep?.(build);
  if (later !== undefined) return noticeOf(later, '--split file');
  const own = request.hasConsent ? undefined : tool.findOwnStep(build);
  return own && noticeOf(own, '--workers N');
}

export function observerOf(tool: JavaTool): Observer {
  return {
    step: (command) => tool.step(command),
    readCases: async (result) =>
      (await tool.observe(result)).classes.flatMap(({ cases }) => cases.map((one) => completeCase(tool, one))),
  };
}

/** Returns a test for each listed class, whose group is its module. */
export async function readClasses(result: TestStepResult): Promise<readonly Test[]> {
  const classes = (await listedLines(result)).flatMap((file) => {
    const moduleEnd = Math.max(file.indexOf('/src/'), 0);
    const suite = TEST_SOURCE.exec(file.slice(moduleEnd))?.groups?.['path']?.replaceAll('/', '.') ?? '';
    return suite === '' ? [] : [{ id: suite, suite, name: null, group: file.slice(0, moduleEnd) }];
  });
  // Classes with the same name are one test. It has no single module, whose quarantine would excuse the others too.
  return Array.from(
    Map.groupBy(classes, ({ id }) => id),
    ([id, same]) => {
      const [group = '.', other] = new Set(same.map((test) => test.group));
      return { id, suite: id, name: null, group: other === undefined ? group : '.' };
    },
  );
}

function formatSelection(batch: readonly Test[], listed: readonly Test[]): string {
  const own = suitesOf(batch);
  return (own.has(OTHER_CLASSES) ? ['except', ...suitesOf(listed).difference(own)] : ['only', ...own]).join('\n');
}

async function readBatch(
  tool: JavaTool,
  batch: readonly Test[],
  { listed, filter, continues }: { listed: readonly Test[]; filter: ExecutionFilter; continues: boolean },
  step: TestStepResult,
): Promise<BatchResults> {
  const { classes, running, hasCrashed, hasFailed, damage } = await tool.observe(step);
  const hasStopped = step.exitCode !== 0 || (continues && hasCrashed);
  const known = suitesOf(listed);
  const testOf = (name: string): string => (known.has(outerClass(name)) ? outerClass(name) : OTHER_CLASSES);
  // Every test starts with an empty result, because helpers, excluded classes and the classes of the modules after a
  // failure have no cases.
  const results = new Map(batch.map(({ id }) => [id, { ms: 0, cases: [] as CaseResult[] }]));
  const executions = classes.map((run) => ({ ...run, className: outerClass(run.name) }));
  for (const { name, execution, scope, ms, cases } of executions.filter((one) => filter.counts(one, executions))) {
    // The members of a suite class may be reported under their own names, so a selected class that is not in the batch
    // counts for the batch's last test.
    const result =
      results.get(testOf(name)) ?? (scope === 'selected' ? results.get(batch.at(-1)?.id ?? '') : undefined);
    if (result === undefined) continue;
    result.ms += ms;
    const origin = { execution, ...(hasStopped && { isPartial: true as const }) };
    const canOmit = !hasStopped && scope === 'selected';
    for (const one of cases)
      result.cases.push({ ...completeCase(tool, one, canOmit ? execution : undefined), ...origin });
  }
  const open = running.map(testOf).filter((id) => results.has(id));
  const last = open.at(-1);
  if (step.exitCode === null) {
    for (const [id, { cases }] of results) if (cases.length === 0 || open.includes(id)) results.delete(id);
    // A class may still get further cases from its nested classes, or from a later execution.
    return { results, mayHideError: true, ...(last !== undefined && { unfinished: { test: last } }) };
  }
  const outside = `the tests failed outside of a class\n${step.output}`;
  if (!hasStopped) {
    const error = continues && hasFailed && !classes.some(hasFailure) ? outside : damage;
    // With the file `continue`, the build may exit with 0 despite failed tests, so the results must show the failure.
    const mayHideError = results.values().some(hasFailure);
    for (const result of results.values()) Object.assign(result, { mayHideError });
    return { results, mayHideError, ...(error !== undefined && { error }) };
  }
  // The case for a crash has no `execution`, so only a retry whose build reaches its end can make the crash flaky.
  if (hasCrashed && last !== undefined)
    results.get(last)?.cases.push({ ...outsideCase(last, 'the JVM ended during this class'), output: step.output });
  // If these failures are excused, the other classes run again. The failed classes may have further executions too, so
  // each gets a case that says so.
  const message = 'the build has stopped at a failure in this class, so its later parts have not run';
  for (const [id, { cases }] of results.entries().filter(([, result]) => hasFailure(result)))
    cases.push({ ...outsideCase(id, message), name: 'the build', isSummary: true });
  for (const result of results.values()) if (result.cases.length === 0) Object.assign(result, { mayBeUnreached: true });
  return { results, mayHideError: true, ...(hasCrashed && last === undefined && { error: outside }) };
}

/**
 * Adds the selector to a failed case, and marks the cases that stand for `@BeforeAll` or `@AfterAll`.
 * @param execution the case's execution, which is absent if the case cannot be omitted
 */
function completeCase(tool: JavaTool, { method, ...one }: JavaCase, execution?: string): CaseResult {
  const { suite, name, status } = one;
  const named = { ...one, name: name || suite };
  if (status !== 'failed') return named;
  if (['', suite, 'initializationError', 'executionError', 'classMethod'].includes(name))
    return { ...named, outside: true, selector: tool.selectorOf(suite, null) };
  const omission = execution && { pattern: `${execution} ${suite}#${(method ?? name).replace(/[([{\n].*/s, '')}` };
  return { ...named, ...omission, selector: tool.selectorOf(suite, /^([\w$]+)(?:$|[([])/.exec(name)?.[1] ?? null) };
}

function outsideCase(suite: string, message: string): CaseResult {
  return { suite, name: suite, status: 'failed', ms: 0, message, outside: true };
}

function suitesOf(tests: readonly Test[]): ReadonlySet<string> {
  return new Set(tests.map(({ suite }) => suite));
}

function outerClass(name: string): string {
  return name.replace(/\$.*/, '');
}
