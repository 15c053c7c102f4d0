import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { quote } from '../../../../src/base/text.ts';
import type { CaseResult } from '../../../../src/testing/test.ts';
import type { FrameworkRequest } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { NotDivided, type Observer } from '../common/not-divided.ts';
import { readStepLines } from '../common/step-files.ts';
import { appendLine } from '../common/transcript.ts';
import { buildsIn, namedBuilds, withMovedBuild } from './cmake-build.ts';

const OF_CMAKE = /(?:^|[\s/;&])(?:ctest|cmake)(?:\s|$)/;
const MAY_USE_BUILD = /^(?:g?make|ninja|(?:ba)?sh)$|\//;
const RESULT = /^ *(?:\d+\/\d+ )?Test +#(\d+): (.+?) \.+(?: {3}|\*{3})(\w.{0,99}?) +([\d.]+) sec$/;
const END_OF_OUTPUT = /^ +Start +\d+: |^\d+% tests passed/;

/**
 * CTest, and any other command that may use a build folder of CMake. Fixtures, locks and `DEPENDS` hold only within one
 * process of CTest, so it is never divided.
 */
export function detectCtest(request: FrameworkRequest): { reason: NotDivided; installed: readonly string[] } | null {
  const { command, folder } = request;
  const isNamed = OF_CMAKE.test(command.join(' '));
  if (!isNamed && !MAY_USE_BUILD.test(command[0] ?? '')) return null;
  const named = namedBuilds(request);
  const installed =
    named.length === 0 && (isNamed || existsSync(join(folder, 'CMakeLists.txt'))) ? buildsIn(folder) : named;
  if (!isNamed && installed.length === 0) return null;
  // CTest passes if it finds no tests.
  const checks = named.map((path) => {
    const message = `workers lack the build folder ${path}; name a folder that contains it in --root`;
    return `case $(cd ./${quote(path)} && [ -f CMakeCache.txt ] && pwd -P)/ in "$_work"/*) ;; *) echo ${quote(message)}; exit 1 ;; esac`;
  });
  const observer: Observer = {
    step: (whole) =>
      withMovedBuild({ script: [...checks, `CTEST_OUTPUT_ON_FAILURE=1 ${shellWords(whole)}`].join('\n') }),
    readCases: (result) => readCtestOutput(readStepLines(result, 'command.log')),
  };
  return { reason: new NotDivided('the tests of a CMake build are not divided', observer), installed };
}

/** Its JUnit XML cannot be requested through make or ninja, and reports a missing program as skipped. */
export async function readCtestOutput(lines: AsyncIterable<string>): Promise<readonly CaseResult[]> {
  const cases = new Map<string, CaseResult>();
  let current = { output: '' };
  for await (const line of lines) {
    const [, number, name = '', outcome = '', seconds] = RESULT.exec(stripVTControlCharacters(line)) ?? [];
    if (number !== undefined) {
      const status = outcome === 'Passed' ? 'passed' : /^Skipped|\(Disabled\)/.test(outcome) ? 'skipped' : 'failed';
      const selector = ['-R', `^${name.replaceAll(/[\\.+*?()|[\]^$]/g, '\\$&')}$`];
      const one = { suite: '', name, status, ms: Math.round(Number(seconds) * 1000) || 0, output: '' } as const;
      // With `--repeat`, the last result counts.
      cases.set(
        `${number} ${name}`,
        (current = { ...one, ...(status === 'failed' && { message: outcome, selector }) }),
      );
    } else if (END_OF_OUTPUT.test(line)) current = { output: '' };
    else appendLine(current, line);
  }
  return [...cases.values()];
}
