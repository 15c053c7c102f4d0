// Lists and reports the files of `node --test`. A batch runs them one after the other.

/** @import { TestEvent } from 'node:test/reporters' */
/** @import { CaseResult } from '../../../../../src/testing/test.ts' */

const { resolve } = require('node:path');
const { inspect } = require('node:util');
const batch = require('./batch.cjs');
const { onSpawn } = require('./child-processes.cjs');

const { serialFlag, reporters, sharesProcess, hasThresholds } = batch.options;
const CAN_SKIP = process.allowedNodeEnvironmentFlags.has('--test-skip-pattern');
/** @type {(path: string) => string} */
const idOf = (path) => batch.pathOf(resolve(path));

/**
 * Lists the files. Node cannot list them, so this records each file when Node starts its process, and prevents that
 * start.
 */
function list() {
  batch.requireVersion('Node', process.versions.node, '20.11', '27');
  const files = [];
  onSpawn({
    before({ args, envPairs }) {
      if (!envPairs.includes('NODE_TEST_CONTEXT=child-v8')) return;
      files.push({ id: idOf(args.at(-1)), suite: idOf(args.at(-1)) });
      throw new Error('it is only listed');
    },
  });
  process.on('exit', () => {
    const serial = (sharesProcess && '--test-isolation=none') || serialFlag;
    const paths = { count: process.argv.length - 1, areGlobs: parseInt(process.versions.node) > 20 };
    // The command may set the variable itself, as with `env`.
    const hasHiddenFlags = process.env.NODE_OPTIONS?.includes('--test-');
    const undivided =
      (files.length === 0 && 'node finds no tests') || (hasHiddenFlags && 'NODE_OPTIONS has flags for its tests');
    const reason = hasThresholds ? batch.THRESHOLDS : serial || batch.unknownReporter(reporters);
    batch.listFiles(files, reason, { sharesProcess, paths, undivided });
    process.exitCode = 0;
  });
}

/** What one file has reported. */
class FileReport {
  /** @type {CaseResult[]} */
  cases = [];
  /**
   * The names of the test that is being reported, and of its parents.
   * @type {string[]}
   */
  names = [];
  /**
   * For each of `names`, the number of cases that precede it.
   * @type {number[]}
   */
  starts = [];
  printed = '';
  ms = 0;

  /** @param {string} id */
  constructor(id) {
    this.id = id;
    batch.expect(id);
    batch.start(id);
  }

  /** @type {(type: 'test:pass' | 'test:fail', data: any) => void} */
  add(type, { name, nesting, skip, todo, line, column, details: { type: kind, error, duration_ms: ms = 0 } }) {
    const isFile = nesting === 0 && idOf(name) === this.id && (line ?? 1) === 1 && (column ?? 1) === 1;
    const reason = [skip, todo].find((one) => one !== undefined && one !== false);
    const isFailed = type === 'test:fail' && reason === undefined;
    if (nesting === 0) this.ms += ms;
    const path = [...this.names.slice(0, nesting), name];
    if (kind !== 'suite' && !isFile) this.selectSubtestsBy(path);
    if (kind === 'suite' && (!isFailed || error.failureType === 'subtestsFailed')) return;
    const common = {
      suite: this.id,
      file: this.id,
      name: isFile ? this.id : path.join(' > '),
      ms,
    };
    if (reason !== undefined)
      this.cases.push({ ...common, status: 'skipped', message: reason === true ? undefined : String(reason) });
    else if (isFailed) {
      const cause = error.cause ?? error;
      const message = isFile
        ? this.reasonOfFile(error)
        : String(cause.message ?? cause).replace(/:\n+(.*!==.*)/, ': $1');
      const selector = isFile ? [this.id] : this.selectorOf(path);
      const output = typeof cause === 'string' ? cause : inspect(cause).replace(/\n +at .*node:.*[)\d]$/gm, '');
      // Only the failed subtests are omitted, so that the others run.
      const omitted = error.failureType === 'subtestsFailed' ? '(?!)' : batch.escaped(path.join(' ').trim());
      this.cases.push({
        ...common,
        status: 'failed',
        message,
        output,
        selector,
        ...(isFile || kind === 'suite' ? { outside: true } : CAN_SKIP && { pattern: `^${omitted}$` }),
      });
    } else this.cases.push({ ...common, status: 'passed' });
  }

  /**
   * Returns the arguments that run one test. Node 20 is given only the outermost name.
   * @param {string[]} path
   */
  selectorOf(path) {
    const names = parseInt(process.versions.node) > 20 ? path : path.slice(0, 1);
    return [`--test-name-pattern=^${batch.escaped(names.length > 1 ? names.join(' ').trim() : names[0])}$`, this.id];
  }

  /**
   * Gives the subtests of a test the selector of that test. Node finds a subtest only by running its test, and then
   * runs all subtests.
   * @param {string[]} path
   */
  selectSubtestsBy(path) {
    for (const one of this.cases.slice(this.starts[path.length - 1]))
      if (one.selector) one.selector = this.selectorOf(path);
  }

  /** @param {{ nesting: number, name: string }} test */
  start({ nesting, name }) {
    this.names.splice(nesting, Infinity, name);
    this.starts[nesting] = this.cases.length;
  }

  /** Guesses why a file has failed, since Node says only that it did. */
  reasonOfFile({ exitCode, signal, message }) {
    const ending = signal ? `it was ended by ${signal}` : exitCode && `the exit code was ${exitCode}`;
    return /^\w*Error\b.*/m.exec(this.printed)?.[0] ?? (ending || message);
  }

  /** @param {number} ms */
  finish(ms) {
    // Node does not say which test has printed what, so the output is shown once, with the last failed case.
    const failed = this.cases.findLast(({ status }) => status === 'failed');
    if (failed && this.printed) failed.output += `\n\nOutput of ${this.id}:\n${this.printed}`;
    batch.finish(this.id, ms, this.cases);
  }
}

/** @param {AsyncIterable<TestEvent>} events */
// oxlint-disable-next-line require-yield -- Node needs a generator, and the user's reporters do the printing.
async function* report(events) {
  // In one process, files have no events of their own, and may still fail after their tests.
  const overlaps = sharesProcess || batch.whole;
  /** @type {Map<string, FileReport>} */
  const files = new Map();
  /** @type {FileReport | undefined} */
  let current;
  let since = performance.now();
  const finishCurrent = () => {
    current?.finish(performance.now() - since);
    since = performance.now();
  };
  for await (const { type, data } of events) {
    const path = overlaps ? type === 'test:start' && data.file : type === 'test:dequeue' && data.name;
    const id = path && data.nesting === 0 ? idOf(path.replace(/^file:\/\//, '')) : undefined;
    if ((batch.whole ? id : batch.ids.has(id)) && (overlaps || !files.has(id))) {
      if (!overlaps) finishCurrent();
      current = files.get(id) ?? new FileReport(id);
      files.set(id, current);
    }
    if (hasThresholds && /^Error: .* does not meet threshold/.test(data?.message))
      batch.emit('error', { text: data.message });
    if (current === undefined) continue;
    if (type === 'test:start') current.start(data);
    else if (type === 'test:pass' || type === 'test:fail') current.add(type, data);
    else if (['test:stdout', 'test:stderr', 'test:diagnostic'].includes(type)) {
      const text = type === 'test:diagnostic' ? `${data.message}\n` : data.message;
      if (type !== 'test:diagnostic' || data.file || /^(Error|Warning)/.test(text)) current.printed += text;
    }
  }
  if (!overlaps) finishCurrent();
  else
    for (const id of batch.whole ? files.keys() : batch.ids)
      (files.get(id) ?? new FileReport(id)).finish(files.get(id)?.ms ?? 0);
}

if (batch.isListing()) list();
else if (batch.tests) batch.numberChildren('NODE_TEST_WORKER_ID');

module.exports = report;
