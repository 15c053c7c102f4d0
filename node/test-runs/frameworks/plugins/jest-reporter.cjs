// Reports the results of jest 29 or newer.

/** @import { Test, TestCaseResult, TestResult } from '@jest/reporters' */

const batch = require('./batch.cjs');
const { idOf } = require('./jest-sequencer.cjs');

module.exports = class {
  /** @param {Test} file */
  onTestFileStart(file) {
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
   */
  onTestFileResult(file, { testResults, testExecError, failureMessage, console: logs = [] }) {
    const suite = batch.pathOf(file.path);
    const printed = logs.map(({ message }) => message);
    const failure = (message, texts) => ({ status: 'failed', message, output: [...texts, ...printed].join('\n') });
    const cases = testResults.map(({ fullName, status, duration, failureMessages }) => ({
      name: fullName,
      ms: duration ?? 0,
      status: status === 'passed' ? status : 'skipped',
      ...(status === 'failed' && failure(failureMessages[0], failureMessages)),
    }));
    if (testExecError) {
      const message = testExecError.message || testExecError.stack || undefined;
      cases.push({ name: suite, ms: 0, outside: true, ...failure(message, [failureMessage]) });
    }
    batch.finish(
      idOf(file),
      performance.now() - this.since,
      cases.map((one) => ({ ...one, suite, file: suite })),
    );
  }
};
