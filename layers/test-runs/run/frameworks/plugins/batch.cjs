// The code that the plugins of all JavaScript tools share. It writes the events of ../common/plugin-events.ts.

/** @import { CaseResult, Test } from '../../../../../src/testing/test.ts' */

const { appendFileSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } = require('node:fs');
const { dirname, join, relative } = require('node:path');
const { onSpawn } = require('./child-processes.cjs');

const { QUORATE_TEST_IN: IN, QUORATE_TEST_OUT: OUT, QUORATE_TEST_WORKER, QUORATE_TEST_WORKERS } = process.env;

/** The built-in reporters and common packages that only present results. */
const FORMATTERS =
  /^((jest|mocha|vitest)-)?(default|agent|basic|blob|doc|dot|github(-actions)?|html|json(-stream)?|[jx]unit|landing|lcov|line|list|markdown|min(imal)?|mochawesome|null|nyan|progress|silent|sonar|spec|summary|tap(-flat)?|teamcity|tree|verbose|allure-\w+)(-reporters?)?$/;

/** @typedef {Pick<Test, 'id' | 'group' | 'unit' | 'omits'>[]} Selection */
/** @typedef {'conclude' | 'report' | 'findPorts'} Task */
/** @type {{ tests?: Selection, whole?: string, orderFile?: string, task?: Task, split?: 'file' | 'test' | null, options?: object, listing?: object }} */
const {
  tests,
  whole,
  orderFile,
  task,
  split,
  options = {},
  listing,
} = JSON.parse(readFileSync(join(IN, 'batch.json'), 'utf8'));

const events = openSync(join(OUT, 'events.jsonl'), 'a');
const project = process.cwd();
/** @type {Map<string, { parts: number, ms: number, cases: CaseResult[] }>} */
const open = new Map();
/** The number of units that this batch has claimed. */
let claimed = 0;
/** The position of the first unit that another worker has taken. */
let claimable = Infinity;
/** The events that could not be written yet. */
let unwritten = '';

/** @param {Selection | undefined} selection */
function select(selection) {
  const units = [...new Set(selection?.map(({ id, unit }) => unit ?? id))];
  const positions = new Map(units.map((unit, at) => [unit, at]));
  exports.tests = selection;
  /** Whether the batch runs without its failed tests, so that its coverage is too low for thresholds. */
  exports.isRecheck = selection?.some(({ omits }) => omits);
  /** A regular expression for the names of the cases that must not run. It is empty if there are none. */
  exports.omitted = selection?.flatMap(({ omits = [] }) => omits).join('|');
  exports.ids = new Set(selection?.map(({ id }) => id));
  /** The position of each test's unit in the batch, by the id of the test. */
  exports.unitOf = new Map(selection?.map(({ id, unit }) => [id, positions.get(unit ?? id)]));
}
select(tests);

/** The id of the command if it runs whole. Plugins then only report its cases. */
exports.whole = whole;
/** Whether the command is one framework that runs whole in its place in a script, and is retried there. */
exports.isInPlace = Boolean(orderFile);
// coverage-tool.ts needs the folder of the data of c8.
if (exports.isInPlace && process.env.NODE_V8_COVERAGE) writeFileSync(join(IN, 'v8-data'), process.env.NODE_V8_COVERAGE);
/** The method of `Framework` that this step stands for, unless it lists or runs tests. */
exports.task = task;
exports.isListing = () => !whole && !task && !exports.tests;
/** The `PluginListing` of node-plugin.ts, if another process has listed. */
exports.listing = listing;
exports.split = split;
/** Whether the user has asked to divide even the files that a setting keeps in one process. */
exports.isSplitRequested = Boolean(split) && !options.splitsOnlyToFilter;
/** The options that were derived from the command line (`NodePlugin.options`). */
exports.options = options;
/** @type {(file: string) => string} */
exports.pathOf = (file) => relative(project, file);
/** @type {(name: string | undefined, file: string) => string} */
exports.groupOf = (name, file) => (name ? `[${name}] ` : '') + exports.pathOf(file);
/**
 * Returns a regular expression that matches only this text.
 * @type {(text: string) => string}
 */
exports.escaped = (text) => text.replace(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`);
/**
 * Narrows the user's expression for the names to run, so that it excludes the omitted cases.
 * @type {(wanted?: string) => string}
 */
exports.withoutOmitted = (wanted = '') => `^(?!${exports.omitted})[^]*?(?:${wanted})`;

/** @type {(event: 'list' | 'limit' | 'start' | 'end' | 'error' | 'problem', fields: object) => void} */
exports.emit = (event, fields) => {
  unwritten += JSON.stringify({ event, ...fields }) + '\n';
  try {
    writeFileSync(events, unwritten);
    unwritten = '';
  } catch {
    // A test may have replaced the file system for now. If the event is never written, its test has no result.
  }
};

/**
 * Shows the user what was printed outside of failed tests.
 * @type {(source: string, text: string) => void}
 */
exports.showOutput = (source, text) => {
  // A command that runs whole prints its own output.
  if (whole || text === '') return;
  try {
    appendFileSync(join(OUT, 'remarks.jsonl'), JSON.stringify({ kind: 'output', source, text }) + '\n');
  } catch {
    // A test may have replaced the file system, which must not fail the run.
  }
};

/**
 * Reports the listed tests.
 * @param {Test[]} listed
 * @param {{ notices?: unknown[], updates?: boolean }} configured also has the other fields of `PluginListing` in
 *   node-plugin.ts
 */
exports.list = (listed, { notices = [], updates, ...rest }) => {
  if (updates && !options.updatesFiles) notices.push('updated snapshots are returned only with -u');
  const set = Object.entries(rest).filter(([, value]) => value);
  exports.emit('list', { tests: listed, notices: notices.filter(Boolean), ...Object.fromEntries(set) });
};

/**
 * Reports that the command stops early. It must be called before `list`.
 * @param {number | undefined} failures the number of failures after which the command stops, or 0 if it never does
 */
exports.limitFailures = (failures) => {
  if (failures > 0) exports.emit('limit', { failures: Number(failures) });
};

/**
 * Makes a sequencer keep the order of its first attempt in a retry. The tool's cache would put the failed files first,
 * which then pass if they fail only after another file.
 * @param {() => Function | null} findSequencer returns the class whose method `sort` uses that cache
 * @param {(file: any) => string} idOf
 */
exports.keepFirstOrder = (findSequencer, idOf) => {
  const prototype = orderFile && findSequencer()?.prototype;
  if (!prototype) return;
  const path = join(process.env.QUORATE_TEST_BUILD, orderFile);
  const inFirstOrder = (files) => {
    const earlier = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : [];
    const ids = [...new Set([...earlier, ...files.map(idOf)])];
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, JSON.stringify(ids));
    const positions = new Map(ids.map((id, at) => [id, at]));
    return files.sort((a, b) => positions.get(idOf(a)) - positions.get(idOf(b)));
  };
  const { sort } = prototype;
  // A subclass gets a promise only if it gets one without us.
  prototype.sort = function (...args) {
    const sorted = sort.apply(this, args);
    return Array.isArray(sorted) ? inFirstOrder(sorted) : sorted.then(inFirstOrder);
  };
};

/** The unit of all files that run in one process, because they may rely on their order or on being alone. */
exports.SERIAL = 'serial files';
exports.THRESHOLDS = 'its coverage thresholds need all tests';

/**
 * Returns the notice that says why all files are one unit, or undefined if they are not.
 * @type {(setting: string | false | undefined) => string | undefined}
 */
exports.serialNotice = (setting) => {
  if (setting === exports.THRESHOLDS) return `the command runs on one worker, because ${setting}`;
  return setting && !exports.isSplitRequested
    ? `files run on one worker because of ${setting}; to divide them, add --split file`
    : undefined;
};

/** @type {(files: Pick<Test, 'id' | 'suite'>[], serialSetting: string | false, configured: object) => void} */
exports.listFiles = (files, serialSetting, configured) => {
  const notice = exports.serialNotice(serialSetting);
  const listed = files.map((file) => ({ ...file, group: file.id, name: null, unit: notice && exports.SERIAL }));
  exports.list(listed, { ...configured, notices: [files.length > 1 && notice] });
};

/** Blocks after the list until this process gets a batch. Returns false if it has nothing to run. */
exports.awaitSelection = () => {
  if (existsSync(join(IN, 'selection'))) select(JSON.parse(readFileSync(join(IN, 'selection'), 'utf8')));
  return exports.ids.size > 0;
};

/**
 * Ends the listing with the reason why the command must run whole.
 * @type {(reason: string) => never}
 */
exports.runWhole = (reason) => {
  exports.list([], { undivided: reason });
  return exports.endListing();
};

/**
 * Exits with 0. The user's handlers see a failure, so that they do not take the listing for tests that have passed.
 * @type {() => never}
 */
exports.endListing = () => {
  const exit = process.exit.bind(process);
  // A handler that exits by itself keeps ours from running.
  process.exit = () => exit(0);
  process.on('exit', () => (process.exitCode = 0));
  return exit(1);
};

/**
 * Makes the command run whole unless the tool's version is at least `first` and less than `below`.
 * @type {(name: string, version: string, first: string, below: string) => void}
 */
exports.requireVersion = (name, version, first, below) => {
  const isBefore = (other) => version.localeCompare(other, 'en', { numeric: true }) < 0;
  if (isBefore(first) || !isBefore(below))
    exports.runWhole(`dividing is not tested with ${name} ${version}, only from ${first} and below ${below}`);
};

/**
 * Returns the reason to keep all files together if a reporter is unknown, and otherwise false. Such a reporter may
 * judge the run as a whole, so it must see all files.
 * @param {unknown[]} reporters names, paths or objects, each alone or in a pair with its options
 */
exports.unknownReporter = (reporters) =>
  reporters
    .map((one) => (Array.isArray(one) ? one[0] : (one ?? 'default')))
    .some((one) => typeof one !== 'string' || !FORMATTERS.test(one.replace(/.*node_modules\/([^/]+).*/, '$1'))) &&
  'a custom reporter';

/** @type {(test: string, name?: string) => void} */
exports.start = (test, name) => {
  if (!whole) exports.emit('start', { test, name });
};

/**
 * Announces one more part of a test. The test ends once `finish` has been called for each part.
 * @param {string} test
 */
exports.expect = (test) => open.set(test, { parts: (open.get(test)?.parts ?? 0) + 1, ms: 0, cases: [] });

/** @type {(test: string, ms: number, cases: CaseResult[]) => void} */
exports.finish = (test, ms, cases) => {
  const before = whole ? { parts: 1, ms: 0, cases: [] } : open.get(test);
  const sum = { parts: before.parts - 1, ms: before.ms + ms, cases: before.cases.concat(cases) };
  open.set(test, sum);
  if (sum.parts === 0) exports.emit('end', { test: whole ?? test, ms: sum.ms, cases: sum.cases });
};

/** @type {(test?: string) => boolean} */
exports.hasEnded = (test) => open.get(test)?.parts === 0;

/**
 * Claims this unit and the earlier ones. Returns false if another worker has taken the unit.
 * @param {number} unit
 */
exports.claim = (unit) => {
  while (claimed <= unit && claimed < claimable) {
    try {
      mkdirSync(join(IN, `claim-${String(claimed)}`));
      claimed += 1;
    } catch (error) {
      if (error.code !== 'EEXIST') throw error;
      claimable = claimed;
    }
  }
  return unit < claimed;
};

const worker = Number(QUORATE_TEST_WORKER ?? 1);
/**
 * The number, from 1, by which tests choose a database or a port. A worker with its own services shares neither, and
 * keeps the number 1, because a global setup prepares only as many databases as its batch has processes.
 */
exports.worker = process.env.QUORATE_TEST_OWN_SERVICES ? 1 : worker;
/**
 * Returns a number from 1 that no other worker has, for each count from 0.
 * @type {(count: number) => number}
 */
exports.uniqueNumber = (count) => worker + count * Number(QUORATE_TEST_WORKERS ?? 1);

/**
 * Lets a plugin change what the framework sends to its child processes, which is how they get their numbers.
 * @param {(message: any) => unknown} rewrite
 */
exports.rewriteMessages = (rewrite) => {
  onSpawn({
    after(child) {
      const send = child.send?.bind(child);
      if (send) child.send = (message, ...rest) => send(rewrite(message), ...rest);
    },
  });
};

/**
 * Sets this variable of child processes to the number of the worker, wherever the framework has set it to 1.
 * @param {string} name
 */
exports.numberChildren = (name) => {
  const numbered = (pair) => (pair === `${name}=1` ? `${name}=${String(exports.worker)}` : pair);
  onSpawn({ before: (child) => (child.envPairs = child.envPairs.map(numbered)) });
};

/** The folder for the user's coverage reports if they cover only a batch. */
exports.PARTIAL_COVERAGE = join(IN, 'coverage');
/**
 * Returns the setting for a reporter of Istanbul that writes the coverage into the step's output.
 * @param {string} folder the folder of the other reports
 */
exports.lcovReporter = (folder) => ['lcovonly', { file: relative(folder, join(OUT, 'coverage.lcov')) }];
