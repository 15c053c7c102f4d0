import type { Framework, FrameworkRequest, TestStepResult } from '../common/framework.ts';
import { readResults } from '../common/plugin-events.ts';
import { readExitCode, readStepLines } from '../common/step-files.ts';
import { runningWhole, testOfCommand } from './whole-command.ts';

const PYTHON_FRAMEWORK = /^(?:pytest|unittest)$/;
/** The exit code of pytest and unittest if they find no tests. */
const PYTHON_NO_TESTS = 5;
/** What jest, vitest, mocha and Playwright print if they find no tests. */
const NO_TESTS = /No test(?:s| files) found/;

/**
 * Returns the framework that runs all tests of a start as they run alone: without a listing, and in their own processes.
 * They are one test with this id, which a retry repeats without the script.
 * @param found the framework that would divide the tests
 */
export function unchanged({ command, folder }: FrameworkRequest, found: Framework, id: string): Framework {
  const { name, observer, installed = [], updatesFiles } = found;
  const whole = runningWhole({ id, command, folder }, null, observer);
  const lacksTests = async (result: TestStepResult): Promise<boolean> => {
    const exitCode = await readExitCode(result, 'command');
    if (exitCode === null || exitCode === 0) return false;
    const { results } = await readResults([testOfCommand(id)], result);
    if (results.get(id)?.cases.length) return false;
    return PYTHON_FRAMEWORK.test(name) ? exitCode === PYTHON_NO_TESTS : await printsNoTests(result);
  };
  return {
    ...whole,
    name,
    installed,
    ...(updatesFiles && { updatesFiles }),
    lacksTests,
    readResults: async (tests, result) =>
      (await lacksTests(result))
        ? { results: new Map([[id, { ms: 0, cases: [] }]]) }
        : await whole.readResults(tests, result),
  };
}

/** Returns whether the lack of tests is the first error. Playwright also reports it after files have failed to load. */
async function printsNoTests(result: TestStepResult): Promise<boolean> {
  for await (const line of readStepLines(result, 'command.log')) {
    if (NO_TESTS.test(line)) return true;
    if (line.includes('Error')) return false;
  }
  return false;
}
