import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import { readJunit } from '../../results/read-junit.ts';
import type { Framework, FrameworkRequest, TestStep, TestStepResult } from '../common/framework.ts';
import { findFramework, findProgram, shellWords } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { readStepLines, withReasonFirst } from '../common/step-files.ts';
import { type ClassRun, javaSuite, type JavaTool, type BuildObservation, observerOf } from './java-suite.ts';
import { hasEmptyExecution, maySelect } from './specified-tests.ts';

const EXTENSION = readFileSync(new URL('../plugins/QuorateExtension.java', import.meta.url), 'utf8');
const FUNCTIONS = shellCode(readFileSync(new URL('./maven.sh', import.meta.url), 'utf8'));

const PROGRAM = /^mvnw?$/;
const FLAG_WITH_VALUE =
  /^(?:-(?:[PDTfst]|pl|rf|gs)|--(?:activate-profiles|define|threads|file|settings|projects|resume-from))$/;
const UP_TO_TEST = /^(?:clean|validate|compile|test-compile|test)$/;
const UNDIVIDED_FLAG = /^(?:-DskipTests$|-fn$|--fail-never)/;
/**
 * The settings that rule out batches. The classes of TestNG may depend on each other, and the other settings apply to
 * all classes together.
 */
const UNDIVIDED_SETTING =
  /(?:testng|suiteXmlFiles|dependenciesToScan|(?:failOnFlakeCount|skipAfterFailureCount)(?=[>=][^0\s])|(?:failIfNoTests|testFailureIgnore|maven\.test\.failure\.ignore)(?=[>=]true| ))/;

/**
 * The settings that ask only that some test runs. A single batch can check that, and then filters and the quarantine
 * still apply.
 */
const NEEDS_ANY_TEST = /(?<=^|\s)-Dtest=\S*|failIfNoTests(?=[>=]true|\s|$)/g;

/** The goals that are known to touch only the project's folder, or to run after the phase `test` by default. */
const HARMLESS_GOAL =
  /^(?:compile|test-?[cC]ompile|test|prepare-agent|report|check|enforce|add-(?:test-)?(?:source|resource)|copy-resources|properties|manifest|bundle|revision|flatten|(?:test-)?jar(?:-no-fork)?|sign|shade|single|repackage|integration-test|verify)$/;
const LATER_PHASE =
  /<phase>\s*(?:(?:prepare-)?package|(?:pre-|post-)?integration-test|verify|install|deploy|site|none)\s*</;

const SPECIFIES_TESTS = '-Dtest=';
const PRINT_FIRST_ERROR = `grep -m 1 -F '[ERROR]' "$_log"`;

const CLASS_START = /^(?:\[INFO\] )?Running (?<name>[^\s(]+)$/;
/** The log line at the end of a class. Surefire before 2.19 does not name the class in it. */
const CLASS_END = /Tests run: [\w ,:]{1,100} Time elapsed: (?<seconds>[\d.]+)?(?:.{1,40} in (?<name>[^\s(]+))?/;
const FORK_FAILURE = /forked VM terminated|^\[ERROR\].*(?:in the fork|in starting fork)/;
const ANY_FAILURE = /for the individual test results/;
const REPORT = /^(?<scope>selected|all)-\d+-?(?<execution>[^/]*)\/TEST-(?<name>[^/-]*)(?:-[^/]*)?\.xml$/;

const MAVEN: JavaTool = {
  name: 'maven',
  buildFiles: '-name pom.xml -o -name maven.config',
  findReasonNotToDivide: findReasonInPoms,
  findOwnStep: findOwnGoal,
  step: stepWithExtension,
  observe: readSurefireReports,
  selectorOf: (className, method) => [`-Dtest=${className}${method === null ? '' : `#${method}`}`],
};

export async function detectMaven(request: FrameworkRequest): Promise<Framework | null> {
  const { command, name, folder, env, needsList, isFollowed } = request;
  const args = findFramework(request, PROGRAM)?.args ?? (name === 'maven' ? command.slice(1) : null);
  if (args === null) return null;
  const files = ['maven.config', 'jvm.config'].map((file) => join(folder, '.mvn', file)).filter(existsSync);
  const configured = files.map((file) => readFileSync(file, 'utf8'));
  const options = [...args, env?.['MAVEN_OPTS'], env?.['MAVEN_ARGS'], ...configured];
  if (options.join(' ').includes('maven.ext.class.path')) throw new NotDivided('it sets maven.ext.class.path');
  const relevant = (text: string): string => (needsList ? text.replaceAll(NEEDS_ANY_TEST, '-D') : text);
  const reason = findReasonInArguments(args.map(relevant));
  if (reason !== undefined) throw new NotDivided(reason, observerOf(MAVEN));
  const tool: JavaTool = {
    ...MAVEN,
    step(words) {
      const step = stepWithExtension(words);
      return isFollowed ? { ...step, files: { ...step.files, followed: '' } } : step;
    },
    findReasonNotToDivide: (poms) => findReasonInPoms(relevant(poms), options.join(' ')),
    findOwnStep: (poms) => findOwnGoal(poms, options.join(' ')),
    needsOneBatch: (poms) => [...args, poms].some((text) => relevant(text) !== text),
  };
  // The flag -q is removed, because only the log shows which class is running.
  const verbose = { ...request, command: command.filter((word) => word !== '-q' && word !== '--quiet') };
  const specified = args.findLast((word) => word.startsWith(SPECIFIES_TESTS))?.slice(SPECIFIES_TESTS.length);
  return specified === undefined || needsList ? javaSuite(tool, verbose) : specifiedSuite(tool, verbose, specified);
}

/**
 * Returns the framework for a command that selects its tests with `-Dtest`.
 * @param specified the value of `-Dtest`
 */
function specifiedSuite(tool: JavaTool, request: FrameworkRequest, specified: string): Framework {
  const narrowed: JavaTool = {
    ...tool,
    narrow(classes) {
      const selected = classes.filter(({ suite }) => maySelect(specified, suite));
      if (selected.length < 2) throw new NotDivided('-Dtest names fewer than two classes', observerOf(tool));
      return selected;
    },
    step(command) {
      const { script, files } = tool.step(command);
      return { script, files: { ...files, specified: '' } };
    },
  };
  // Whether an execution without cases fails depends on the version of Surefire, so the unchanged command decides.
  const unchanged = withReasonFirst(tool.step(request.command), PRINT_FIRST_ERROR);
  return { ...javaSuite(narrowed, request), conclude: (parts) => (hasEmptyExecution(parts) ? unchanged : null) };
}

/** Returns why the arguments rule out batches, if they do. */
function findReasonInArguments(args: readonly string[]): string | undefined {
  const goals = args.filter((word, at) => !word.startsWith('-') && !FLAG_WITH_VALUE.test(args[at - 1] ?? ''));
  if (!goals.includes('test') || !goals.every((goal) => UP_TO_TEST.test(goal)))
    return 'only the phase `test` is divided';
  const [flag] = args.flatMap((word) => UNDIVIDED_FLAG.exec(word) ?? UNDIVIDED_SETTING.exec(`${word} `) ?? []);
  return flag && `it uses ${flag}`;
}

/**
 * Returns why the build files rule out batches, if they do.
 * @param options the arguments of Maven, which may activate profiles
 */
function findReasonInPoms(poms: string, options = ''): string | undefined {
  const setting = UNDIVIDED_SETTING.exec(poms)?.[0];
  if (setting !== undefined) return `the build uses ${setting}`;
  const [goal] = executionsOf(poms, options)
    .filter((execution) => execution.includes('<phase>test</phase>'))
    .flatMap((execution) => /<goal>(?!test<|report<)([\w-]+)/.exec(execution)?.[1] ?? []);
  return goal && `the goal \`${goal}\` runs after the tests`;
}

/** @param options the arguments of Maven, which may activate profiles */
function findOwnGoal(poms: string, options = ''): string | undefined {
  const goal = executionsOf(poms, options)
    .filter((execution) => !LATER_PHASE.test(execution))
    .flatMap((execution) => Array.from(execution.matchAll(/<goal>\s*([\w-]+)/g), ([, name = '']) => name))
    .find((name) => !HARMLESS_GOAL.test(name));
  return goal && `the goal \`${goal}\``;
}

/** Divides the text of the build files at their executions, without the profiles that are not active. */
function executionsOf(poms: string, options: string): readonly string[] {
  // Maven's settings can activate a profile too. The extension then finds its goals in the plan, and runs all classes.
  const mayBeActive = (profile: string): boolean =>
    profile.includes('<activation>') || options.includes(/<id>\s*([^<\s]*)/.exec(profile)?.[1] ?? '');
  const parts = poms.split(/(?=<profile>)|(?<=<\/profile>)/);
  const isInactive = (part: string): boolean =>
    part.startsWith('<profile>') && part.endsWith('</profile>') && !mayBeActive(part);
  return parts
    .filter((part) => !isInactive(part))
    .join('')
    .split(/<\/?execution>/);
}

function stepWithExtension(command: readonly string[]): TestStep {
  const program = quote(findProgram(command, PROGRAM)?.program.at(-1) ?? command[0] ?? '');
  const script = [
    FUNCTIONS,
    `quorate_build_extension ${program} ${hash('sha256', EXTENSION).slice(0, 16)}`,
    'quorate_expire_copied_results',
    `${shellWords(command)} -B -Dmaven.ext.class.path="$_extension/classes"`,
  ].join('\n');
  return { script, files: { 'QuorateExtension.java': EXTENSION } };
}

/** Reads the reports that the extension has collected. */
export async function readSurefireReports(result: TestStepResult): Promise<BuildObservation> {
  const { times, ...log } = await readLog(result);
  const classes: ClassRun[] = [];
  const problems: string[] = [];
  for (const file of (await readdir(result.folder, { recursive: true })).toSorted()) {
    const { scope, name, execution = '' } = REPORT.exec(file)?.groups ?? {};
    if (name === undefined) continue;
    const { cases, problem } = await readJunit(join(result.folder, file));
    const casesMs = cases.reduce((sum, { ms }) => sum + ms, 0);
    const ms = Math.max(times.get(name) ?? 0, casesMs);
    if (problem !== null) problems.push(problem);
    else classes.push({ name, execution, scope: scope === 'all' ? scope : 'selected', ms, cases: [...cases] });
  }
  return { ...log, classes, ...(problems.length > 0 && { damage: problems.join('; ') }) };
}

async function readLog(
  result: TestStepResult,
): Promise<Omit<BuildObservation, 'classes'> & { times: Map<string, number> }> {
  const times = new Map<string, number>();
  const running = new Array<string>();
  let hasCrashed = false;
  let hasFailed = false;
  let last = '';
  for await (const raw of readStepLines(result, 'command.log')) {
    const line = stripVTControlCharacters(raw);
    hasCrashed ||= FORK_FAILURE.test(line);
    hasFailed ||= ANY_FAILURE.test(line);
    const started = CLASS_START.exec(line)?.groups?.['name'];
    if (started !== undefined) {
      last = started;
      running.push(started);
    }
    const end = CLASS_END.exec(line)?.groups;
    if (end === undefined) continue;
    const { name = last, seconds } = end;
    if (running.includes(name)) running.splice(running.lastIndexOf(name), 1);
    times.set(name, Math.round(Number(seconds) * 1000) || 0);
  }
  return { times, running, hasCrashed, hasFailed };
}
