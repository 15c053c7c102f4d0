import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import { quote } from '../../../../src/base/quote.ts';
import type { Test } from '../../../../src/testing/test.ts';
import { UsageError } from '../../../client/usage-error.ts';
import type { Framework, StepResult } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { fillTemplate, placeholdersOf } from './command-template.ts';
import { readSeparate, readTogether } from './generic-results.ts';

/** This many names of the length of a path fit into the arguments of a process, and their results into a folder. */
const BATCH_TESTS = 200;

/**
 * `run N NAME...` runs the command, shows its output, and leaves the files that generic-results.ts reads. The `date`
 * of some systems has no fractions of a second.
 */
function runFunction(command: readonly string[]): string {
  return `case $(date +%N) in
  [0-9]*) now() { date +%s.%N; } ;;
  *) now() { perl -MTime::HiRes=time -e 'print time' 2>/dev/null || date +%s; } ;;
esac
run() {
  quorate_to=$QUORATE_TEST_OUT/$1 quorate_start=$(now)
  shift
  export QUORATE_TEST_NAME="$1" QUORATE_TEST_JUNIT="$quorate_to.xml"
  printf '%s\\n' "$1"
  { (${fillTemplate(command)}) 2>&1; echo $? >"$QUORATE_TEST_IN/code"; } | tee "$quorate_to.log"
  read -r quorate_code <"$QUORATE_TEST_IN/code"
  echo "$quorate_code $quorate_start $(now)" >"$quorate_to.end"
  return "$quorate_code"
}`;
}

/** Any suite that has one command to list its tests and one to run them. @throws UsageError */
export function genericFramework(command: readonly string[], list: string): Framework {
  const used = placeholdersOf(command);
  const isTogether = used.has('{tests}') || used.has('{file}');
  if (isTogether && used.has('{test}'))
    throw new UsageError('{test} cannot be used with {tests} or {file}', 'remove one of them');
  const define = runFunction(isTogether || used.has('{test}') ? command : [...command, '{test}']);
  const format = used.has('{junit}') ? 'junit' : 'tap';
  return {
    name: 'generic',
    startupMs: isTogether ? 200 : 20,
    ...((used.has('{tests}') || !isTogether) && { batchTests: BATCH_TESTS }),
    list: { script: `sh -c ${quote(list)} >"$QUORATE_TEST_OUT/tests"` },
    readList,
    run(tests) {
      const names = tests.map(({ id }) => id);
      if (!isTogether) return { script: [define, ...names.map((name, at) => `run ${at} ${quote(name)}`)].join('\n') };
      return { script: `${define}\nrun 0 ${shellWords(names)}`, files: { tests: `${names.join('\n')}\n` } };
    },
    readResults: (tests, step) => (isTogether ? readTogether : readSeparate)(tests, step, format),
  };
}

async function readList({ folder, exitCode }: StepResult): Promise<readonly Test[]> {
  if (exitCode !== 0) throw new Rejection('invalidRequest', `--list failed with exit code ${exitCode}`);
  const text = await readFile(join(folder, 'tests'), 'utf8');
  if (text.includes('\0')) throw new Rejection('invalidRequest', '--list printed a null byte; print one test per line');
  const names = text.split(/\r?\n/).filter((line) => line.trim() !== '');
  return names.map(testOfLine);
}

/** `pkg.Class#method` is a class and a method. Any other line is a suite of its own. */
export function testOfLine(id: string): Test {
  const [, suite = id, name = null] = /^([^#\s]+)#(.+)$/.exec(id) ?? [];
  return { id, suite, name, group: id };
}
