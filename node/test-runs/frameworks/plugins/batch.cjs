// What the plugins of all JavaScript tools share. It writes the events of ../common/plugin-events.ts.

/** @import { CaseResult, Test } from '../../../../src/testing/test.ts' */

const { ChildProcess } = require('node:child_process');
const { mkdirSync, openSync, readFileSync, writeFileSync } = require('node:fs');
const { join, relative } = require('node:path');
const { pathToFileURL } = require('node:url');

const { QUORATE_TEST_IN: IN, QUORATE_TEST_OUT: OUT, QUORATE_TEST_WORKER, QUORATE_TEST_WORKERS } = process.env;
const read = (name) => JSON.parse(readFileSync(join(IN, name), 'utf8'));

/** @type {{ tests: Pick<Test, 'id' | 'group' | 'unit'>[] | null, split: 'file' | 'test' | null }} */
const { tests, split } = read('request.json');

const events = openSync(join(OUT, 'events.jsonl'), 'a');
const project = process.cwd();
/** @type {Map<string, { parts: number, ms: number, cases: CaseResult[] }>} */
const open = new Map();

exports.tests = tests;
exports.split = split;
exports.ids = new Set(tests?.map(({ id }) => id));
/** What the command line says, and for the step that checks the coverage the number of its parts. */
exports.options = read('options.json');
/** @type {(file: string) => string} */
exports.pathOf = (file) => relative(project, file);
/** @type {(name: string | undefined, file: string) => string} */
exports.groupOf = (name, file) => (name ? `[${name}] ` : '') + exports.pathOf(file);
/** A regular expression that matches only this text. @type {(text: string) => string} */
exports.escaped = (text) => text.replace(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`);

/** @type {(event: 'list' | 'start' | 'end' | 'error' | 'problem' | 'finished', fields: object) => void} */
exports.emit = (event, fields) => {
  writeFileSync(events, JSON.stringify({ event, ...fields }) + '\n');
};

/**
 * @param {Test[]} listed
 * @param {{ notices?: unknown[], sharesProcess?: boolean, allowsEmpty?: boolean, paths?: object }} configured
 */
exports.list = (listed, { notices = [], ...rest }) => {
  writeFileSync(join(OUT, 'configured.json'), JSON.stringify({ notices: notices.filter(Boolean), ...rest }));
  exports.emit('list', { tests: listed });
};

/** The unit of all files that the user runs one after the other. They may rely on the order, or on being alone. */
exports.SERIAL = 'serial files';
/** @type {(setting: string) => string} */
exports.serialNotice = (setting) =>
  `the files with ${setting} run in order on one worker; if they are independent, add --split file`;

/**
 * Reporters from packages only write reports, but those of the project may also fail a run.
 * @param {unknown} reporters as in the configuration
 */
exports.reportersNotice = (reporters = []) =>
  [reporters]
    .flat()
    .map((one) => (Array.isArray(one) ? one[0] : one))
    .some((one) => typeof one !== 'string' || /^[./<]/.test(one)) &&
  "the project's own reporters do not run, so they cannot fail the run";

/**
 * A test ends when `finish` has been called as often as this.
 * @param {string} test
 */
exports.expect = (test) => open.set(test, { parts: (open.get(test)?.parts ?? 0) + 1, ms: 0, cases: [] });

/** @type {(test: string, ms: number, cases: CaseResult[]) => void} */
exports.finish = (test, ms, cases) => {
  const before = open.get(test);
  const sum = { parts: before.parts - 1, ms: before.ms + ms, cases: before.cases.concat(cases) };
  open.set(test, sum);
  if (sum.parts === 0) exports.emit('end', { test, ms: sum.ms, cases: sum.cases });
};

const units = [...new Set(tests?.map(({ id, unit }) => unit ?? id))];
const positions = new Map(units.map((unit, at) => [unit, at]));
let [claimed, claimable] = [0, units.length];

/** The position of each test's unit in the batch, by the id of the test. */
exports.unitOf = new Map(tests?.map(({ id, unit }) => [id, positions.get(unit ?? id)]));

/**
 * Claims this unit and the earlier ones. False: another worker has taken it.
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

/**
 * Leaves the failures that the events report out of the exit code. A wrapper such as make then goes on, and its own
 * failure is not mistaken for theirs.
 */
function settleExitCode() {
  const isReported = ({ id }) => open.get(id)?.parts === 0 || exports.unitOf.get(id) >= claimable;
  if (!tests?.length || !tests.every(isReported)) return;
  const hasFailed = [...open.values()].some(({ cases }) => cases.some(({ status }) => status === 'failed'));
  if (hasFailed && Number(process.exitCode) === 1) process.exitCode = 0;
  exports.emit('finished', {});
}

// The frameworks set the exit code in listeners of their own, so this must follow all listeners.
const emitOfProcess = process.emit.bind(process);
process.emit = (name, ...rest) => {
  const result = emitOfProcess(name, ...rest);
  if (name === 'exit') settleExitCode();
  return result;
};

/** From 1. */
exports.worker = Number(QUORATE_TEST_WORKER ?? 1);
/** A number from 1 that no other worker has, for each count from 0. @type {(count: number) => number} */
exports.uniqueNumber = (count) => exports.worker + count * Number(QUORATE_TEST_WORKERS ?? 1);

/**
 * Lets a plugin change what the framework sends to its child processes, which is how they get their numbers.
 * @param {(message: any) => unknown} rewrite
 */
exports.rewriteMessages = (rewrite) => {
  const spawn = Reflect.get(ChildProcess.prototype, 'spawn');
  ChildProcess.prototype.spawn = function (options) {
    const result = spawn.call(this, options);
    const send = this.send?.bind(this);
    if (send) this.send = (message, ...rest) => send(rewrite(message), ...rest);
    return result;
  };
};

/** Keeps coverage data for the step that checks the thresholds. @param {unknown} data */
exports.saveCoverage = (data) => writeFileSync(join(OUT, 'final.json'), `${project}\n${JSON.stringify(data)}`);

/** What the batches have saved, with the paths of this worker. */
exports.savedCoverage = function* () {
  for (let part = 0; part < exports.options.parts; part += 1) {
    const text = readFileSync(join(IN, `part-${String(part)}`), 'utf8');
    const end = text.lastIndexOf('\n');
    yield JSON.parse(relocated(text.slice(end), text.slice(0, end)));
  }
};

/**
 * Files above the folder of the command have moved too, so only the beginnings in which the copies differ are replaced.
 * @type {(json: string, origin: string) => string}
 */
function relocated(json, origin) {
  const [from, to] = [origin.split('/'), project.split('/')];
  while (from.length > 1 && from.at(-1) === to.at(-1)) for (const path of [from, to]) path.pop();
  const forms = (path) => [
    JSON.stringify(`${path.join('/')}/`).slice(0, -1),
    `"${pathToFileURL(`${path.join('/')}/`).href}`,
  ];
  return forms(from).reduce((text, old, at) => text.replaceAll(old, () => forms(to)[at]), json);
}
