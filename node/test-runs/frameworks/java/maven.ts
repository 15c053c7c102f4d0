import { readFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { quote } from '../../../../src/base/text.ts';
import type { BatchResults, CaseResult, Test, TestResult } from '../../../../src/testing/test.ts';
import { hasFailure } from '../../../../src/testing/verdicts.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { readJunit } from '../../results/read-junit.ts';
import { FIND_ROOT } from '../common/compiled-once.ts';
import type { Framework, FrameworkRequest, Step, StepResult } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { readStepLines, logged } from '../common/step-files.ts';
import { crashedCase, isHook, javaSuite, findOwningTest, QUICK_JVM, formatSelection } from './java-suite.ts';

const MAVEN_EXTENSION = readFileSync(new URL('../plugins/QuorateExtension.java', import.meta.url), 'utf8');

const LATER_GOAL = /^(?:package|integration-test|verify|install|deploy|failsafe:.*)$/;
const FLAG_WITH_VALUE = /^(?:-P|-pl|-rf|-f|--activate-profiles|--projects|--resume-from|--file)$/;

const CLASS_START = /^(?:\[INFO\] )?Running (?<name>[^\s(]+)/;
const CLASS_END = /Tests run: .* Time elapsed: (?<seconds>[\d.]+)?.* in (?<name>[^\s(]+)/;
const FORK_FAILURE = /^\[ERROR\].*(?:forked VM terminated|in the fork|in starting fork)/;

interface Log {
  /** The time of each class, which unlike that of its cases includes `@BeforeAll`. */
  readonly times: ReadonlyMap<string, number>;
  readonly running: ReadonlySet<string>;
  readonly hasCrashed: boolean;
}

interface Reports {
  readonly reported: Map<Test, CaseResult[]>;
  readonly damaged: Map<Test, string>;
}

export async function detectMaven({ command, name }: FrameworkRequest): Promise<Framework | null> {
  const [program = '', ...args] = command;
  if (name !== 'maven' && !/^mvnw?$/.test(basename(program))) return null;
  const goals = args.filter((_, at) => !FLAG_WITH_VALUE.test(args[at - 1] ?? ''));
  if (!goals.includes('test') || goals.some((goal) => LATER_GOAL.test(goal)))
    throw new UsageError('only the phase `test` of Maven can be split into batches', `quorate test -- ${program} test`);
  // The log shows which class is running.
  const maven = mavenFunction(command.filter((word) => word !== '-q' && word !== '--quiet'));
  return {
    name: 'maven',
    startupMs: 2500,
    build: buildStep(program, maven),
    run: (tests) => runStep(tests, maven),
    ...javaSuite({
      readResults: readSurefireReports,
      selectorOf: (className, method) => [`-Dtest=${className}${method === null ? '' : `#${method}`}`],
    }),
  };
}

/** `maven STEP FLAGS…` runs the command with the extension. */
function mavenFunction(command: readonly string[]): string {
  return `${FIND_ROOT}
maven() {
  step=$1
  shift
  QUORATE_MAVEN_ROOT="$root" MAVEN_OPTS="${QUICK_JVM} -Dquorate.step=$step $MAVEN_OPTS" ${shellWords(command)} \\
    -B -Dstyle.color=never -Dmaven.ext.class.path="$QUORATE_TEST_BUILD/extension" "$@"
}`;
}

/** Java ignores `$HOME`, so the local repository has to be named. */
function buildStep(program: string, maven: string): Step {
  const script = `set -e
${maven}
home=$(readlink -f "$(command -v ${quote(program)})" 2>/dev/null) || :
home=\${home%/bin/mvn}
if [ ! -f "$home/bin/m2.conf" ]; then
  version=$(${quote(program)} -B --version)
  home=$(printf '%s\\n' "$version" | sed -n 's/^Maven home: //p')
fi
extension="$QUORATE_TEST_BUILD/extension"
mkdir -p "$extension/META-INF/sisu"
echo QuorateExtension >"$extension/META-INF/sisu/javax.inject.Named"
"\${JAVA_HOME:+$JAVA_HOME/bin/}javac" -J${QUICK_JVM} -nowarn -proc:none -source 8 -target 8 \\
  -cp "$home/lib/*" -d "$extension" "$QUORATE_TEST_IN/QuorateExtension.java"
: >"$QUORATE_TEST_BUILD/list"
: >"$QUORATE_TEST_BUILD/facts"
${maven.includes('maven.repo.local=') ? '' : '[ -z "$QUORATE_TEST_CACHE" ] || set -- -Dmaven.repo.local="$QUORATE_TEST_CACHE"'}
maven compile "$@"
[ -z "$QUORATE_TEST_CACHE" ] || maven resolve "$@"`;
  return { script, files: { 'QuorateExtension.java': MAVEN_EXTENSION } };
}

function runStep(tests: readonly Test[], maven: string): Step {
  const script = `${maven}
[ ! -d "$QUORATE_TEST_BUILD/repository" ] || set -- --offline -Dmaven.repo.local="$QUORATE_TEST_BUILD/repository"
${logged('maven batch "$@"', 'maven')}`;
  return { script, files: { tests: formatSelection(tests) } };
}

/** Reads what a batch has left with the extension. Maven stops after the first execution that fails. */
export async function readSurefireReports(batch: readonly Test[], result: StepResult): Promise<BatchResults> {
  const events = new Set(await Array.fromAsync(readStepLines(result, 'events')));
  const log = await readLog(result);
  const results = new Map<string, TestResult>();
  const problems: string[] = [];
  let running: Test | undefined;
  for (const [group, tests] of Map.groupBy(batch, (test) => test.group)) {
    if (!events.has(`${group} started`)) continue;
    const [hasPassed, hasFailed] = [events.has(`${group} passed`), events.has(`${group} failed`)];
    const { reported, damaged } = await readReports(tests, result, hasPassed || hasFailed ? `${group} TEST-` : 'TEST-');
    const isComplete = hasPassed || (hasFailed && !log.hasCrashed && reported.size > 0);
    const open = isComplete ? [] : [...log.running].flatMap((name) => findOwningTest(tests, name) ?? []);
    running ??= open.at(-1);
    problems.push(...damaged.values());
    for (const test of tests.filter((one) => !damaged.has(one) && !open.includes(one))) {
      // Abstract classes, and those whose tags are not selected, have no report.
      const cases = reported.get(test) ?? (isComplete ? [] : null);
      if (cases !== null) results.set(test.id, { ms: classDurationMs(test, cases, log), cases });
    }
  }
  return { ...explainEnd(results, running, log, result), ...(problems.length > 0 && { problem: problems.join('; ') }) };
}

function explainEnd(
  results: BatchResults['results'],
  running: Test | undefined,
  { hasCrashed }: Log,
  { exitCode, output }: StepResult,
): BatchResults {
  if (exitCode === null) return { results, ...(running && { unfinished: { test: running.id } }) };
  if (exitCode === 0 || (!hasCrashed && results.values().some(hasFailure))) return { results };
  if (running === undefined) return { results, error: `Maven ended with exit code ${exitCode}\n${output}` };
  return { results: new Map(results).set(running.id, { ms: 0, cases: [crashedCase(running, output)] }) };
}

function classDurationMs({ suite }: Test, cases: readonly CaseResult[], { times }: Log): number {
  const casesMs = cases.reduce((sum, { ms }) => sum + ms, 0);
  return Math.max(times.get(suite) ?? 0, casesMs);
}

async function readLog(result: StepResult): Promise<Log> {
  const log = { times: new Map<string, number>(), running: new Set<string>(), hasCrashed: false };
  for await (const line of readStepLines(result, 'maven.log')) {
    log.hasCrashed ||= FORK_FAILURE.test(line);
    const started = CLASS_START.exec(line)?.groups?.['name'];
    if (started !== undefined) log.running.add(started);
    const { name, seconds = '0' } = CLASS_END.exec(line)?.groups ?? {};
    if (name === undefined) continue;
    log.running.delete(name);
    log.times.set(name, Math.round(Number(seconds) * 1000));
  }
  return log;
}

async function readReports(tests: readonly Test[], { folder }: StepResult, prefix: string): Promise<Reports> {
  const { reported, damaged }: Reports = { reported: new Map(), damaged: new Map() };
  const strays: CaseResult[] = [];
  for (const file of (await readdir(folder)).filter((name) => name.startsWith(prefix)).toSorted()) {
    const owner = findOwningTest(tests, file.slice(prefix.length).replace(/(?:-.*)?\.xml$/, ''));
    const { cases, problem } = await readJunit(join(folder, file));
    if (problem !== null) for (const test of owner ? [owner] : tests) damaged.set(test, problem);
    for (const one of cases.map(markOutside)) {
      // TestNG has one report for all classes.
      const test = owner ?? findOwningTest(tests, one.suite);
      (test === undefined ? strays : reported.getOrInsert(test, [])).push(one);
    }
  }
  // The members of a suite class may be reported under their own names.
  const suite = tests.find((test) => !reported.has(test)) ?? tests[0];
  if (suite !== undefined) for (const one of strays) reported.getOrInsert(suite, []).push(one);
  return { reported, damaged };
}

function markOutside(one: CaseResult): CaseResult {
  if (!isHook(one)) return one;
  return { ...one, name: one.name || one.suite, ...(one.status === 'failed' && { outside: true }) };
}
