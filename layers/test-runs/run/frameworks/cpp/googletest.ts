import { randomInt } from 'node:crypto';
import { createReadStream, statSync } from 'node:fs';
import { isAbsolute, relative, resolve } from 'node:path';
import { quote } from '../../../../../src/base/text.ts';
import type { BatchResults, CaseResult, Test, TestResult } from '../../../../../src/testing/test.ts';
import type { Framework, FrameworkRequest, TestStep, TestStepResult } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { withLogFiles, readExitCode, readStepLines } from '../common/step-files.ts';
import { summaryOf, Transcript, withDetails } from '../common/transcript.ts';
import { IS_LOCAL, namedBuilds, withMovedBuild } from './cmake-build.ts';

/**
 * The text that identifies a program of GoogleTest, which either contains the library's help text or loads the library.
 */
const SIGNATURE = /--gtest_list_tests|libgtest/;
const REPLACED_FLAG = /^--gtest_(?:brief|color|print_time|output|fail_fast)\b/;
const OUTPUT = '--gtest_output=';
const ENVIRONMENT = `unset GTEST_BRIEF GTEST_COLOR GTEST_PRINT_TIME GTEST_OUTPUT GTEST_FAIL_FAST
unset GTEST_TOTAL_SHARDS GTEST_SHARD_INDEX`;
const EVENT = /\[ +(?<action>RUN|OK|FAILED|SKIPPED) +\] (?<id>[^\s,]+)(?:.* \((?<ms>\d+) ms\))?/;
const STATUSES: Readonly<Record<string, 'passed' | 'skipped'>> = { OK: 'passed', SKIPPED: 'skipped' };
const FAILED_ASSERTION = /: Failure$/;
/** The place of an assertion, and the lines that explain it. */
const ASSERTION = /^(.+):\d+: Failure\n((?:.+\n){0,5})/m;
const LARGEST_SEED = 99_999;

export async function detectGoogleTest(request: FrameworkRequest): Promise<Framework | null> {
  const { command, folder, name, split } = request;
  const [program = '', ...args] = command;
  const path = program.includes('/') ? resolve(folder, program) : null;
  const isNamed = name === 'gtest' || args.some((word) => word.startsWith('--gtest_'));
  if (!isNamed && (path === null || !(await hasSignature(path)))) return null;
  const inProject = path?.startsWith(`${folder}/`) ? relative(folder, path) : null;
  const words = [inProject === null ? program : `./${inProject}`, ...args.filter((word) => !REPLACED_FLAG.test(word))];
  // All batches use one seed, because a retry in another order would hide a failure that `--gtest_shuffle` has found.
  const seed = `export GTEST_RANDOM_SEED=\${GTEST_RANDOM_SEED:-${randomInt(1, LARGEST_SEED)}}`;
  const start = `${ENVIRONMENT}\n${seed}\n${shellWords(words)}`;
  const builds = namedBuilds({ command: [program], folder });
  // Most programs do not use the paths in their build, so they may run even if the build cannot be moved. That is not
  // allowed on a cluster machine that has the user's path too, where they could load another checkout's files.
  const mayStay = `${IS_LOCAL} || [ ! -e ${quote(folder)} ]`;
  const moved = (step: TestStep): TestStep => (builds.length > 0 ? withMovedBuild(folder, step, mayStay) : step);
  return {
    name: 'gtest',
    startupMs: 50,
    sharesProcess: true,
    installed: inProject === null ? builds : [...builds, inProject],
    list: moved({ script: `${start} --gtest_list_tests >"$QUORATE_TEST_OUT/list"` }),
    async readList(result) {
      const tests = await readList(result);
      if (result.exitCode !== 0 || tests.length === 0)
        throw new NotDivided('it lists no tests', { step: (whole) => moved({ script: shellWords(whole) }) });
      return tests.map((test) => (split === 'test' ? test : { ...test, unit: test.suite }));
    },
    run(tests) {
      const step = moved({
        script: withLogFiles(`${start} ${outputFlag(request)} --gtest_flagfile="$QUORATE_TEST_IN/flags"`, 'gtest'),
        files: { flags: `--gtest_filter=${tests.map(({ id }) => id).join(':')}\n` },
      });
      return { ...step, script: `quorate_start=$PWD\n${step.script}` };
    },
    readResults,
  };
}

/**
 * Returns the flag that writes the user's report, or an empty string unless a later step of a script may read that. The
 * path is absolute, because the program may run in a further copy of the project.
 */
function outputFlag({ command, env, isFollowed }: FrameworkRequest): string {
  const output = command.findLast((word) => word.startsWith(OUTPUT))?.slice(OUTPUT.length) ?? env?.['GTEST_OUTPUT'];
  const [, format, path = `test_detail.${format}`] = /^(xml|json)(?::(.*))?$/s.exec(output ?? '') ?? [];
  if (!isFollowed || format === undefined) return '';
  return `${OUTPUT}${format}:${isAbsolute(path) ? '' : '"$quorate_start"/'}${quote(path)}`;
}

async function hasSignature(path: string): Promise<boolean> {
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return false;
  let text = '';
  for await (const piece of createReadStream(path, 'latin1') as AsyncIterable<string>) {
    text = text.slice(-SIGNATURE.source.length) + piece;
    if (SIGNATURE.test(text)) return true;
  }
  return false;
}

async function readList(result: TestStepResult): Promise<readonly Test[]> {
  const tests: Test[] = [];
  let suite = '';
  for await (const line of readStepLines(result, 'list')) {
    // What the program prints at its start may precede the first suite in the same line.
    suite = /^(?! )(?:.*? )??(\S+)\.(?: {2}#|$)/.exec(line)?.[1] ?? suite;
    const name = /^ {2}(\S+)(?: {2}#|$)/.exec(line)?.[1];
    if (name !== undefined && suite !== '') tests.push({ id: `${suite}.${name}`, suite, name, group: suite });
  }
  return tests;
}

async function readResults(tests: readonly Test[], result: TestStepResult): Promise<BatchResults> {
  const exitCode = await readExitCode(result, 'gtest');
  const read = withDetails((await readOutput(tests, readStepLines(result, 'gtest.log'))).conclude(exitCode), detailsOf);
  // Disabled tests count as skipped only after a normal exit. With `--gtest_also_run_disabled_tests`, a crash may be
  // the reason why they have not run.
  if (exitCode !== 0 && exitCode !== 1) return read;
  const disabled = tests.filter(({ id }) => /(?:^|[./])DISABLED_/.test(id));
  return { ...read, results: new Map([...disabled.map(skipped), ...read.results]) };
}

function detailsOf({ status, output = '' }: CaseResult, id: string): Partial<CaseResult> {
  // The reason of `GTEST_SKIP()` follows the line with its place.
  if (status === 'skipped') return { message: summaryOf(output.replace(/^.*?: Skipped$/ms, '')), output: '' };
  if (status !== 'failed') return {};
  const [, file, reason] = ASSERTION.exec(output) ?? [];
  const message = reason && summaryOf(reason.replaceAll(/\s+/g, ' '));
  return { selector: [`--gtest_filter=${id}`], ...(file && { file }), ...(message && { message }) };
}

function skipped({ id, suite, name }: Test): readonly [string, TestResult] {
  return [id, { ms: 0, cases: [{ suite, name: name ?? id, status: 'skipped', ms: 0, message: 'disabled' }] }];
}

async function readOutput(tests: readonly Test[], lines: AsyncIterable<string>): Promise<Transcript> {
  const transcript = new Transcript(tests);
  const byId = new Map(tests.map((test) => [test.id, test]));
  for await (const line of lines) {
    const event = EVENT.exec(line);
    const { action = '', id = '', ms = '0' } = event?.groups ?? {};
    const test = byId.get(id);
    if (action === 'RUN' && test !== undefined) transcript.start(test, test.name ?? id);
    else if (event !== null && transcript.current?.test.id === id) {
      if (event.index > 0) transcript.print(line.slice(0, event.index));
      transcript.end(STATUSES[action] ?? 'failed', Number(ms));
    } else {
      transcript.hasFailedOutside ||= transcript.current === null && FAILED_ASSERTION.test(line);
      transcript.print(line);
    }
  }
  return transcript;
}
