// Lists and reports the files of `node --test`, which runs them one after the other.

/** @import { TestEvent } from 'node:test/reporters' */
/** @import { CaseResult } from '../../../../src/testing/test.ts' */

const { ChildProcess } = require('node:child_process');
const { existsSync, readdirSync, readFileSync, writeFileSync } = require('node:fs');
const { join, resolve } = require('node:path');
const { inspect } = require('node:util');
const batch = require('./batch.cjs');

const { hasThresholds, isSerial, parts, sharesProcess } = batch.options;
/** @type {(path: string) => string} */
const idOf = (path) => batch.pathOf(resolve(path));

/** Node cannot list its files or only check coverage, so we step in when it starts the process of a file. */
function beforeEachFile(change) {
  const spawn = Reflect.get(ChildProcess.prototype, 'spawn');
  ChildProcess.prototype.spawn = function (options) {
    if (options.envPairs.includes('NODE_TEST_CONTEXT=child-v8')) change(options);
    return spawn.call(this, options);
  };
}

function list() {
  const files = [];
  beforeEachFile(({ args }) => {
    files.push(idOf(args.at(-1)));
    throw new Error('it is only listed');
  });
  process.on('exit', () => {
    const serial = !batch.split && ((sharesProcess && '--test-isolation=none') || (isSerial && '--test-concurrency=1'));
    const paths = { count: process.argv.length - 1, areGlobs: parseInt(process.versions.node) > 20 };
    batch.list(
      files.map((id) => ({ id, group: id, suite: id, name: null, unit: serial ? batch.SERIAL : undefined })),
      { notices: [serial && batch.serialNotice(serial)], sharesProcess, allowsEmpty: true, paths },
    );
    process.exitCode = 0;
  });
}

function saveCoverage(folder) {
  const isOwn = (url) => url.startsWith('file:') && !url.includes('/node_modules/');
  const processes = (existsSync(folder) ? readdirSync(folder) : []).map((name) => {
    const { result, 'source-map-cache': maps } = JSON.parse(readFileSync(join(folder, name), 'utf8'));
    const ownMaps = maps && Object.fromEntries(Object.entries(maps).filter(([url]) => isOwn(url)));
    return { result: result.filter(({ url }) => isOwn(url)), 'source-map-cache': ownMaps };
  });
  batch.saveCoverage(processes);
}

/** Node reads the files in this folder as if its own processes had written them. */
function restoreCoverage(options) {
  let count = 0;
  for (const processes of batch.savedCoverage()) {
    for (const one of processes) {
      const name = `coverage-0-${String(Date.now())}-${String(count++)}.json`;
      writeFileSync(join(process.env.NODE_V8_COVERAGE, name), JSON.stringify(one));
    }
  }
  options.args = [options.args[0], '--eval', '0'];
}

/** What one file has reported. */
class FileReport {
  /** @type {CaseResult[]} */
  cases = [];
  /** The names of the test that is being reported, and of its parents. @type {string[]} */
  names = [];
  /** For each of them, how many cases precede it. @type {number[]} */
  starts = [];
  printed = '';
  ms = 0;

  /** @param {string} id */
  constructor(id) {
    this.id = id;
    batch.expect(id);
    batch.emit('start', { test: id });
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
      const output = typeof cause === 'string' ? cause : inspect(cause);
      this.cases.push({
        ...common,
        status: 'failed',
        message,
        output,
        selector,
        ...((isFile || kind === 'suite') && { outside: true }),
      });
    } else this.cases.push({ ...common, status: 'passed' });
  }

  /** Node 20 is given only the outermost name. @param {string[]} path */
  selectorOf(path) {
    const names = parseInt(process.versions.node) > 20 ? path : path.slice(0, 1);
    return [`--test-name-pattern=^${batch.escaped(names.length > 1 ? names.join(' ').trim() : names[0])}$`, this.id];
  }

  /** Node finds a subtest only by running its test, and then runs all subtests. @param {string[]} path */
  selectSubtestsBy(path) {
    for (const one of this.cases.slice(this.starts[path.length - 1]))
      if (one.selector) one.selector = this.selectorOf(path);
  }

  /** @param {{ nesting: number, name: string }} test */
  start({ nesting, name }) {
    this.names.splice(nesting, Infinity, name);
    this.starts[nesting] = this.cases.length;
  }

  /** Node says only that the file failed. */
  reasonOfFile({ exitCode, signal, message }) {
    const ending = signal ? `it was ended by ${signal}` : exitCode && `the exit code was ${exitCode}`;
    return /^\w*Error\b.*/m.exec(this.printed)?.[0] ?? (ending || message);
  }

  /** @param {number} ms */
  finish(ms) {
    const withOutput = (one) => (one.status === 'failed' ? { ...one, output: `${one.output}\n${this.printed}` } : one);
    batch.finish(this.id, ms, this.cases.map(withOutput));
  }
}

/** @param {AsyncIterable<TestEvent>} events */
async function* report(events) {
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
    // In one process, files have no events of their own, and may still fail after their tests.
    const path = sharesProcess ? type === 'test:start' && data.file : type === 'test:dequeue' && data.name;
    const id = path && data.nesting === 0 ? idOf(path.replace(/^file:\/\//, '')) : undefined;
    if (batch.ids.has(id) && (sharesProcess || !files.has(id))) {
      if (!sharesProcess) finishCurrent();
      current = files.get(id) ?? new FileReport(id);
      files.set(id, current);
    }
    if (current === undefined) continue;
    if (type === 'test:start') current.start(data);
    else if (type === 'test:pass' || type === 'test:fail') {
      current.add(type, data);
      yield `${type.slice('test:'.length)} ${data.name}\n`;
    } else if (['test:stdout', 'test:stderr', 'test:diagnostic'].includes(type)) {
      const text = type === 'test:diagnostic' ? `${data.message}\n` : data.message;
      if (type !== 'test:diagnostic' || data.file || /^(Error|Warning)/.test(text)) current.printed += text;
      yield text;
    }
  }
  if (!sharesProcess) finishCurrent();
  else for (const id of batch.ids) (files.get(id) ?? new FileReport(id)).finish(files.get(id)?.ms ?? 0);
}

/** @param {AsyncIterable<TestEvent>} events */
async function* showErrors(events) {
  for await (const { type, data } of events)
    if (type === 'test:diagnostic' && /^(Error|Warning)/.test(data.message)) yield `${data.message}\n`;
}

if (parts > 0) beforeEachFile(restoreCoverage);
else if (batch.tests) {
  const numbered = (pair) => pair.replace(/^(NODE_TEST_WORKER_ID=).*/, `$1${String(batch.worker)}`);
  beforeEachFile((options) => (options.envPairs = options.envPairs.map(numbered)));
  if (hasThresholds) process.on('exit', () => saveCoverage(join(process.env.QUORATE_TEST_IN, 'v8')));
} else list();

module.exports = parts === 0 && batch.tests ? report : showErrors;
