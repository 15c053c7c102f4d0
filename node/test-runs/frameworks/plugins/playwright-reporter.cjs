// Lists and reports the tests of Playwright. Their ids are lines for its `--test-list`.

/** @import { Suite, TestCase, TestError, TestResult } from '@playwright/test/reporter' */
/** @import { CaseResult, Test } from '../../../../src/testing/test.ts' */

const batch = require('./batch.cjs');

const SEPARATOR = ' › ';
/** @type {(error: TestError) => string} */
const textOf = ({ stack, message, value, snippet }) => [stack ?? message ?? value, snippet ?? ''].join('\n');

/**
 * Playwright has no public way to read the mode of a suite.
 * @type {(suite?: Suite) => string[]}
 */
const modesOf = (suite) => (suite ? [suite._parallelMode, ...modesOf(suite.parent)] : []);

/** @type {(test: TestCase) => Test} */
function describe(test) {
  const [, project, suite, ...titles] = test.titlePath();
  const group = (project ? `[${project}]${SEPARATOR}` : '') + suite;
  return { id: [group, ...titles].join(SEPARATOR), group, suite, name: titles.join(SEPARATOR), tags: test.tags };
}

/** @type {(test: TestCase) => string | undefined} */
function idOf(test) {
  const { id, group } = describe(test);
  return [group, id].find((one) => batch.ids.has(one));
}

/** @type {(test: TestCase) => boolean} */
function canRunAlone(test) {
  const modes = modesOf(test.parent);
  const isWanted = batch.split ? batch.split === 'test' : modes.includes('parallel') && !modes.includes('default');
  const fitsLine = test
    .titlePath()
    .slice(3)
    .every((title) => !/^$|^\s|\s$|[\n›]/.test(title));
  // A line also selects the tests of a suite with that title.
  const isUnique = !test.parent.suites.some(({ title }) => title === test.title);
  return isWanted && fitsLine && isUnique && !modes.includes('serial');
}

/** @type {(file: Suite) => Test[]} */
function testsOf(file) {
  const tests = file.allTests();
  if (tests.every(canRunAlone)) return tests.map(describe);
  const { group, suite } = describe(tests[0]);
  return [{ id: group, group, suite, name: null }];
}

/** @type {(test: TestCase, result: TestResult) => CaseResult} */
function caseOf(test, { status, duration, errors, stdout, stderr }) {
  const { suite, name } = describe(test);
  const common = { suite, name, file: batch.pathOf(test.location.file), ms: Math.max(duration, 0) };
  if (status === 'skipped') return { ...common, status };
  if (status === test.expectedStatus) return { ...common, status: 'passed' };
  const message = errors[0]?.message ?? errors[0]?.value ?? 'it was expected to fail, but passed';
  const output = [...errors.map(textOf), stdout.join(''), stderr.join('')].join('\n');
  return { ...common, status: 'failed', message, output };
}

/**
 * After a hook fails, Playwright skips the other tests of its suite. Those that are scheduled separately are not part
 * of the retry, so they get no result and run in another batch.
 * @type {(test: TestCase, result: TestResult) => boolean}
 */
function isConclusive(test, { retry, status }) {
  const wasLeftOut = status === 'skipped' && test.expectedStatus !== 'skipped' && batch.ids.has(describe(test).id);
  return retry === 0 && status !== 'interrupted' && !wasLeftOut;
}

module.exports = class {
  /**
   * @param {unknown} _config
   * @param {Suite} root
   */
  onBegin(_config, root) {
    this.tests = root.allTests().filter(idOf);
    this.tests.map(idOf).forEach(batch.expect);
    if (batch.tests) return;
    // Projects that set up and tear down others run with each batch of those.
    const support = root.suites.map((one) => one.project()).flatMap((one) => [...one.dependencies, one.teardown]);
    const files = root.suites.filter(({ title }) => !support.includes(title)).flatMap(({ suites }) => suites);
    batch.emit('list', { tests: files.flatMap(testsOf) });
  }

  /** @param {TestCase} test */
  onTestBegin(test) {
    this.since = performance.now();
    if (idOf(test)) batch.emit('start', { test: idOf(test), name: describe(test).name });
  }

  /**
   * @param {TestCase} test
   * @param {TestResult} result
   */
  onTestEnd(test, result) {
    const one = caseOf(test, result);
    console.log(one.status, one.name);
    if (!idOf(test)) this.supportFailure ??= one.output;
    else if (isConclusive(test, result))
      batch.finish(idOf(test), Math.max(performance.now() - this.since, one.ms), [one]);
  }

  /** @param {TestError} error */
  onError(error) {
    console.log(textOf(error));
    batch.emit('error', { text: textOf(error) });
  }

  onEnd() {
    if (this.supportFailure === undefined) return;
    const prevented = this.tests.filter(({ results }) => results.length === 0);
    if (prevented.length === 0) batch.emit('error', { text: this.supportFailure });
    const failure = { status: 'failed', ms: 0, message: 'its setup project failed', output: this.supportFailure };
    for (const test of prevented) batch.finish(idOf(test), 0, [{ ...describe(test), ...failure }]);
  }
};
