import { existsSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { quote } from '../../../../../src/base/text.ts';
import type { CaseResult } from '../../../../../src/testing/test.ts';
import { readTextOrEmpty } from '../../../../../node/platform/fs/files.ts';
import type { Framework, FrameworkRequest, TestStep } from '../common/framework.ts';
import { findProgram, shellWords } from '../common/invocation.ts';
import { NotDivided, type Observer } from '../common/not-divided.ts';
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

/**
 * A wrapper that is the first `ctest` on PATH. It asks CTest which build the arguments lead to, and notes the answer in
 * a log that no flag silences.
 */
const NOTE_BUILD = `#!/bin/sh
(for word; do
  shift
  case $word in --preset* | --test-dir*) set -- "$@" "$word" ;; esac
  case $flag in --preset | --test-dir) set -- "$@" "$word" ;; esac
  flag=$word
done
"$QUORATE_CTEST" "$@" -N -O "$0.$$" && [ $# != 0 -o -f CTestTestfile.cmake ] && cat "$0.$$" >>"$0.log") >/dev/null 2>&1
exec "$QUORATE_CTEST" "$@"`;
/**
 * A makefile that every make reads first. It notes the build, because the targets start CTest by an absolute path and
 * so bypass the wrapper.
 */
const NOTE_TARGET = `MAKEFILE_LIST :=
$(and $(filter test% check%,$(MAKECMDGOALS)),$(wildcard CTestTestfile.cmake),$(shell echo "Test project $$(pwd -P)" >>"$$QUORATE_TEST_IN/ctest.log"))
$(and $(wildcard CTestTestfile.cmake),$(shell pwd -P >>"$$QUORATE_TEST_IN/ctest.reached"))
`;
const NOTE_BUILDS = `if ! ${IS_LOCAL} && QUORATE_CTEST=$(command -v ctest); then
  chmod +x "$QUORATE_TEST_IN/ctest" && export QUORATE_CTEST PATH="$QUORATE_TEST_IN:$PATH"
  export MAKEFILES="$QUORATE_TEST_IN/ctest.mk $MAKEFILES"
fi`;
const USED_BUILDS = `cat "$QUORATE_TEST_IN/ctest.log" "$QUORATE_TEST_OUT/command.log" 2>/dev/null | LC_ALL=C sed -n 's/^Test project //p'`;
/** A path that may lead out of the project, in a form that a shell expands without running anything. */
const OUTER_PATH = /(?<=^|[\s"'=(]|-[BC]|:-)(?:\/|~\/|\$[A-Za-z_]|\$\{[A-Za-z_]\w*\})[\w./@+-]*/g;
/**
 * A script that prints the builds outside of the project that were tested. Ninja and an absolute `ctest` leave no
 * record of ours, but CTest writes into the folder `Testing` of the build.
 */
const REACHED_BUILDS = `sort -u "$QUORATE_TEST_IN/ctest.reached" | while IFS= read -r build; do
  [ -f "$build/CTestTestfile.cmake" ] && build=$(cd "$build" && pwd -P) || continue
  case $build in "$_work"/*) continue ;; esac
  [ -z "$(find "$build/Testing" -newer "$QUORATE_TEST_IN/began")" ] || echo "$build"
done 2>/dev/null`;
/**
 * A script that fails if a tested build is not the worker's copy. A preset or a script may lead to a folder of the
 * machine, with a build of other sources. The moved copy is already gone when this runs.
 */
const EXPECT_OWN_BUILDS = `${IS_LOCAL} || { ${USED_BUILDS}; ${REACHED_BUILDS}; } | while IFS= read -r build; do
  source=$(sed -n 's/^# Source directory: //p' "$build/CTestTestfile.cmake" 2>/dev/null)
  [ ! -d "$build" ] || case \${source:-$build}/ in "$_work"/* | "$(cat "$QUORATE_TEST_IN/project.moved" 2>&1)"/*) ;;
    *) echo "the build folder $build is not this run's copy; ${NEXT}"; exit 1 ;;
  esac
done`;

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
    return `${usesOriginal} || case $(cd ./${quote(path)} && [ -f CMakeCache.txt ] && pwd -P)/ in "$copy"/*) ;; *) echo ${quote(message)}; exit 1 ;; esac`;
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
  const note = `for build in ${paths.join(' ')}; do
  case $build in /?*) printf '%s\\n' "$build" "$build"/build* ;; esac
done >>"$QUORATE_TEST_IN/ctest.reached"`;
  const checked = (step: TestStep): TestStep => ({
    ...step,
    files: { ...step.files, ctest: NOTE_BUILD, 'ctest.mk': NOTE_TARGET },
    script: `${NOTE_BUILDS}\n(${step.script}\n) || exit\n${note}\n${EXPECT_OWN_BUILDS}`,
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
