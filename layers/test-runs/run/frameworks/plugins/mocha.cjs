// Lists, selects and reports the files of mocha. Each batch loads all files, because any of them can add root hooks,
// globals or `.only`. The suites of other batches are removed when the run starts.

/** @import { Runnable, Runner, Suite } from 'mocha' */
/** @import { CaseResult } from '../../../../../src/testing/test.ts' */
/** @typedef {Pick<Suite, 'file' | 'parent' | 'fullTitle'>} Entry a test, hook or suite */

const { rmSync, writeFileSync } = require('node:fs');
const { basename, join, resolve } = require('node:path');
const { inspect } = require('node:util');
const batch = require('./batch.cjs');

/** The number of characters that are kept of the end of what a test prints. */
const PRINTED_MAX_LENGTH = 65_536;
/** The real clock, which is saved here because tests may replace the global ones. */
const now = performance.now.bind(performance);

/** @type {(entry: Entry) => string} */
const idOf = ({ file, parent }) => {
  if (file) return batch.pathOf(file);
  return parent ? idOf(parent) : '';
};

/**
 * Returns the tests and suites at the top level that `.only` and `--grep` leave, in their order.
 * @param {Runner} runner
 */
function entriesOf(runner) {
  const tests = runner.suite.tests.filter((test) => runner.grepTotal({ eachTest: (visit) => visit(test) }) > 0);
  return [...tests, ...runner.suite.suites.filter((suite) => runner.grepTotal(suite) > 0)];
}

/** @type {(runner: Runner, options: Record<string, any>, version: string) => void} */
function list(runner, { exit, parallel, passOnFailingTestSuite, file = [], reporter, globalTeardown = [] }, version) {
  const ids = [...new Set(entriesOf(runner).map(idOf))];
  batch.requireVersion('mocha', version, '3', '13');
  if (parallel || passOnFailingTestSuite)
    batch.runWhole(`it uses ${parallel ? '--parallel' : '--pass-on-failing-test-suite'}`);
  if (ids.length === 0 || ids.includes('')) batch.runWhole('mocha names no files for its tests');
  // The hook that ends such a resource would run in only one of the batches.
  if (process.getActiveResourcesInfo?.().some((kind) => /TCP|UDP|Timeout|Process|FSEvent|Watcher/.test(kind)))
    batch.runWhole('loading its files starts a server, process or timer');
  const hasFirst = [file].flat().some((path) => ids.includes(batch.pathOf(resolve(path))));
  const exits = exit ?? (process.argv.includes('--exit') || parseInt(version) < 4);
  // A last hook may judge all tests. With --exit, the end of each batch would drop errors that later files receive.
  const serial =
    (hasFirst && 'tests in --file') ||
    ([runner.suite._afterAll, globalTeardown].flat().length > 0 && 'a hook after all tests') ||
    (exits && '--exit') ||
    batch.unknownReporter([reporter]);
  // If one batch has all files, only mocha itself can stop early.
  if (runner.suite.bail() && !batch.split && (serial || (process.env.QUORATE_TEST_WORKERS ?? '1') === '1'))
    batch.runWhole('it uses --bail; to divide it, add --split file');
  if (runner.suite.bail()) batch.limitFailures(1);
  const files = ids.map((id) => ({ id, suite: id }));
  batch.listFiles(files, serial, { sharesProcess: true });
}

/**
 * Tells preload.cjs that further processes belong to the tests. Their files are loaded before our variables are
 * removed, so they may start another framework with those, or with a copy of them.
 */
function markAsRunning() {
  const mark = join(__dirname, '../running');
  ignoringErrors(() => {
    writeFileSync(mark, '', { flag: 'wx' });
    process.on('exit', () => ignoringErrors(() => rmSync(mark)));
  });
}

/** @param {() => void} change */
function ignoringErrors(change) {
  try {
    change();
  } catch {
    // The mark may exist. A test may also have replaced the file system or changed the user.
  }
}

/** @param {Runner} runner */
function select(runner) {
  const root = runner.suite;
  // Empty suites stay, because a hook may still add tests to them.
  const others = new Set(entriesOf(runner).filter((entry) => !batch.ids.has(idOf(entry))));
  for (const kind of ['tests', 'suites']) root[kind] = root[kind].filter((entry) => !others.has(entry));
  // Skipping the omitted tests would fail with --forbid-pending.
  const empty = { fn() {}, async: 0, sync: true, isOmitted: true };
  if (batch.omitted) root.eachTest((test) => test.fullTitle().match(batch.omitted) && Object.assign(test, empty));
  const disableBail = (suite) => suite.bail(false).suites.forEach(disableBail);
  if (root.bail()) disableBail(root);
  runner.total = runner.grepTotal(root);
}

/** @type {(error: any) => string} */
function textOf({ stack, message, showDiff, actual, expected, cause }) {
  const hasValues = showDiff !== false && expected !== undefined;
  const values = hasValues && `expected: ${inspect(expected, { depth: 8 })}\nactual: ${inspect(actual, { depth: 8 })}`;
  return [stack ?? message, values, cause && `Caused by: ${inspect(cause)}`].filter(Boolean).join('\n');
}

/**
 * Collects the cases of a run. Whatever happens until the next entry begins belongs to the file of the current entry,
 * even if it happens in a root hook.
 */
class Observer {
  /** @type {CaseResult[]} */
  cases = [];
  printed = '';
  since = now();

  /** @param {Runner} runner */
  constructor(runner) {
    const entries = batch.whole ? [] : entriesOf(runner);
    entries.map(idOf).forEach(batch.expect);
    this.id = entries[0] && idOf(entries[0]);
    this.waiting = new Set(entries.slice(1));
    for (const event of ['suite', 'test', 'pending']) runner.on(event, (entry) => this.begin(entry));
    // Reporters print and change errors, so these listeners must come before theirs.
    runner.prependListener('pass', (test) => this.add(test, { status: test.isOmitted ? 'skipped' : 'passed' }));
    runner.prependListener('fail', (test, error) => this.add(test, this.failureOf(test, error)));
    // A last hook may end the process, so that the runner does not end.
    let left = runner.total;
    const finishAtExit = () => left <= 0 && this.finish();
    runner.on('test end', () => (left -= 1));
    process.on('exit', finishAtExit);
    runner.prependListener('end', () => {
      process.off('exit', finishAtExit);
      // After the failure of a root hook, the rest of this file does not run.
      const hasFailed = this.cases.some(({ status }) => status === 'failed');
      this.finish();
      for (const entry of this.waiting) if (hasFailed && idOf(entry) === this.id) this.finish();
    });
    runner.on('pending', (test) => this.add(test, { status: 'skipped' }));
    for (const stream of [process.stdout, process.stderr]) {
      const write = stream.write.bind(stream);
      stream.write = (chunk, ...rest) => {
        this.printed = (this.printed + String(chunk)).slice(-PRINTED_MAX_LENGTH);
        return write(chunk, ...rest);
      };
    }
  }

  /** @param {Entry} entry */
  begin(entry) {
    if (this.waiting.delete(entry)) {
      this.finish();
      this.id = idOf(entry);
    }
    this.printed = '';
    if (this.id) batch.start(this.id, entry.fullTitle() || undefined);
  }

  finish() {
    if (this.id || batch.whole) batch.finish(this.id, now() - this.since, this.cases.splice(0));
    this.since = now();
  }

  /** @type {(test: Runnable, outcome: Partial<CaseResult>) => void} */
  add(test, outcome) {
    const file = idOf(test) || this.id || basename(process.cwd());
    this.cases.push({ suite: file, file, name: test.fullTitle(), ms: test.duration ?? 0, ...outcome });
    if (batch.whole) this.finish();
  }

  /** @type {(test: Runnable, error: any) => Partial<CaseResult>} */
  failureOf(test, error) {
    const isHook = test.type === 'hook';
    const pattern = isHook ? batch.escaped(test.parent?.fullTitle?.() ?? '') : `${batch.escaped(test.fullTitle())}$`;
    const details = { message: String(error.message), output: `${textOf(error)}\n${this.printed}` };
    const isShared = isHook && test.parent?.root && /^"(before|after) all"/.test(test.title);
    const scope = isHook ? { outside: true, ...(isShared && { isShared }) } : { pattern: `^${pattern}` };
    return { status: 'failed', ...details, selector: ['--grep', `^${pattern}`], ...scope };
  }
}

/** @type {(main: NodeJS.Module, detach: () => boolean) => void} */
exports.install = (main, detach) => {
  const Mocha = main.exports;
  const { run } = Mocha.prototype;
  for (const name of ['loadFiles', 'loadFilesAsync']) {
    const load = Mocha.prototype[name];
    if (!load || !(batch.tests || batch.isInPlace)) continue;
    Mocha.prototype[name] = function (...args) {
      markAsRunning();
      return load.apply(this, args);
    };
  }
  Mocha.prototype.run = function (...args) {
    Mocha.prototype.run = run;
    if (!detach()) return run.apply(this, args);
    if (batch.isListing()) this.enableGlobalSetup?.(false);
    const { options, suite } = this;
    const { emit } = Mocha.Runner.prototype;
    // Old versions start their runner before they return it.
    Mocha.Runner.prototype.emit = function (event, ...rest) {
      if (event === 'start' && this.suite === suite) {
        Mocha.Runner.prototype.emit = emit;
        if (batch.isListing()) {
          list(this, options, main.require('../package.json').version);
          batch.endListing();
        }
        if (batch.tests) select(this);
        new Observer(this);
      }
      return emit.call(this, event, ...rest);
    };
    return run.apply(this, args);
  };
};
