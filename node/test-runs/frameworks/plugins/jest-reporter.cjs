// Reports the results of jest 29 or newer.

/** @import { AggregatedResult, Test, TestCaseResult, TestResult } from '@jest/reporters' */

const { stripVTControlCharacters } = require('node:util');
const batch = require('./batch.cjs');
const { idOf } = require('./jest-sequencer.cjs');
require('./jest-coverage.cjs');

/** @type {(file: Test) => boolean} */
const claim = (file) => batch.claim(batch.unitOf.get(idOf(file)));

/** The first line of a failed expectation only repeats the call. @type {(text: string | undefined) => string} */
function reasonOf(text = '') {
  const [first, ...rest] = stripVTControlCharacters(text).trim().split('\n');
  const values = rest.filter((line) => /^(Expected|Received)\b.*: /.test(line)).slice(0, 2);
  return [first.replace(/ \/\/ .*/, ''), ...values].join('; ');
}

// A failure of the global teardown shows only in the exit code, where a failed test would hide it.
process.on('exit', () => {
  const [began, ended] = ['start', 'end'].map((mark) => performance.getEntriesByName(`jest/globalTeardown:${mark}`));
  if (began.length > ended.length) batch.emit('error', { text: 'the global teardown of jest failed' });
});

module.exports = class {
  /** @param {Test} file */
  onTestFileStart(file) {
    // A reporter has no other way to keep a file from running.
    if (!claim(file)) throw new Error('another worker has taken this file');
    process.env.JEST_WORKER_ID = String(batch.worker);
    this.since = performance.now();
    batch.emit('start', { test: idOf(file) });
  }

  /**
   * @param {Test} file
   * @param {{ fullName: string }} started
   */
  onTestCaseStart(file, { fullName }) {
    batch.emit('start', { test: idOf(file), name: fullName });
  }

  /**
   * @param {Test} _file
   * @param {TestCaseResult} result
   */
  onTestCaseResult(_file, { status, fullName }) {
    console.log(status, fullName);
  }

  /**
   * @param {Test} file
   * @param {TestResult} result
   * @param {AggregatedResult} total
   */
  onTestFileResult(file, { testResults, testExecError, failureMessage, console: logs = [] }, total) {
    if (!claim(file)) {
      total.testResults.pop();
      for (const count of ['numRuntimeErrorTestSuites', 'numFailedTestSuites', 'numTotalTestSuites']) total[count] -= 1;
      return;
    }
    const suite = batch.pathOf(file.path);
    const printed = logs.map(({ message }) => message);
    const failure = (message, texts) => ({
      status: 'failed',
      message: reasonOf(message),
      output: [...texts, ...printed].join('\n'),
    });
    const cases = testResults.map(({ fullName, status, duration, failureMessages }) => ({
      name: fullName,
      ms: duration ?? 0,
      status: status === 'passed' ? status : 'skipped',
      ...(status === 'failed' && {
        ...failure(failureMessages[0], failureMessages),
        selector: [suite, '-t', batch.escaped(fullName)],
      }),
    }));
    if (testExecError) {
      const message = testExecError.message || testExecError.stack;
      cases.push({ name: suite, ms: 0, outside: true, selector: [suite], ...failure(message, [failureMessage]) });
    }
    batch.finish(
      idOf(file),
      performance.now() - this.since,
      cases.map((one) => ({ ...one, suite, file: suite })),
    );
  }

  /**
   * @param {unknown} _contexts
   * @param {AggregatedResult} total
   */
  onRunComplete(_contexts, { snapshot: { failure, uncheckedKeysByFile, filesRemovedList = [] } }) {
    const files = [...uncheckedKeysByFile.map(({ filePath }) => filePath), ...filesRemovedList].map(batch.pathOf);
    if (failure && files.length > 0) batch.emit('error', { text: `obsolete snapshots of ${files.join(', ')}` });
  }
};
