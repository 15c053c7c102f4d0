/** Receives the files that the user has selected, and lists them or returns those of the batch. */
export const JEST_SEQUENCER = String.raw`
const batch = require('./batch.cjs');

const idOf = ({ context, path }) => batch.groupOf(context.config.displayName?.name, path);

module.exports = class {
  static idOf = idOf;

  sort(files) {
    if (!batch.tests) {
      const tests = files.map((one) => ({ id: idOf(one), group: idOf(one), suite: batch.pathOf(one.path), name: null }));
      batch.emit('list', { tests: tests.sort((a, b) => (a.id < b.id ? -1 : 1)) });
    }
    const selected = files.filter((file) => batch.ids.has(idOf(file)));
    selected.map(idOf).forEach(batch.expect);
    return selected;
  }

  allFailedTests() {
    throw new Error('--onlyFailures cannot be used; use --failed-first of quorate');
  }

  cacheResults() {}
};
`;

/** Reports the results of jest 29 or newer. */
export const JEST_REPORTER = String.raw`
const batch = require('./batch.cjs');
const { idOf } = require('./sequencer.cjs');

module.exports = class {
  onTestFileStart(file) {
    this.since = performance.now();
    batch.emit('start', { test: idOf(file) });
  }

  onTestCaseStart(file, { fullName }) {
    batch.emit('start', { test: idOf(file), name: fullName });
  }

  onTestCaseResult(_file, { status, fullName }) {
    console.log(status, fullName);
  }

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
    batch.finish(idOf(file), performance.now() - this.since, cases.map((one) => ({ ...one, suite, file: suite })));
  }
};
`;
