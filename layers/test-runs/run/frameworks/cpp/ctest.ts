import { existsSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import type { CaseResult } from '../../../../../src/testing/test.ts';
import { readTextOrEmpty } from '../../../../../node/platform/fs/files.ts';
import type { Framework, FrameworkRequest, Observer, TestStep } from '../common/framework.ts';
import { findProgram, shellWords } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { readStepLines } from '../common/step-files.ts';
import { appendLine } from '../common/transcript.ts';
import { buildsIn, IS_LOCAL, namedBuilds, withMovedBuild } from './cmake-build.ts';

const OF_CMAKE = /(?:^|[\s/;&])(?:ctest|cmake)(?:\s|$)/;
const RUNS_CTEST = /^(?:[^#\n]*[ \t/;&(])?(?:ctest|cmake .*(?:--target|-t) test)(?:[\s;)]|$)/m;
const NINJA_TEST = /^[^#\n]*\bninja(?: [^\s;&|]+)* test(?:[\s;)]|$)/m;
const MAY_USE_BUILD = /^(?:g?make|ninja|(?:ba)?sh)$|\//;
const RESULT = /^ *(?:\d+\/\d+ )?Test +#(\d+): (.+?) \.+(?: {3}|\*{3})(\w.{0,99}?) +([\d.]+) sec$/;
const END_OF_OUTPUT = /^ +Start +\d+: |^\d+% tests passed/;
const NOT_DIVIDED = 'the tests of a CMake build are divided only for a plain `ctest -j N`';
const NEXT = 'name a folder that contains it in --root';

const WRAPPER = shellCode(readFileSync(new URL('./ctest-wrapper.sh', import.meta.url), 'utf8'));
const OWN_BUILDS = shellCode(readFileSync(new URL('./own-builds.sh', import.meta.url), 'utf8'));
/**
 * A makefile that every make reads first. It notes the build, because the targets start CTest by an absolute path and
 * so bypass the wrapper.
 */
const NOTE_TARGET = `MAKEFILE_LIST :=
$(and $(filter test% check%,$(MAKECMDGOALS)),$(wildcard CTestTestfile.cmake),$(shell echo "Test project $$(pwd -P)" >>"$$QUORATE_TEST_IN/ctest.log"))
$(and $(wildcard CTestTestfile.cmake),$(shell pwd -P >>"$$QUORATE_TEST_IN/ctest.reached"))
`;
/** A path that may lead out of the project, in a form that a shell expands without running anything. */
const OUTER_PATH = /(?<=^|[\s"'=(]|-[BC]|:-)(?:\/|~\/|\$[A-Za-z_]|\$\{[A-Za-z_]\w*\})[\w./@+-]*/g;

/**
 * Returns a framework that runs the command whole if it starts CTest or may use a build folder of CMake, and otherwise
 * null.
 * @param runWhole returns the framework for a command that is not divided
 */
export function detectCtest(request: FrameworkRequest, runWhole: (reason: NotDivided) => Framework): Framework | null {
  const { command, folder } = request;
  const text = `${command.join(' ')}\n${scriptOf(request)}`;
  const has = (name: string): boolean => existsSync(join(folder, name));
  const runsCtest = RUNS_CTEST.test(text) || (NINJA_TEST.test(text) && has('CMakeLists.txt') && !has('meson.build'));
  const isNamed = runsCtest || OF_CMAKE.test(command.join(' '));
  if (!isNamed && !MAY_USE_BUILD.test(command[0] ?? '')) return null;
  const named = namedBuilds(request);
  const installed = named.length === 0 && (isNamed || has('CMakeLists.txt')) ? buildsIn(folder) : named;
  if (!isNamed && installed.length === 0) return null;
  const whole = runWhole(new NotDivided(NOT_DIVIDED, ctestObserver(request)));
  // If `--test-dir` names a build that this machine lacks, the user means a folder of the worker, as in its image. So
  // the build need not be this run's copy.
  if (named.length === 0 && command.includes('--test-dir')) return { ...whole, installed };
  return { ...expectingOwnBuilds(whole, request), installed };
}

export function ctestObserver(request: FrameworkRequest): Observer {
  return {
    step: (whole) => inOwnBuilds(request, `CTEST_OUTPUT_ON_FAILURE=1 ${shellWords(withoutQuiet(whole))}`),
    readCases: (result) => readCtestOutput(readStepLines(result, 'command.log')),
  };
}

/**
 * Returns a step that runs the script in the worker's copies of the named builds. The step fails if they are missing,
 * whereas CTest would pass.
 */
export function inOwnBuilds(request: FrameworkRequest, script: string): TestStep {
  const { command, folder } = request;
  const checks = namedBuilds(request).map((path) => {
    const message = `workers lack the build folder ${path}; ${NEXT}`;
    const usesOriginal = command.includes(resolve(folder, path)) ? IS_LOCAL : 'false';
    return `${usesOriginal} || quorate_expect_copied_build ${shellWords([path, message])}`;
  });
  return withMovedBuild(folder, { script: [...checks, script].join('\n') });
}

/** Escapes a name for a regular expression of CMake. */
export function escapedForCtest(name: string): string {
  return name.replaceAll(/[\\.+*?()|[\]^$]/g, '\\$&');
}

/** Fails a whole command on a cluster if it has tested a build of other sources. */
export function expectingOwnBuilds(whole: Framework, request: FrameworkRequest): Framework {
  const files = ['Makefile', 'CMakePresets.json', 'CMakeUserPresets.json'].map((name) => join(request.folder, name));
  // A Makefile that CMake has generated is not searched for paths, because they are rewritten when its build is moved.
  const written = files.map((file) => readTextOrEmpty(file)).filter((one) => !one.startsWith('# CMAKE generated'));
  const text = [...request.command, scriptOf(request), ...written].join('\n');
  const paths = Array.from(new Set(text.match(OUTER_PATH)), (path) => `"${path.replace('~', '$HOME')}"`);
  const checked = (step: TestStep): TestStep => ({
    ...step,
    files: { ...step.files, ctest: `#!/bin/sh\n${WRAPPER}`, 'ctest.mk': NOTE_TARGET },
    script: [
      OWN_BUILDS,
      `${IS_LOCAL} || quorate_note_builds`,
      `(${step.script}\n) || exit`,
      `quorate_note_paths ${paths.join(' ')}`,
      `${IS_LOCAL} || quorate_expect_own_builds ${quote(NEXT)}`,
    ].join('\n'),
  });
  return { ...whole, run: (tests) => checked(whole.run(tests)) };
}

/** Returns the text of the script that the command starts, or an empty string if it starts none. */
function scriptOf({ command, folder }: FrameworkRequest): string {
  const path = resolve(folder, command.find((word) => !/^(?:(?:ba)?sh$|-)/.test(word)) ?? '');
  const text = existsSync(path) && statSync(path).size < LIMITS.testScannedBytes ? readTextOrEmpty(path) : '';
  return text.includes('\0') ? '' : text;
}

/**
 * Removes the flags that silence CTest, because only its output has the cases. The words after `--test-command` belong
 * to another program, so such a command stays unchanged.
 */
function withoutQuiet(command: readonly string[]): readonly string[] {
  const found = findProgram(command, /^ctest$/);
  if (found === null || found.args.includes('--test-command')) return command;
  return [...found.program, ...found.args.filter((word) => word !== '-Q' && word !== '--quiet')];
}

/**
 * Reads the cases from the output of CTest. Its JUnit XML is not used, because that cannot be requested through make or
 * ninja, and reports a missing program as skipped.
 */
export async function readCtestOutput(lines: AsyncIterable<string>): Promise<readonly CaseResult[]> {
  const cases = new Map<string, CaseResult>();
  let current = { output: '' };
  for await (const line of lines) {
    const [, number, name = '', outcome = '', seconds] = RESULT.exec(stripVTControlCharacters(line)) ?? [];
    if (number !== undefined) {
      const status = statusOf(outcome);
      const selector = ['-R', `^${escapedForCtest(name)}$`];
      const result = {
        suite: '',
        name,
        status,
        ms: Math.round(Number(seconds) * 1000) || 0,
        output: '',
        ...(status === 'failed' && { message: outcome, selector }),
      };
      // With `--repeat`, the last result counts.
      cases.set(`${number} ${name}`, result);
      current = result;
    } else if (END_OF_OUTPUT.test(line)) current = { output: '' };
    else appendLine(current, line);
  }
  return [...cases.values()];
}

function statusOf(outcome: string): CaseResult['status'] {
  if (outcome === 'Passed') return 'passed';
  return /^Skipped|\(Disabled\)/.test(outcome) ? 'skipped' : 'failed';
}
