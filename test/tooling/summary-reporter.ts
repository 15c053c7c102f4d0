import { writeFileSync } from 'node:fs';
import { inspect } from 'node:util';
import type { Reporter, SerializedError, TestModule } from 'vitest/node';

/** Some CI systems keep only the end of the log, so the summary repeats the first errors. */
const EXPLAINED_FAILURES = 3;
/** A message may contain the logs of nodes, which have the cause at their end. */
const SHOWN = { firstLines: 10, lastLines: 20, lineLength: 240, causes: 3 };

interface Failure {
  readonly title: string;
  readonly errors: readonly SerializedError[];
}

/**
 * Writes the result of a step of `scripts/test` to the file `TEST_SUMMARY`: the numbers of passed and failed tests, then
 * the failures. The JSON report of vitest omits errors of hooks in `describe`, unhandled errors, and all causes.
 */
export default class SummaryReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    const passed = modules.flatMap((module) => [...module.children.allTests('passed')]);
    const failures = [
      ...modules.flatMap(failuresOf),
      ...unhandled.map((error) => ({ title: 'an unhandled error', errors: [error] })),
    ];
    const lines = failures.flatMap(({ title, errors: [error] }, at) => [
      `  ${title}`,
      ...(at < EXPLAINED_FAILURES && error ? explain(error) : []).map((line) => `      ${line}`),
    ]);
    const path = process.env['TEST_SUMMARY'] ?? '/dev/stdout';
    writeFileSync(path, [`${passed.length} ${failures.length}`, ...lines, ''].join('\n'));
  }
}

function failuresOf(module: TestModule): Failure[] {
  const file = module.relativeModuleId;
  const outsideTests = [
    { title: `${file}: loading it or a hook failed`, errors: module.errors() },
    ...module.children.allSuites().map((suite) => ({
      title: `${file}: ${suite.fullName}: a hook failed`,
      errors: suite.errors(),
    })),
  ];
  const tests = module.children.allTests('failed').map((test) => ({
    title: `${file}: ${test.fullName}`,
    errors: test.result().errors ?? [],
  }));
  return [...outsideTests.filter(({ errors }) => errors.length > 0), ...tests];
}

/** A test may throw any value, and give any value as a cause. */
function textOf(error: Partial<SerializedError>): string {
  if (typeof error.message !== 'string') return inspect(error);
  return error.stack?.includes(error.message) ? error.stack : error.message;
}

function explain(error: SerializedError, depth = 0): string[] {
  const all = textOf(error)
    .split('\n')
    .filter((line) => !/^\s+at .*(node_modules|node:internal)/.test(line));
  const omitted = all.length - SHOWN.firstLines - SHOWN.lastLines;
  const shown = omitted > 0 ? all.toSpliced(SHOWN.firstLines, omitted, `(${omitted} more lines)`) : all;
  const lines = shown.map((line) => line.slice(0, SHOWN.lineLength));
  const { cause } = error;
  if (!cause || depth === SHOWN.causes) return lines;
  return [...lines, 'caused by:', ...explain(cause, depth + 1)];
}
