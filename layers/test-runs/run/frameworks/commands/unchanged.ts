import type { CaseResult } from '../../../../../src/testing/test.ts';
import type { Framework, FrameworkRequest, TestStepResult } from '../common/framework.ts';
import { isFailed, readResults } from '../common/plugin-events.ts';
import { readExitCode, readStepLines } from '../common/step-files.ts';
import { resultOfCommand, runningWhole, testOfCommand, withoutSummary } from './whole-command.ts';

const PYTHON_FRAMEWORK = /^(?:pytest|unittest)$/;
/** The exit code of pytest and unittest if they find no tests. */
const PYTHON_NO_TESTS = 5;
/** A shell adds this to the number of the signal that has killed a process. */
const SIGNAL_BASE = 128;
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
  // Before version 1.61, the configuration that Playwright passes to reporters omits `failOnFlakyTests`.
  const failsOnFlaky = command.includes('--fail-on-flaky-tests');
  return {
    ...whole,
    name,
    installed,
    ...(updatesFiles && { updatesFiles }),
    // The exit code says whether the framework accepts a run without tests.
    configured: () => ({ allowsEmpty: true, ...(failsOnFlaky && { forbidsRetries: true }) }),
    lacksTests: (result) => lacksTests(name, id, result),
    async readResults(tests, result) {
      const { cases, error } = await readObserved(id, result);
      if (await lacksTests(name, id, result)) return { results: new Map([[id, { ms: 0, cases }]]) };
      if (result.timeout && cases.length > 0) {
        const failure = { message: `it ${result.timeout}`, output: result.output };
        return { results: new Map([[id, resultOfCommand(testOfCommand(id), { ms: 0, cases, failure })]]) };
      }
      const read = await whole.readResults(tests, result);
      const ended = read.results.get(id);
      if (ended === undefined) return read;
      if (cases.length > 0 && !cases.some(isFailed) && isOwnFailure(result.exitCode))
        return { results: new Map([[id, withoutSummary(ended)]]), ...(error !== undefined && { error }) };
      if (ended.cases.some(isFailed)) return { ...read, ...(error !== undefined && { error }) };
      // A command that passes without cases gets one for itself, which would count as a test here.
      return { results: new Map([[id, { ...ended, cases: ended.cases.filter((one) => one.name !== id) }]]) };
    },
  };
}

/**
 * Returns whether a framework has ended with a failure, and was not killed. If no case has failed, that is the verdict
 * of a check such as `--fail-on-flaky`. It then fails the run as an error, because a retry could hide it.
 */
function isOwnFailure(exitCode: number | null): boolean {
  return exitCode !== null && exitCode > 0 && exitCode <= SIGNAL_BASE;
}

/** Returns the cases that the plugin has reported, and an error that no retry may hide. */
async function readObserved(
  id: string,
  result: TestStepResult,
): Promise<{ readonly cases: readonly CaseResult[]; readonly error: string | undefined }> {
  const { results, error } = await readResults([testOfCommand(id)], result);
  return { cases: results.get(id)?.cases ?? [], error };
}

async function lacksTests(framework: string, id: string, result: TestStepResult): Promise<boolean> {
  const exitCode = await readExitCode(result, 'command');
  if (exitCode === null || exitCode === 0 || (await readObserved(id, result)).cases.length > 0) return false;
  return PYTHON_FRAMEWORK.test(framework) ? exitCode === PYTHON_NO_TESTS : await printsNoTests(result);
}

/** Returns whether the lack of tests is the first error. Playwright also reports it after files have failed to load. */
async function printsNoTests(result: TestStepResult): Promise<boolean> {
  for await (const line of readStepLines(result, 'command.log')) {
    if (NO_TESTS.test(line)) return true;
    if (line.includes('Error')) return false;
  }
  return false;
}
