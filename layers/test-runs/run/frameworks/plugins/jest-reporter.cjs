// Reports the results of jest.

/** @import { AggregatedResult, Test, TestResult } from '@jest/reporters' */

const { stripVTControlCharacters } = require('node:util');
const batch = require('./batch.cjs');
const { enterPhase, idOf, loaded, saveCoverage } = require('./jest-sequencer.cjs');

if (!batch.whole) batch.numberChildren('JEST_WORKER_ID');

/** Interrupts jest, which then ends as usual. A reporter has no other way to keep files from running. */
async function interrupt() {
  // Without this wait, jest would drop the result of the previous file.
  await new Promise(setImmediate);
  for (const watcher of loaded('jest-watcher')) watcher.exports.TestWatcher.prototype.isInterrupted = () => true;
  throw new Error('another worker has taken this file');
}

/** @type {(text: string) => string} */
const withoutOwnFrames = (text) => String(text).replace(/\n +at .*(node_modules\/@?jest|node:internal|\(<anon).*/g, '');

/**
 * Returns the message of a failure. The first line of a failed expectation only repeats the call, so the values are
 * added.
 * @type {(text: string | undefined) => string}
 */
function reasonOf(text = '') {
  const [first, ...rest] = stripVTControlCharacters(text).trim().split('\n');
  const values = rest.filter((line) => /^(Expected|Received)\b.*: /.test(line)).slice(0, 2);
  return [first.replace(/ \/\/ .*/, ''), ...values].join('; ');
}

/**
 * Returns what the test at `ownLine` has printed. jest collects the output of a whole file, so this leaves out each
 * message whose stack trace shows that it comes from another test.
 * @type {(result: TestResult, ownLine: number | undefined) => string[]}
 */
function printedBy({ testFilePath, testResults, console: logs }, ownLine) {
  const starts = [...new Set(testResults.map(({ location }) => location?.line))];
  const isOwn = ({ origin }) => {
    const line = parseInt(origin.split(`${testFilePath}:`).at(-1));
    const start = Math.max(0, ...starts.filter((one) => one <= line));
    return !ownLine || start === 0 || start === ownLine;
  };
  return (logs ?? []).filter(isOwn).map(({ message }) => message);
}

/** @type {(result: TestResult) => string[]} */
function printedOutsideOfFailures(result) {
  const failed = result.testResults.filter(({ status }) => status === 'failed');
  const shown = new Set(failed.flatMap(({ location }) => printedBy(result, location?.line)));
  return result.testExecError ? [] : printedBy(result, undefined).filter((message) => !shown.has(message));
}

// A failure of the global teardown shows only in the exit code, where a quarantined test would hide it.
process.on('exit', () => {
  const [began, ended] = ['start', 'end'].map((mark) => performance.getEntriesByName(`jest/globalTeardown:${mark}`));
  if (began.length > ended.length) batch.emit('error', { text: 'the global teardown of jest failed' });
});

/**
 * Reports a missed coverage threshold as an error. Otherwise it would show only in the exit code, where a quarantined
 * test would hide it.
 */
function watchThresholds({ CoverageReporter: { prototype } }) {
  const { getLastError } = prototype;
  prototype.getLastError = function () {
    const error = getLastError.call(this);
    if (error) batch.emit('error', { text: error.message });
    return error;
  };
}

module.exports = class {
  /** @type {Map<string, number>} */
  since = new Map();

  // jest creates its reporters after the global setup, and before it decides how many processes to start.
  constructor() {
    enterPhase('tests');
  }

  /** @param {Test} file */
  async onTestStart(file) {
    this.since.set(idOf(file), performance.now());
    if (batch.whole) return;
    if (!batch.claim(batch.unitOf.get(idOf(file)))) await interrupt();
    process.env.JEST_WORKER_ID = String(batch.worker);
    batch.start(idOf(file));
  }

  /**
   * @param {Test} file
   * @param {{ fullName: string }} started
   */
  onTestCaseStart(file, { fullName }) {
    batch.start(idOf(file), fullName);
  }

  /**
   * @param {Test} file
   * @param {TestResult} result
   */
  onTestResult(file, result) {
    const { testResults, testExecError, failureMessage } = result;
    const suite = batch.pathOf(file.path);
    const failure = (message, texts, line) => ({
      status: 'failed',
      message: reasonOf(message),
      output: [...texts.map(withoutOwnFrames), ...printedBy(result, line)].join('\n'),
    });
    const cases = testResults.map(({ title, fullName = title, status, duration, failureMessages, location }) => ({
      name: fullName,
      ms: duration ?? 0,
      status: status === 'passed' ? status : 'skipped',
      ...(status === 'failed' && {
        ...failure(failureMessages[0], failureMessages, location?.line),
        pattern: `^${batch.escaped(fullName)}$`,
        selector: [suite, '-t', `^${batch.escaped(fullName)}$`],
      }),
    }));
    if (testExecError) {
      const message = testExecError.message || testExecError.stack;
      cases.push({ name: suite, ms: 0, outside: true, selector: [suite], ...failure(message, [failureMessage]) });
    }
    batch.showOutput(suite, printedOutsideOfFailures(result).join('\n'));
    batch.finish(
      idOf(file),
      performance.now() - this.since.get(idOf(file)) || 0,
      cases.map((one) => ({ ...one, suite, file: suite })),
    );
  }

  /**
   * @param {unknown} _contexts
   * @param {AggregatedResult} total
   */
  onRunComplete(_contexts, total) {
    enterPhase('globalHooks');
    const { failure, uncheckedKeysByFile = [], filesRemovedList = [] } = total.snapshot;
    // The reporter of the coverage comes after this one.
    if (batch.tests) process.on('exit', () => total.coverageMap && saveCoverage(total.coverageMap));
    for (const reporters of batch.tests ? loaded('@jest/reporters') : []) watchThresholds(reporters.exports);
    const files = [...uncheckedKeysByFile.map(({ filePath }) => filePath), ...filesRemovedList].map(batch.pathOf);
    if (failure && files.length > 0) batch.emit('error', { text: `obsolete snapshots of ${files.join(', ')}` });
  }
};
